# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Drives a program on a pseudo-terminal, for terminal.sh.

terminal.py COLUMNS[xROWS] PROGRAM [ARG...] <session
    Each line of the session is one step:
    see TEXT    waits until the program has printed it, after what was seen last
    type TEXT   types it; ^C, ^D, ^I, ^U and ^Z in it are the keys
    enter TEXT  the same, then Enter, and waits until the program has taken the line
    run COMMAND runs a command of the shell beside it
    mode MODE   waits until the terminal is "raw", as for readline, or "cooked"
    hangup      closes the terminal
    not TEXT    what was printed since the last step of see does not have it
Prints all that the program printed, and ends with its exit status, or with 99 and
the step that failed.
"""

import fcntl
import os
import pty
import select
import struct
import sys
import termios
import time

KEYS = {"^C": "\x03", "^D": "\x04", "^I": "\t", "^U": "\x15", "^Z": "\x1a"}
TIMEOUT = 30.0


class Terminal:
    """A program at a terminal, and what it has printed."""

    def __init__(self, size: str, argv: list[str]) -> None:
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            columns, _, rows = size.partition("x")
            window = struct.pack("HHHH", int(rows or 60), int(columns), 0, 0)
            fcntl.ioctl(0, termios.TIOCSWINSZ, window)
            os.execvp(argv[0], argv)
        self.text = ""
        self.seen = 0

    def read(self, wait: float) -> bool:
        """Reads what is there; False at its end."""
        if not select.select([self.fd], [], [], wait)[0]:
            return True
        try:
            data = os.read(self.fd, 65536)
        except OSError:
            return False
        self.text += data.decode(errors="replace")
        return data != b""

    def wait(self, text: str, start: int) -> int:
        """Where the text is, once it has been printed; -1: it never was."""
        end = time.monotonic() + TIMEOUT
        while (at := self.text.find(text, start)) == -1:
            if time.monotonic() > end or not self.read(1.0):
                break
        return at

    def see(self, text: str) -> bool:
        """Waits for the text."""
        at = self.wait(text, self.seen)
        self.seen = at + len(text)
        return at != -1

    def type(self, text: str) -> bool:
        """Types it."""
        for name, key in KEYS.items():
            text = text.replace(name, key)
        os.write(self.fd, text.encode())
        return True

    def await_mode(self, mode: str) -> bool:
        """Waits until the terminal passes single keys, or whole lines."""
        end = time.monotonic() + TIMEOUT
        while bool(termios.tcgetattr(self.fd)[3] & termios.ICANON) != (mode == "cooked"):
            if time.monotonic() > end or not self.read(0.02):
                return False
        return True

    def hang_up(self) -> bool:
        """Closes the terminal, as a lost connection does."""
        os.close(self.fd)
        self.fd = os.open(os.devnull, os.O_RDONLY)
        return True

    def step(self, line: str) -> bool:
        """Does one line of the session."""
        what, _, text = line.partition(" ")
        if what == "see":
            return self.see(text)
        if what == "mode":
            return self.await_mode(text)
        if what == "hangup":
            return self.hang_up()
        if what == "not":
            return text not in self.text[self.seen :]
        if what == "run":
            return os.waitstatus_to_exitcode(os.system(text)) == 0
        if what == "type":
            return self.type(text)
        before = len(self.text)
        self.type(text + "\r")
        return self.wait("\r\n", before) != -1

    def end(self) -> int:
        """The program's exit status, once it has ended."""
        while self.read(TIMEOUT):
            pass
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


def main() -> int:
    """Runs the session."""
    terminal = Terminal(sys.argv[1], sys.argv[2:])
    for line in sys.stdin.read().splitlines():
        if not terminal.step(line):
            print(terminal.text)
            print(f"in vain: {line}")
            return 99
    status = terminal.end()
    print(terminal.text)
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
