"""Takes the tour of `warren demo`, watches a RabbitMQ fail over, and writes the README's pictures. `make` starts this script."""

import os
import re
import subprocess
import sys
import tempfile
import time

import drawing

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../Tests")
sys.path += [TESTS + "/EndToEnd/Integration", TESTS + "/Support/TestSupport/scripts"]
from applications import QUORUM, SINGLE_ACTIVE, Application, failure, running_cluster

COLUMNS, ROWS = 120, 34
# The stills show a larger terminal.
STILL_COLUMNS, STILL_ROWS = 140, 40
MAX_ANIMATION_BYTES = 1_500_000
# The charts span a minute.
WARM_UP_SECONDS = 66
PATIENCE_SECONDS = 300
KEY_SECONDS = 10
TMUX_KEYS = {"enter": "Enter", "tab": "Tab", "space": "Space", "esc": "Escape", "↓": "Down", "↑": "Up"}
# Debian's ncurses-base has no description of a terminal in direct colour.
COLOUR = r"\E[{};2;%p1%{{65536}}%/%d;%p1%{{256}}%/%{{255}}%&%d;%p1%{{255}}%&%dm"
TERMINFO = f"""tmux-direct|tmux in direct colour,
    RGB, colors#0x1000000, pairs#0x10000, setaf={COLOUR.format(38)}, setab={COLOUR.format(48)}, use=tmux-256color,
"""


class Terminal:
    """Warren in a terminal of its own, with a home folder of its own."""

    def __init__(self, folder, *command):
        self.socket = folder + "/tmux"
        subprocess.run(["tic", "-x", "-o", folder + "/.terminfo", "-"], input=TERMINFO, text=True, check=True)
        environment = [f"HOME={folder}", f"TMPDIR={folder}", "TERM=tmux-direct", "LC_ALL=C.UTF-8"]
        size = ["-x", str(COLUMNS), "-y", str(ROWS)]
        self.tmux("new-session", "-d", *size, "env", "-i", *environment, *command, ";", "set", "status", "off")
        self.pid = int(self.tmux("display-message", "-p", "#{pane_pid}"))

    def tmux(self, *arguments):
        command = ["tmux", "-u", "-f", "/dev/null", "-S", self.socket, *arguments]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout

    def capture(self):
        """The screen with its colours. Two equal captures show that no frame is half drawn."""
        last = None
        while (screen := self.tmux("capture-pane", "-p", "-e", "-N")) != last:
            last = screen
            time.sleep(0.02)
        return screen

    def find(self, pattern, seconds=PATIENCE_SECONDS):
        """Waits for a pattern on the screen. Returns None if it has not come in time."""
        end = time.monotonic() + seconds
        while not (found := re.search(pattern, self.tmux("capture-pane", "-p"))) and time.monotonic() < end:
            time.sleep(0.1)
        return found

    def wait_for(self, pattern):
        return self.find(pattern) or sys.exit(f"The screen does not show {pattern}:\n" + self.tmux("capture-pane", "-p"))

    def press(self, key):
        """Presses a key and waits for its effect: on a busy machine the screen is late."""
        # A dialog ignores keys in its first 300 ms.
        time.sleep(0.4)
        before = self.focus()
        self.tmux("send-keys", TMUX_KEYS.get(key, key))
        end = time.monotonic() + KEY_SECONDS
        while self.focus() == before and time.monotonic() < end:
            time.sleep(0.05)

    def focus(self):
        """The tour's line, the open panel, the selected row or field, the choices and the focused button."""
        return re.findall(r"Tour.*|\d+ marked|\d\[\w+\]|│>[✖▲ ]*\S+|‹ .*? ›|\[ \w+ \]", self.tmux("capture-pane", "-p"))

    def still(self):
        """The screen in the larger terminal."""
        self.tmux("resize-window", "-x", str(STILL_COLUMNS), "-y", str(STILL_ROWS))
        time.sleep(1.5)
        screen = self.capture()
        self.tmux("resize-window", "-x", str(COLUMNS), "-y", str(ROWS))
        time.sleep(1.5)
        return screen

    def end(self):
        """Ends Warren, and waits until it has removed its files."""
        self.tmux("kill-server")
        end = time.monotonic() + 30
        while os.path.exists(f"/proc/{self.pid}/cwd") and time.monotonic() < end:
            time.sleep(0.1)


def record(demo):
    """Returns the animation as (screen, seconds) pairs, and the stills by name."""
    frames, stills = [], {}

    def watch(count, shown=0.7):
        for _ in range(count):
            frames.append((demo.capture(), shown))
            time.sleep(1)

    def take_step(number):
        """Presses the keys that the tour names until the step is done, and watches the effect."""
        end = time.monotonic() + PATIENCE_SECONDS
        while (line := demo.wait_for(r"Tour (?:done|\d/6: .*:tour)")[0]).startswith(f"Tour {number}/"):
            if time.monotonic() > end:
                sys.exit(f"The tour stays at this step: {line}")
            if move := re.search(r": (?:press (\S+)|type (\S+))", line):
                key = move[1]
                frames.append((demo.capture(), 0.35 if key in TMUX_KEYS else 1.6 if key == "y" else 1.1))
                demo.press(key or move[2])
            else:
                time.sleep(0.2)
        time.sleep(2)
        watch(2)

    demo.wait_for("Tour 1/6")
    demo.wait_for(r"orders\.eu .* 92 ")
    demo.tmux("send-keys", ":browse orders.eu.dlq", "Enter")
    demo.wait_for("at most")
    demo.press("enter")
    demo.wait_for("holds 92")
    stills["messages"] = demo.still()
    for key in ("esc", "esc", "1"):
        demo.press(key)
    time.sleep(WARM_UP_SECONDS)
    stills["dashboard"] = demo.still()
    watch(5)
    for number in range(1, 7):
        take_step(number)
    demo.press("1")
    time.sleep(6)
    watch(4, shown=1)
    return frames, stills


def record_failover(warren, home):
    """The Failover panel on a RabbitMQ 4.3 cluster, after the node of a single active consumer was killed."""
    with running_cluster() as cluster:
        Application(cluster, "ledger", 0, 0, [1, 2], SINGLE_ACTIVE)
        Application(cluster, "orders", 1, 0, [2], QUORUM)
        Application(cluster, "payments", 2, 0, [2], QUORUM)
        Application(cluster, "mail", 1, 0, [2], {})
        console = Terminal(home, warren, *cluster.urls)
        try:
            console.wait_for("nodes 3/3")
            console.press("7")
            time.sleep(WARM_UP_SECONDS)
            with failure(cluster, "kill", [1]):
                console.wait_for(r"none +\d\S+ s │")
                time.sleep(10)
                return console.still()
        finally:
            console.end()


def write(frames, stills, folder):
    sharp = drawing.Painter(cell_width=14)
    for name, screen in stills.items():
        sharp.paint(screen, STILL_COLUMNS).save(f"{folder}/{name}.png", optimize=True)
    # Few tones keep the file small, and within the 256 colours of a GIF.
    light = drawing.Painter(cell_width=9, tones=5)
    path = f"{folder}/demo.gif"
    drawing.save_animation([(light.paint(screen, COLUMNS), seconds) for screen, seconds in frames], path)
    size = os.path.getsize(path)
    print(f"{path}: {len(frames)} frames, {sum(seconds for _, seconds in frames):.0f} s, {size:,} bytes")
    if size >= MAX_ANIMATION_BYTES:
        sys.exit(f"The animation must be smaller than {MAX_ANIMATION_BYTES:,} bytes.")


def main(warren, folder):
    with tempfile.TemporaryDirectory() as home:
        demo = Terminal(home, os.path.abspath(warren), "demo")
        try:
            frames, stills = record(demo)
        finally:
            demo.end()
    with tempfile.TemporaryDirectory() as home:
        stills["failover"] = record_failover(os.path.abspath(warren), home)
    write(frames, stills, folder)


if __name__ == "__main__":
    main(*sys.argv[1:])
