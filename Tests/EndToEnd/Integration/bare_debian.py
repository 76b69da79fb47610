"""Installs Warren's package on a Debian that has only its required packages, and runs it. `./release test` calls this.

    bare_debian.py PACKAGE ROOT

ROOT is the folder of that Debian; debootstrap makes it the first time. Run as root in a mount namespace of its own
(`unshare --mount`), so that the mounts in ROOT end with this script.
"""
import contextlib
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

from brokers import FREE_PORTS, Warren, eventually

# The libraries that every Debian has, because apt needs them.
SYSTEM_LIBRARIES = {"libc", "libm", "libgcc_s", "libstdc++"}


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def check(is_true, text):
    print("ok:" if is_true else "FAILED:", text, flush=True)
    if not is_true:
        sys.exit(1)


def install_debian(root):
    """Installs this machine's release if that is a Debian, and otherwise the stable one."""
    with open("/etc/os-release") as file:
        system = dict(line.strip().split("=", 1) for line in file if "=" in line)
    suite = system.get("VERSION_CODENAME", "stable") if system["ID"] == "debian" else "stable"
    shutil.rmtree(root + ".part", ignore_errors=True)
    output("debootstrap", "--variant=minbase", suite, root + ".part", "http://deb.debian.org/debian")
    os.rename(root + ".part", root)


def wait_for_screen(tmux, *texts):
    """Returns the screen once it shows all texts."""
    try:
        return eventually(
            lambda: (screen := output(*tmux, "capture-pane", "-p")) and all(text in screen for text in texts) and screen, texts)
    except TimeoutError:
        check(False, f"the console does not show {texts}:\n{output(*tmux, 'capture-pane', '-p')}")


@contextlib.contextmanager
def terminal(folder, command, asks=False):
    """Gives the command for tmux, and afterwards checks that q ends the program. One with clients asks first."""
    tmux = ["tmux", "-u", "-f", "/dev/null", "-S", tempfile.mktemp(dir=folder)]
    output(*tmux, "new-session", "-d", "-x", "80", "-y", "24", shlex.join(command) + "; echo exit $?; cat")
    try:
        yield tmux
        output(*tmux, "send-keys", "q")
        if asks:
            wait_for_screen(tmux, "Quit?")
            time.sleep(1)  # A dialog ignores keys in its first 300 ms.
            output(*tmux, "send-keys", "y")
        wait_for_screen(tmux, "exit 0")
    finally:
        output(*tmux, "kill-server")


def check_console(inside, broker):
    login = ["WARREN_USER=guest", "WARREN_PASSWORD=guest"]
    with terminal(broker.folder, [*inside, *login, "warren", f"http://localhost:{broker.ports['http'][0]}"]) as tmux:
        wait_for_screen(tmux, "Queues", " live", "╭─")
        output(*tmux, "send-keys", "2")
        wait_for_screen(tmux, "orders")
    check(True, "the console draws the queue, and q ends it")


def check_demo(inside, folder):
    with terminal(folder, [*inside, "warren", "demo"], asks=True) as tmux:
        print(wait_for_screen(tmux, "orders.eu", "nodes 3/3", "enter why?").rstrip())
    check(True, "the demo runs on three nodes, and q ends it")


def main(package, root):
    if not os.path.exists(root):
        install_debian(root)
    output("mount", "-t", "proc", "proc", f"{root}/proc")
    output("mount", "--rbind", "/dev", f"{root}/dev")
    output("mount", "-t", "tmpfs", "tmpfs", f"{root}/tmp")
    shutil.copy(package, f"{root}/tmp/warren.deb")
    output("chroot", root, "dpkg", "--install", "/tmp/warren.deb")
    with open(f"{root}/etc/hosts", "w") as hosts:
        hosts.write("127.0.0.1 localhost\n")
    inside = ["chroot", "--userspec=nobody:nogroup", root, "env", "-i", "PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/tmp",
              "LANG=C.UTF-8", "TERM=xterm-256color"]
    version = output(*inside, "cat", "/etc/debian_version").strip()
    print(f"Debian {version} with {len(output(*inside, 'dpkg-query', '-W').splitlines())} packages")

    listed = output(*inside, "ldd", "/usr/bin/warren").splitlines()
    libraries = {line.split()[0].partition(".so")[0] for line in listed if "=>" in line}
    check(libraries <= SYSTEM_LIBRARIES, f"the file loads {', '.join(sorted(libraries))}")

    manual = output(*inside, "zcat", "/usr/share/man/man1/warren.1.gz")
    check("messages" in manual and "\n.Nd " in manual and manual.count("EXIT STATUS") == 1, "the manual page is complete")
    unit = output(*inside, "cat", "/usr/lib/systemd/user/warren-watch@.service")
    check(unit.startswith("[Unit]") and "ExecStart=/usr/bin/warren watch" in unit, "the package has the unit of warren watch")
    completing = "source /usr/share/bash-completion/completions/warren && complete -p warren"
    check("warren" in output(*inside, "bash", "-c", completing), "bash loads the completions")

    with Warren("warren") as broker:
        # Without --data: the default folder must work there.
        broker.command = [*inside, "warren", "serve", *FREE_PORTS]
        client = broker.start().client()
        client.declare("orders")
        client.confirms()
        client.publish_and_wait("orders", b"order 1")
        check(client.ready("orders") == 1, "a message published over AMQP is in its queue")
        request = {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}
        status, body = broker.api("POST", "queues/%2F/orders/get", request)
        check(status == 200 and body[0]["payload"] == "order 1", "the message is read over HTTP")
        check_console(inside, broker)
        check_demo(inside, broker.folder)
        check(broker.stop() == 0, "SIGTERM stops the broker cleanly")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
