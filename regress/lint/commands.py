# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Checks the commands of clustershell that documents and messages print.

commands.py PARSER FILE...
    PARSER is rig/net/parse_command.  Prints each command that the shell would
    refuse, for its words or for want of --yes, and then how many it has checked.

A command begins with "clustershell" in an example, a quotation or a message.  In
a message of a C file, the words after "type:", "then:" or "see:" are a command for
the prompt, which needs no --yes, unless they name one of OTHER_PROGRAMS.
"""

import re
import subprocess
import sys
from collections.abc import Iterator

OTHER_PROGRAMS = re.compile(
    r"(clusterd|clustershell|systemctl|journalctl|gfs|\S+\.gfs|man|sg_persist|reboot"
    r"|ip |systemd-|scp|ssh|u?mount [-/]|[%/])"
)
# Stands for a name or a number.
VALUE = "77"
PLACEHOLDER = re.compile(
    r"%[-.*\d]*l*[a-zA-Z]|\$\{?\w+\}?|\$@|\$\(.*?\)|\{\{.*?\}\}|\b[A-Z_]{3,}\b"
)
# A quotation mark directly after a word ends the command.
WORD = re.compile(r""" *((?<!\S)(?:"[^"]*"|'[^']*')|[^\s;|&<>()`"'#\\]+)""")
C_TOKEN = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])'|((?:"(?:\\.|[^"\\\n])*"\s*)+)""", re.S)
FLAGS = {"--json", "--wide", "--yes", "--keep-going"}
MACROS = {"Cm", "Dl", "Ic", "It", "Li", "No", "Ns", "Pa", "Pq", "Ql", "Dq", "Sq"}

Text = tuple[int, str]  # with its line number


def expand_macros(line: str) -> str:
    """Returns the text of a line of mdoc, up to its first punctuation."""
    text = re.sub(r"\bAr \S+", VALUE, line[1:].replace('"', ""))
    text = re.sub(r" (Ta|No|[,.;:]) .*clustershell", " clustershell", text)
    text = re.sub(r"(clustershell.*?) (Ta|No|[,.;:])( .*|$)", r"\1", text)
    words = re.sub(r"\bFl ", "-", text).split()
    return " ".join(word for word in words if word not in MACROS)


def read_manual(text: str) -> Iterator[Text]:
    """Yields the lines of examples, and the quotations."""
    literal = False
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith((".Bd -literal", ".Ed")):
            literal = line != ".Ed"
        elif literal or (line[:1] == "." and line[1:3] in MACROS):
            line = line if literal else expand_macros(line)
            for escape, plain in ("\\(dq", '"'), ("\\(aq", "'"), ("\\-", "-"), ("\\&", ""):
                line = line.replace(escape, plain)
            yield number, line


def read_markdown(text: str) -> Iterator[Text]:
    """Yields the lines of code blocks, and the code in quotes."""
    for found in re.finditer(r"(?s)```.*?```|`[^`]*`", text):
        number, code = text.count("\n", 0, found.start()) + 1, found[0]
        lines = code.splitlines() if code[1] == "`" else [" ".join(code.split())]
        yield from enumerate(lines, number)


def read_source(text: str) -> Iterator[Text]:
    """Yields the strings of a C file; adjacent ones are joined."""
    for found in C_TOKEN.finditer(text):
        if found[1] and re.search("clustershell|type|see|try|then", found[1]):
            string = "".join(re.findall(r'"((?:\\.|[^"\\])*)"', found[1]))
            yield text.count("\n", 0, found.start()) + 1, string.replace('\\"', '"')


def read_script(text: str) -> Iterator[Text]:
    """Yields the lines of a script or a unit, except comments."""
    for number, line in enumerate(text.splitlines(), 1):
        if not line.lstrip().startswith("#"):
            yield number, line.replace('\\"', '"')


def split_words(text: str) -> list[str]:
    """Returns the words up to an operator of sh, or the end of a clause."""
    text = PLACEHOLDER.sub(VALUE, re.sub(r" \d?>.*| {2}.*", "", text))
    words, at = [], 0
    while found := WORD.match(text, at):
        word, at = found[1], found.end()
        ends = re.search(r"[^.][,.:]$", word)
        words.append((word[:-1] if ends else word).strip("\"'"))
        if ends:
            break
    return words


def split_commands(words: list[str]) -> tuple[list[str], bool]:
    """Returns the commands in these arguments, and whether --yes is given."""
    yes = False
    while words and words[0] in FLAGS | {"-s"}:
        yes |= words[0] == "--yes"
        words = words[2 if words[0] == "-s" else 1 :]
    if words[:1] == ["-c"]:
        return "".join(words[1:2]).split(";"), yes or "--yes" in words
    # These are no commands, or only a synopsis or a placeholder.
    if not words or re.match(r"-f$|--(help|version|complete)$|\[|\d|\.\.\.", words[0]):
        return [], yes
    return [" ".join(words)], yes


def find_commands(name: str) -> Iterator[tuple[str, str, bool]]:
    """Yields the place of each command, its words, and whether it is confirmed."""
    readers = {"c": read_source, "md": read_markdown} | dict.fromkeys("3578", read_manual)
    read = readers.get(name.rpartition(".")[2], read_script)
    with open(name, encoding="utf-8") as file:
        texts = list(read(file.read()))
    for number, text in texts:
        for found in re.finditer(r"(?<![\w-])clustershell +(?=\S)", text):
            commands, yes = split_commands(split_words(text[found.end() :]))
            yield from ((f"{name}:{number}", c, yes) for c in commands)
        for found in re.finditer(r"(?<!by )\b(type|see|try|then): +(?=\S)", text):
            rest = text[found.end() :]
            if read is read_source and not OTHER_PROGRAMS.match(rest):
                yield f"{name}:{number}", " ".join(split_words(rest)), True


def find_fault(words: list[str], yes: bool, answer: str) -> str:
    """Returns why the command does not work as printed, or nothing."""
    if answer.startswith("confirm"):
        return "" if yes else "needs --yes"
    # One word alone names a command, and a variable may hold the second word.
    is_name = len(words) == 1 and "not complete" in answer
    is_variable = words[1:2] == [VALUE] and f'word "{VALUE}"' in answer
    return "" if answer.startswith("ok") or is_name or is_variable else answer


def main() -> int:
    """Checks all files."""
    found = [command for name in sys.argv[2:] for command in find_commands(name)]
    lines = [re.sub(r"(?<=\S) --wide$", "", words) + "\n" for _, words, _ in found]
    answers = subprocess.run(
        sys.argv[1], input="".join(lines), capture_output=True, text=True, check=True
    ).stdout.splitlines()
    assert len(answers) == len(found)
    faults = 0
    for (place, words, yes), answer in zip(found, answers):
        if fault := find_fault(words.split(), yes, answer):
            print(f"{place}: {words}: {fault}")
            faults += 1
    print(f"{len(found)} commands")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
