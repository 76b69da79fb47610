#!/usr/bin/env bash
# GNU screen 4.9 holds the key Escape back until the next key, while a program has the mouse on.
#
# Guess: screen passes a lone Escape on after a short wait (`maptimeout`), with or without the mouse.
# Seen with screen 4.9.0 (Debian 12): with mouse reports on (mode 1000) the Escape waits for the next key, and the two
# arrive together, as Alt and that key do.
#
#     mouse off: Escape arrives within 3 s: True
#     mouse on: Escape arrives within 3 s: False
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq screen=4.9.0-4 libutempter0=1.2.1-3 2>/dev/null
for package in *.deb; do dpkg -x "$package" .; done
mkdir -m 700 sockets

SCREENDIR=$folder/sockets TERM=xterm-256color LD_LIBRARY_PATH=$(dirname "$folder"/usr/lib/*/libutempter.so.0) python3 - <<'PYTHON'
import os
import pty
import select
import sys


def arrives(request):
    child, terminal = pty.fork()
    if child == 0:
        program = f"stty raw -echo; printf '{request}ready'; head -c 1 >/dev/null; printf arrived; head -c 1"
        os.execv("usr/bin/screen", ["screen", "-q", "-c", "/dev/null", "sh", "-c", program])
    output = b""
    while b"ready" not in output:
        output += os.read(terminal, 4096)
    os.write(terminal, b"\033")
    while b"arrived" not in output and select.select([terminal], [], [], 3)[0]:
        output += os.read(terminal, 4096)
    os.write(terminal, b"xx")
    os.waitpid(child, 0)
    return b"arrived" in output


seen = {"off": arrives(""), "on": arrives(r"\033[?1000h")}
for mouse, arrived in seen.items():
    print(f"mouse {mouse}: Escape arrives within 3 s: {arrived}")
if seen != {"off": True, "on": False}:
    sys.exit("CHANGED: screen should hold Escape back only while the mouse is on")
PYTHON
