# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Compares the output that the documents show with that of clustershell.

examples.py SCENE LAB FILE...
    Runs each example of that scene through the script LAB, on a terminal of 72
    columns, until its output matches.  With UPDATE_EXAMPLES set, it writes the
    real output into the file instead of failing.
examples.py scenes FILE...
    Prints the scene of each example.

An example is a line "NODE# clustershell ..." in a literal block, and the lines
of output below it.  A comment "scene: NAME" above the block selects the scene;
the default is "healthy".  A line "..." stands for any text.  Numbers, their
units, versions, device paths and the breaks of lines may differ.
"""

import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass

COLUMNS = 72
TIMEOUT = 10.0 if os.environ.get("UPDATE_EXAMPLES") else 90.0
PROMPT = re.compile(r"([a-z]*)[#$] (.*)")
# These commands ask questions; the guide's tests answer them.
DIALOGUE = re.compile(r"config new|cluster (create|add)")
VARYING = [
    # A busy machine adds this line to `status`, and changes the verdict of `top`.
    (r"(?m)^ *engine +did not poll.*", ""),
    (r"(?m)(?<=\d\.\d\d)  (locks|disk|slow disk)$", ""),
    (r"/dev/\S+|/\S+/volume\b", "DEVICE"),
    (r"\d+\.\d+\.\d+\+\S+", "VERSION"),
    (r"(\d+[dhm])?\d+(\.\d+)?(\s+m?s\b|[BKMGThms]\b)?", "0"),
    (r"\s+", " "),
]


@dataclass
class Example:
    """A command, and the range of lines in its file that show the output."""

    scene: str
    node: str
    command: str
    first: int
    end: int


def find_examples(lines: list[str]) -> list[Example]:
    """Returns the examples of a manual or a Markdown file."""
    found: list[Example] = []
    scene, inside, current = "healthy", False, None
    for i, line in enumerate(lines):
        prompt = PROMPT.fullmatch(unescape(line))
        if line.startswith((".Bd -literal", ".Ed", "```")):
            inside, current = not inside and line != ".Ed", None
            scene = scene if inside else "healthy"
        elif marker := re.match(r'(\.\\"|<!--) scene: (\w+)', line):
            scene = marker[2]
        elif inside and prompt:
            node, command = prompt.groups()
            current = Example(scene, node, command, i + 1, i + 1)
            if node and re.fullmatch(r"clustershell .*[^|\\]", command):
                found.append(current)
        elif current:
            current.end = i + 1
    return [e for e in found if e.end > e.first and not DIALOGUE.search(e.command)]


def unescape(text: str) -> str:
    """Replaces the escape sequences of roff."""
    for escape, plain in (("\\&", ""), ("\\-", "-"), ("\\(dq", '"'), ("\\(aq", "'")):
        text = text.replace(escape, plain)
    return text.replace("\\e", "\\")


def normalize(text: str) -> str:
    """Removes all that may differ between two runs."""
    for pattern, replacement in VARYING:
        text = re.sub(pattern, replacement, text)
    return text.strip()


def matches(shown: str, printed: str) -> bool:
    """Tells whether the document's text stands for the printed text."""
    parts = re.split(r"(?m)^ *\.\.\.$", unescape(shown))
    pattern = ".*".join(re.escape(normalize(part)) for part in parts)
    return re.fullmatch(pattern, normalize(printed)) is not None


def run_example(lab: str, example: Example) -> str:
    """Returns the output.  On a dumb terminal, `top` prints one sample."""
    path = f"PATH={os.environ['O']}/bin:{os.environ['PATH']}"
    line = f"stty cols {COLUMNS}; {example.command}"
    argv = [lab, "sh", example.node, "--", "env", "TERM=dumb", "SHELL=/bin/sh", path]
    argv += ["script", "-qec", line, "/dev/null"]
    return subprocess.run(
        argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False
    ).stdout


def check_file(scene: str, lab: str, name: str) -> bool:
    """Runs the file's examples of the scene, in their order."""
    lines = read_lines(name)
    wrong = []
    for example in (e for e in find_examples(lines) if e.scene == scene):
        shown = "\n".join(lines[example.first : example.end])
        deadline = time.monotonic() + TIMEOUT
        while not matches(shown, printed := run_example(lab, example)):
            # A second run of a command that needs --yes would be refused.
            if time.monotonic() > deadline or "--yes" in example.command:
                print(f"{name}:{example.first}: {example.command} prints:\n{printed}")
                wrong.append((example, printed))
                break
            time.sleep(0.5)
    if wrong and os.environ.get("UPDATE_EXAMPLES"):
        for example, printed in reversed(wrong):
            lines[example.first : example.end] = printed.splitlines()
        with open(name, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        return True
    return not wrong


def read_lines(name: str) -> list[str]:
    """Returns the lines of a file."""
    with open(name, encoding="utf-8") as file:
        return file.read().splitlines()


def main() -> int:
    """Runs one of the two forms."""
    if sys.argv[1] == "scenes":
        for name in sys.argv[2:]:
            for example in find_examples(read_lines(name)):
                print(example.scene)
        return 0
    scene, lab, *names = sys.argv[1:]
    results = [check_file(scene, lab, name) for name in names]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
