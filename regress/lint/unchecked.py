# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""unchecked.py SCRIPT...: prints the checks in these shell scripts that cannot fail.

Run it in the root of the sources, where it finds the files that a script reads.  A
command whose result is of no interest says so with "|| :".

dropped   A command that only answers yes or no is called, and nothing looks at its status.
          Test cases do not run under "set -e", and "set -e" passes over "! command" and
          over all but the last part of "a && b".
subshell  atf_fail or atf_check runs in a pipeline, a $(...), a (...) or the background.
          It ends that subshell only, and the case passes unless the status is looked at.
empty     "jq -e" 1.6 says yes when its input is empty: write jq -en 'inputs | ...'.
unused    A test case is never added.
redefined A test defines a function of its rig again, and so changes the rig's checks.
          The tests in regress/lint/old-files are exempt.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from shell_syntax import Command, Pipeline, Statement, Unparsed, parse

OLD_FILES = Path(__file__).with_name("old-files").read_text().split()
ASSIGNMENT = re.compile(r"\w+=")
FAILS = re.compile(r'return (1|"?\$\w)')
ENDS = {"return", "exit"}  # with the status of the command before
FATAL = {"atf_fail", "atf_check", "atf_check_equal", "atf_skip", "atf_require_prog"}
ANSWERS = {"[", "test", "cmp", "diff", "false"}
# Programs that, with this flag, only return a status.
QUIET = {"grep": r"-\w*q\w*", "jq": r"-\w*e\w*", "mountpoint": "-q", "kill": "-0"}
QUIET["wait"] = r".*\$.*"  # for a process that is named


def commands(statements: list[Statement]) -> Iterator[Command]:
    """All of them, at any depth."""
    for statement in statements:
        for pipeline in statement.pipelines:
            for command in pipeline.commands:
                yield command
                for inner in command.conditions + command.bodies + command.substitutions:
                    yield from commands(inner)


def argv(command: Command) -> list[str]:
    """The words of a simple command, behind assignments, and behind "lab sh NODE --"."""
    words = list(command.words) if command.kind == "simple" else []
    while words and ASSIGNMENT.match(words[0]):
        words.pop(0)
    return words[4:] if words[1:2] == ["sh"] and words[3:4] == ["--"] else words


def name(command: Command) -> str:
    """The name that a simple command calls."""
    return "".join(argv(command)[:1])


@cache
def load(path: Path) -> list[Statement]:
    """A script; many read the same ones."""
    return parse(path.read_text())


@dataclass
class Function:
    """A shell function."""

    body: list[Statement]
    calls: set[str]
    fails: bool  # it has a "return" that may report a failure


@cache
def definitions(path: Path) -> dict[str, Function]:
    """The functions of a script, and of the files that it reads."""
    found: dict[str, Function] = {}
    for command in commands(load(path)):
        if command.kind == "function":
            inner = list(commands(command.bodies[0]))
            fails = any(FAILS.match(" ".join(argv(c))) for c in inner)
            found[command.words[0]] = Function(command.bodies[0], set(map(name, inner)), fails)
        else:
            found |= find_sourced(path, command)
    return found


def find_sourced(path: Path, command: Command) -> dict[str, Function]:
    """The functions that this command of a script reads from another file."""
    if name(command) == ".":
        file = argv(command)[1].strip('"')
        for other in Path(file.removeprefix("$SRC/")), path.parent / Path(file).name:
            if other.suffix == ".sh" and other.is_file() and other != path:
                return definitions(other)
    return {}


class Script:
    """One file, and what is wrong with it."""

    def __init__(self, path: Path) -> None:
        self.path, self.script = path, load(path)
        self.functions = definitions(path)
        self.found: set[tuple[int, str]] = set()
        self.fatal, self.answering = set(FATAL), set[str]()
        while True:  # functions call functions
            before = len(self.fatal) + len(self.answering)
            for called, function in self.functions.items():
                if function.calls & self.fatal:
                    self.fatal.add(called)
                if function.fails or self.ends_in_answer(function.body):
                    self.answering.add(called)
            if len(self.fatal) + len(self.answering) == before:
                break

    def ends_in_answer(self, statements: list[Statement]) -> bool:
        """The status of the list is that of a check."""
        return bool(statements) and self.answers(statements[-1].pipelines[-1])

    def answers(self, pipeline: Pipeline) -> bool:
        """It is run for its status."""
        last = pipeline.commands[-1]
        if pipeline.negated or last.kind in ("{", "(", "if", "case", "for"):
            return pipeline.negated or any(map(self.ends_in_answer, last.bodies))
        if name(last) in self.functions:
            return name(last) in self.answering
        flag = QUIET.get(name(last))
        return name(last) in ANSWERS or (
            flag is not None and any(re.fullmatch(flag, w) for w in argv(last))
        )

    def apart(self, statements: list[Statement]) -> None:
        """These run in a subshell whose exit status is lost."""
        for command in commands(statements):
            if name(command) in self.fatal:
                self.found.add((command.line, f"subshell: {name(command)}"))

    def embedded(self, text: str, line: int) -> None:
        """Text that may be a script for "sh -e": there only "!" and && go unnoticed."""
        if "! " not in text and "&&" not in text:
            return
        try:
            script = parse(text, line)
        except Unparsed:
            return
        self.walk(script, True, True)

    def command(self, command: Command, seen: bool, errexit: bool) -> None:
        """seen: something looks at its status."""
        assigns = command.kind == "simple" and not argv(command)
        for inner in command.substitutions:
            self.walk(inner, True, errexit)
            if not (assigns and (seen or errexit)):
                self.apart(inner)
        for inner in command.conditions:
            self.walk(inner, True, errexit)
        loops = command.kind in ("for", "while", "until")
        for inner in command.bodies:
            self.walk(inner, command.kind == "function" or (seen and not loops), errexit)
            if command.kind == "(" and not (seen or errexit):
                self.apart(inner)
        for line, text in command.documents:
            self.embedded(text, line)
        for word in command.words:
            if re.fullmatch(r"(?s)'.*'", word):
                self.embedded(word[1:-1], command.line)
            elif re.fullmatch(r'(?s)".*"', word):
                self.embedded(re.sub(r'\\([$"])', r"\1", word[1:-1]), command.line)

    def statement(self, statement: Statement, seen: bool, errexit: bool) -> None:
        """The same for a statement."""
        last = statement.pipelines[-1]
        for pipeline in statement.pipelines:
            for command in pipeline.commands:
                ends = command is pipeline.commands[-1]
                looked = ends and (seen or pipeline is not last)
                self.command(command, looked, errexit)
                if len(pipeline.commands) > 1 and not (looked or (ends and errexit)):
                    self.apart([Statement([Pipeline("", False, [command])], "")])
        command = last.commands[-1]
        if seen or statement.background or not self.answers(last):
            return
        if last.negated or (
            command.kind == "simple" and (not errexit or last.before == "&&")
        ):
            self.found.add((command.line, f"dropped: {statement.text.splitlines()[0]}"))

    def walk(self, statements: list[Statement], seen: bool, errexit: bool) -> None:
        """seen: something looks at the status of the last one."""
        for i, statement in enumerate(statements):
            errexit |= bool(re.match(r"set -\w*e", statement.text))
            errexit &= not re.match(r"set \+\w*e", statement.text)
            following = "".join(s.text for s in statements[i + 1 : i + 2])
            if statement.background and all("$!" not in s.text for s in statements[i:]):
                self.apart([statement])
            looked = "$?" in following.split("\n")[0] or following.strip() in ENDS
            self.statement(statement, looked if following else seen, errexit)

    def check(self) -> list[tuple[int, str]]:
        """Everything that is wrong, by line."""
        self.walk(self.script, True, False)
        for line, text in enumerate(self.path.read_text().splitlines(), 1):
            if re.search(r"\bjq -e (?!-[ns])", text):
                self.found.add((line, "empty: jq -e"))
        every = list(commands(self.script))
        added = {argv(c)[1] for c in every if name(c) == "atf_add_test_case"}
        for command in every:
            if name(command) == "atf_test_case" and argv(command)[1] not in added:
                if "$" not in argv(command)[1] + "".join(added):
                    self.found.add((command.line, f"unused: {argv(command)[1]}"))
        if self.path.name.endswith("_test.sh") and str(self.path) not in OLD_FILES:
            rig = {function for c in every for function in find_sourced(self.path, c)}
            for command in every:
                if command.kind == "function" and command.words[0] in rig:
                    self.found.add((command.line, f"redefined: {command.words[0]}"))
        return sorted(self.found)


def main() -> None:
    """One line for each finding."""
    for file in sys.argv[1:]:
        try:
            for line, what in Script(Path(file)).check():
                print(f"{file}:{line}: {what.strip()}")
        except Unparsed as error:
            print(f"{file}:{error}")


main()
