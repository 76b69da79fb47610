"""Type-checks the modules that import C libraries against the headers of another Debian release. Run it after the quick build.

    python3 Tests/Tools/headers.py SUITE      trixie is Debian 13, and forky is Debian testing

The headers are unpacked into .build/headers/SUITE. They include the C library's, and replace all of this machine's.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.append(str(ROOT / "Tests/Support/TestSupport/scripts"))
import debian_packages

PACKAGES = ["libc6-dev", "libncurses-dev", "libmd-dev", "libpcre2-dev", "zlib1g-dev"]
# Options of the build that concern only its output, with the number of values that each takes.
OUTPUT_OPTIONS = {
    "-parseable-output": 0, "-serialize-diagnostics": 0, "-emit-objc-header": 0, "-emit-objc-header-path": 1, "-module-cache-path": 1,
    "-num-threads": 1}


def imports_c_library(source):
    path = pathlib.Path(source)
    return path.is_relative_to(ROOT / "Sources") and re.search(r"^.*\bimport CWarren", path.read_text(), re.MULTILINE)


def type_check(module, sysroot):
    options, rest = [], list(module["otherArguments"])
    while rest:
        option = rest.pop(0)
        if option in OUTPUT_OPTIONS:
            del rest[:OUTPUT_OPTIONS[option]]
        else:
            options.append(option)
    done = subprocess.run([
        module["executable"], "-typecheck", "-module-name", module["moduleName"], "-I", module["importPath"], *options,
        "-sdk", sysroot, "-module-cache-path", f"{sysroot}.cache", *module["sources"]])
    print(f"{module['moduleName']}: {'FAILED' if done.returncode else 'ok'}", flush=True)
    return done.returncode == 0


def main():
    plan = ROOT / ".build/quick/release/description.json"
    if len(sys.argv) != 2 or not plan.exists():
        sys.exit(__doc__)
    suite = sys.argv[1]
    sysroot = str(ROOT / ".build/headers" / suite)
    try:
        if not os.path.exists(sysroot):
            debian_packages.with_retries(lambda: debian_packages.unpack(suite, PACKAGES, sysroot))
    except debian_packages.Missing as reason:
        sys.exit(f"The headers of {suite} cannot be downloaded: {reason}")
    modules = [each for each in json.loads(plan.read_text())["swiftCommands"].values() if any(map(imports_c_library, each["sources"]))]
    assert modules, f"{plan} names no module that imports a C library"
    with concurrent.futures.ThreadPoolExecutor(int((ROOT / ".build/quick/jobs").read_text())) as pool:
        results = list(pool.map(lambda module: type_check(module, sysroot), modules))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
