"""./run, Tests/run and their helpers, in a copy of the repository whose compiler, apt and sudo are stand-ins."""
import os
import pty
import shutil
import signal
import subprocess
import sys

import pytest

import debian_packages
import rabbitmq_release
from brokers import HERE, run

pytestmark = pytest.mark.main

SCRIPTS = ["run", "Tests/run", "Tests/Tools/build", "Tests/Tools/logged", "Tests/Tools/prepare", "Tests/Tools/progress", "Tests/Tools/reports.py"]
# The only real programs on the PATH.
TOOLS = "awk bash cat cp df dirname du env find flock grep mkdir mv nproc readlink rm sed sort tail touch uname xargs".split()
# Compiles the source only if it has changed, and prints it as the compiler's diagnostics. Its warren prints its arguments.
SWIFT = r"""
[ "$1" = build ] || exit 0
echo "$@" >>calls
[ ! -e mishap ] || . ./mishap
echo "[1/2] Compiling" && echo "$PWD/.build/quick/checkouts/nio/Sources/A.swift:1:1: warning: not ours"
mkdir -p "$3/release"
[ Sources/main.swift -nt "$3/release/warren" ] || exit 0
sed "s|^|$PWD/Sources/main.swift:1:1: |" Sources/main.swift
! grep -q error Sources/main.swift && cp bin/prints-arguments "$3/release/warren"
"""


class Checkout:
    def __init__(self, root):
        self.root = root
        for folder in ("bin", "Sources", "themes", "Tests/Tools"):
            (root / folder).mkdir(parents=True)
        for script in SCRIPTS:
            shutil.copy(HERE.parents[2] / script, root / script)
        for tool in TOOLS:
            (root / "bin" / tool).symlink_to(shutil.which(tool))
        (root / "Package.swift").touch()
        self.write_source("")
        for name, text in {"swift": SWIFT, "clang": "cat", "git": "", "pkg-config": "", "id": "echo 1000", "prints-arguments": 'echo "$@"'}.items():
            self.write_program(f"bin/{name}", text)

    def write_program(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        # It may be a link to a real program.
        file.unlink(missing_ok=True)
        file.write_text(f"#!/usr/bin/env bash\n{text}\n")
        file.chmod(0o755)

    def write_source(self, text):
        # File times are coarse, so the last build is moved into the past.
        for file in self.root.glob(".build/**/*"):
            os.utime(file, (0, 0))
        (self.root / "Sources/main.swift").write_text(text)

    def command(self, script, *arguments):
        return ["env", "-i", f"PATH={self.root}/bin", "TERM=xterm", self.root / script, *arguments]

    def run(self, *words):
        return run(*self.command(*words), start_new_session=True)

    def run_in_terminal(self, *words):
        """Returns what the command wrote to standard error."""
        terminal, other = pty.openpty()
        with open(terminal, "rb") as screen, open(other, "wb", buffering=0) as errors:
            subprocess.run(self.command(*words), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=errors, check=True)
            errors.write(b"END\n")
            return b"".join(iter(screen.readline, b"END\r\n")).decode()


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "my warren")


def test_run_builds_once_keeps_the_compiler_quiet_and_hands_its_arguments_to_warren(checkout):
    first = checkout.run("run")
    assert first.stdout == "demo\n"
    assert "minutes" in first.stderr and "Building Warren: 0:" in first.stderr and "Compiling" not in first.stderr
    second = checkout.run("run", "serve", "a  b")
    assert (second.stdout, second.stderr) == ("serve a  b\n", "")


def test_in_a_terminal_the_progress_stays_on_one_line(checkout):
    [line] = [line for line in checkout.run_in_terminal("run").split("\r\n") if "Building" in line]
    assert line.count("\r\x1b[KBuilding Warren: ") >= 2 and line.endswith("done")


def test_run_needs_no_build_after_that_of_the_tests(checkout):
    assert checkout.run("Tests/Tools/build", "tests").returncode == 0
    assert checkout.run("run").stderr == ""


def test_a_checkout_is_built_again_after_a_move_but_not_when_it_is_reached_through_a_link(checkout, tmp_path):
    checkout.run("run")
    original = checkout.root
    checkout.root = tmp_path / "link"
    checkout.root.symlink_to(original)
    assert checkout.run("Tests/Tools/build", "warren").stderr == ""
    checkout.root = original.rename(tmp_path / "moved")
    assert "everything is built again" in checkout.run("run").stderr


def test_a_failed_build_shows_the_error_every_time_and_never_starts_the_old_program(checkout):
    checkout.run("run")
    checkout.write_source("error: no such type\n")
    for _ in range(2):
        done = checkout.run("run")
        assert (done.returncode, done.stdout) == (1, "")
        assert "error: no such type" in done.stderr and "build.log" in done.stderr


def test_a_warning_in_a_file_that_run_has_compiled_fails_the_strict_build_until_it_is_fixed(checkout):
    checkout.write_source("warning: never used\n")
    assert checkout.run("run").returncode == 0
    assert checkout.run("Tests/Tools/build", "tests").returncode == 0
    for _ in range(2):
        done = checkout.run("Tests/Tools/build", "strict")
        assert done.returncode == 1 and "warning: never used" in done.stderr
    checkout.write_source("")
    assert checkout.run("Tests/Tools/build", "strict").returncode == 0


def test_the_progress_says_how_far_the_build_is(checkout):
    # Time is the subject: the line is drawn once a second.
    checkout.write_program("mishap", f'echo "Building for production..."; {shutil.which("sleep")} 4')
    checkout.write_program("a.o", "")
    checkout.write_program(".build/quick/release.yaml", f'''
  "/release/warren.product/Objects.LinkFileList":
    tool: write-auxiliary-file
    inputs: ["<link-file-list>","{checkout.root}/a.o","{checkout.root}/b.o","{checkout.root}/c.o"]''')
    assert ", 1 of 3 files" in checkout.run_in_terminal("run")


@pytest.mark.parametrize("program, answer, words", [
    ("uname", "Darwin", "only on Linux, and this is Darwin. Use the Dockerfile"),
    ("swift", "Swift version 5.10.1 (swift-5.10.1-RELEASE)", "This is Swift 5.10, and Warren requires 6.2"),
    ("df", "heading\n/dev/sda 9000 8500 500 95% /", "only 500 MB are free")])
def test_a_machine_that_cannot_build_is_told_so_in_one_line_before_the_build(checkout, program, answer, words):
    checkout.write_program(f"bin/{program}", f'echo "{answer}"')
    done = checkout.run("run")
    [line] = done.stderr.splitlines()
    assert done.returncode == 1 and words in line


@pytest.mark.parametrize("about", ["Swift version 6.2", "Swift version 6.10-dev", "Swift version 10.0.1", "a toolchain of my own"])
def test_a_newer_or_unknown_swift_is_accepted(checkout, about):
    checkout.write_program("bin/swift", f"echo {about}")
    assert checkout.run("Tests/Tools/prepare", "system").returncode == 0


@pytest.mark.parametrize("free_gib, container_limit, jobs", [(64, "max", 16), (4, "max", 3), (64, 2 << 30, 1), (0, "max", 1)])
def test_no_more_compilers_start_than_the_memory_allows(checkout, free_gib, container_limit, jobs):
    checkout.write_program("bin/nproc", "echo 16")
    memory = f"MemAvailable: {free_gib << 20} kB\n{container_limit}"
    checkout.write_program("bin/cat", f'[ "$1" = /proc/meminfo ] || exec {shutil.which("cat")} "$@"; echo "{memory}"')
    checkout.run("run")
    assert f"--jobs {jobs} " in (checkout.root / "calls").read_text()


# The words of Swift 6.3.1.
STALE_HEADER = "fatal error: file '/usr/include/linux/errno.h' has been modified since the precompiled header 'a.pch' was built"
KILLED = "error: compile command failed due to signal 9 (use -v to see invocation)"


def test_the_build_drops_a_precompiled_header_that_the_compiler_refuses(checkout):
    checkout.write_program("bin/clang", 'cat; touch "${@: -1}" 2>/dev/null; true')
    checkout.write_program("mishap", f'[ ! -e "$3/standard-library.h.pch" ] || {{ echo "{STALE_HEADER}"; exit 1; }}')
    done = checkout.run("run")
    assert done.stdout == "demo\n" and "continues without them" in done.stderr


def test_the_build_goes_on_if_the_headers_cannot_be_precompiled(checkout):
    checkout.write_program("bin/clang", 'cat; [[ $* != *c++-header* ]]')
    assert checkout.run("run").stdout == "demo\n"


@pytest.mark.parametrize("death", [f'echo "{KILLED}"; exit 1', "exit 1", "kill -KILL $$"])
def test_the_build_survives_one_killed_compiler(checkout, death):
    checkout.write_program("mishap", f"rm mishap; {death}")
    assert checkout.run("run").stdout == "demo\n"


@pytest.mark.parametrize("error, advice", [(KILLED, "lack of memory"), ("error: No space left on device", "The disk is full")])
def test_without_memory_or_disk_the_last_line_says_what_to_do_and_the_next_run_continues(checkout, error, advice):
    checkout.write_program("mishap", f'echo "{error}"; exit 1')
    done = checkout.run("run")
    assert done.returncode == 1 and advice in done.stderr.splitlines()[-1] and error not in done.stderr
    (checkout.root / "mishap").unlink()
    assert checkout.run("run").stdout == "demo\n"


def test_a_library_in_another_prefix_is_found_when_the_program_starts(checkout):
    checkout.write_program("bin/pkg-config", "echo -L/opt/ncurses/lib")
    checkout.run("run")
    assert "-rpath -Xlinker /opt/ncurses/lib" in (checkout.root / "calls").read_text()


@pytest.fixture
def without_ncurses(checkout):
    shutil.copy(checkout.root / "bin/clang", checkout.root / "bin/working-clang")
    checkout.write_program("bin/clang", "! grep curses")
    return checkout


def test_without_apt_the_missing_packages_are_named_for_apt_and_dnf(without_ncurses):
    done = without_ncurses.run("run")
    assert done.returncode == 1
    assert "apt-get install libncurses-dev\n" in done.stderr and "dnf install ncurses-devel\n" in done.stderr


def test_without_a_terminal_sudo_asks_nothing_and_its_failure_says_what_to_run(without_ncurses):
    without_ncurses.write_program("bin/apt-get", "")
    without_ncurses.write_program("bin/sudo", '[ "$1" != -n ]')
    done = without_ncurses.run("run")
    assert done.returncode == 1 and "+ sudo -n apt-get" in done.stderr and "apt-get install libncurses-dev\n" in done.stderr


def test_the_install_command_is_printed_before_it_runs_even_after_a_failed_update(without_ncurses):
    without_ncurses.write_program("bin/apt-get", 'echo "apt has run $2"; [ "$2" = install ] && cp bin/working-clang bin/clang')
    without_ncurses.write_program("bin/sudo", '"$@"')
    lines = without_ncurses.run_in_terminal("run").splitlines()
    announced = lines[lines.index("apt has run install") - 1]
    assert announced.startswith("+ sudo env") and announced.endswith("libncurses-dev")


def test_a_package_that_does_not_help_is_reported_with_the_output_of_the_compiler(without_ncurses):
    without_ncurses.write_program("bin/apt-get", "")
    without_ncurses.write_program("bin/sudo", "")
    done = without_ncurses.run("run")
    assert done.returncode == 1 and "cannot be used" in done.stderr and "curses.h" in done.stderr


def run_tests(checkout, *mode, pytest_script="", download_status=0, skipped_test="slow"):
    """Tests/run, where each Swift step passes one test and skips another. Returns the exit status and the last line."""
    report = f"<testsuite><testcase/><testcase name='{skipped_test}'><skipped/></testcase></testsuite>"
    checkout.write_program(".build/quick/release/warrenPackageTests.xctest", f'echo "{report}" >"$4"')
    checkout.write_program("Tests/Tools/pytest", pytest_script)
    checkout.write_program("Tests/Tools/build", "")
    checkout.write_program("Tests/Tools/headers.py", "")
    checkout.write_program("Tests/Tools/lint", "")
    checkout.write_program("Tests/Tools/prepare", '[ "$1" != python ] || echo python')
    checkout.write_program("bin/python", f'case $3 in 4.3) exit {download_status} ;; [34].*) ;; *) "{sys.executable}" "$@" ;; esac')
    done = checkout.run("Tests/run", *mode)
    return done.returncode, "".join(done.stdout.splitlines()[-1:])


def test_the_quick_run_downloads_no_rabbitmq_and_ends_with_its_totals(checkout):
    status, line = run_tests(checkout, download_status=1)
    assert status == 0 and line.startswith("2 tests passed and 0 failed in ") and "'Tests/run all' adds" in line


def test_the_rest_needs_a_plain_run_and_fails_if_it_misses_a_test_that_was_skipped_there(checkout):
    assert run_tests(checkout, "rest")[0] == 2
    run_tests(checkout)
    (checkout.root / ".build/test-logs/quick/2.xml").unlink()
    assert run_tests(checkout, "rest")[0] == 0
    assert run_tests(checkout, "rest", skipped_test="another")[0] == 1


def test_a_step_that_fails_without_a_report_fails_the_run(checkout):
    status, line = run_tests(checkout, pytest_script="exit 2")
    assert status == 1 and line.startswith("1 of 3 steps FAILED")


def test_a_part_of_the_long_run_runs_alone_and_an_unknown_one_is_refused(checkout):
    status, line = run_tests(checkout, "long", "failover", "upgrade", pytest_script="exit 2")
    assert status == 1 and line.startswith("2 of 2 steps FAILED")
    assert run_tests(checkout, "long", "fail")[0] == 2


def test_ctrl_c_ends_the_run_even_if_the_step_handles_it(checkout):
    status, line = run_tests(checkout, "all", pytest_script="trap 'exit 2' INT; kill -INT 0")
    assert status == -signal.SIGINT and "passed" not in line


def test_a_failed_download_fails_the_full_run_unless_debian_no_longer_has_the_release(checkout):
    assert run_tests(checkout, "all", download_status=1) == (1, "")
    status, line = run_tests(checkout, "all", download_status=rabbitmq_release.SUPERSEDED_STATUS)
    assert status == 0 and "Debian no longer has RabbitMQ 4.3" in line


@pytest.mark.parametrize("version, offered, error, downloads", [
    ("4.3", "4.3.6-1", debian_packages.DownloadFailed, 3),
    ("4.3", "4.4.0-1", debian_packages.Superseded, 0),
    ("3.10", "4.4.0-1", debian_packages.DownloadFailed, 3)])
def test_a_download_is_tried_three_times_and_only_4_3_may_be_gone(checkout, monkeypatch, version, offered, error, downloads):
    calls = checkout.root / "calls"
    checkout.write_program("bin/apt-get", f'echo "$@" >>"{calls}"; [[ $* = *" update" ]]')
    checkout.write_program("bin/apt-cache", f'echo "rabbitmq-server |    {offered} | main Packages"')
    checkout.write_program("bin/dpkg", "")
    monkeypatch.setenv("PATH", str(checkout.root / "bin"))
    monkeypatch.setattr(rabbitmq_release, "REPOSITORY", checkout.root)
    monkeypatch.setattr(debian_packages, "KEYRING", os.devnull)
    monkeypatch.setattr(debian_packages, "RETRY_PAUSES", [0, 0])
    with pytest.raises(error):
        rabbitmq_release.install(version)
    assert calls.read_text().count("--download-only") == downloads
