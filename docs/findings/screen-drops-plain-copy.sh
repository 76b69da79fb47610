#!/usr/bin/env bash
# GNU screen 4.9 drops a program's request to copy (OSC 52), but passes it on inside a control string.
#
# Guess: a request that screen does not know reaches the terminal, or no form of it does, as in tmux by default.
# Seen with screen 4.9.0 (Debian 12): the plain request is dropped without a sign. Between `ESC P` and `ESC \` the same
# request reaches the terminal, without any setting.
#
#     plain reaches the terminal: False
#     wrapped reaches the terminal: True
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
import sys

child, terminal = pty.fork()
if child == 0:
    program = r"printf '\033]52;c;YQ==\007\033P\033]52;c;Yg==\007\033\\asked'; read -r line"
    os.execv("usr/bin/screen", ["screen", "-q", "-c", "/dev/null", "sh", "-c", program])
output = b""
while b"asked" not in output:
    output += os.read(terminal, 4096)
os.write(terminal, b"\r")
os.waitpid(child, 0)
seen = {form: b"\033]52;c;" + text in output for form, text in (("plain", b"YQ=="), ("wrapped", b"Yg=="))}
for form, arrived in seen.items():
    print(f"{form} reaches the terminal: {arrived}")
if seen != {"plain": False, "wrapped": True}:
    sys.exit("CHANGED: screen should pass on only the wrapped request")
PYTHON
