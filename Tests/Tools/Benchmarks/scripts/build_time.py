"""The processor time of the first build, for each of Warren's own modules and for everything else.

    python3 Tests/Tools/Benchmarks/scripts/build_time.py [CHECKOUT]

Builds with `./run`. For a cold build, name a new clone.
"""
import collections, os, pathlib, resource, subprocess, sys, time


def compilers(root):
    """The module and the processor seconds so far of each compiler that works on a module of the checkout."""
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            words = (process / "cmdline").read_text(errors="replace").split("\0")
            fields = (process / "stat").read_text().rpartition(")")[2].split()
            is_here = (process / "cwd").resolve() == root
        except OSError:
            continue  # It has just ended.
        if is_here and "-module-name" in words:
            module = words[words.index("-module-name") + 1]
            if module.lower().startswith("warren"):
                yield process.name, module, (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main():
    root = pathlib.Path(sys.argv[1] if sys.argv[1:] else ".").resolve()
    began, seen = time.monotonic(), {}
    build = subprocess.Popen(["./run", "--version"], cwd=root, stdout=sys.stderr)
    while build.poll() is None:
        seen.update({pid: (module, seconds) for pid, module, seconds in compilers(root)})
        time.sleep(0.2)
    if build.returncode != 0:
        sys.exit("the build has failed")
    modules, used = collections.Counter(), resource.getrusage(resource.RUSAGE_CHILDREN)
    for module, seconds in seen.values():
        modules[module] += seconds
    for module, seconds in modules.most_common():
        print(f"{seconds:6.0f} s  {module}")
    print(f"{modules.total():6.0f} s  all of Warren's own modules")
    print(f"{used.ru_utime + used.ru_stime - modules.total():6.0f} s  libraries, linker and package manager")
    print(f"{time.monotonic() - began:6.0f} s  by the clock, on {os.cpu_count()} cores")


if __name__ == "__main__":
    main()
