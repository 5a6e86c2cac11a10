# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Parses POSIX shell as far as unchecked.py needs: commands, and how they are joined."""

import re
from dataclasses import dataclass, field
from functools import cache

OPERATOR = r"&&|\|\||;;|[;&|()\n]"
REDIRECTION = r"\d*(<<-?|>>|[<>]&|<>|>\||[<>])"
CLOSERS = {"then", "else", "elif", "fi", "do", "done", "esac", "}"}

compiled = cache(re.compile)  # faster than the cache of re


class Unparsed(Exception):
    """The text is not a script."""


@dataclass
class Command:
    """A simple command, or a compound one."""

    line: int
    kind: str = "simple"  # or: function if while until for case { (
    words: list[str] = field(default_factory=list)  # as written, with quotes
    conditions: list[list["Statement"]] = field(default_factory=list)
    bodies: list[list["Statement"]] = field(default_factory=list)
    substitutions: list[list["Statement"]] = field(default_factory=list)
    redirections: list[str] = field(default_factory=list)
    documents: list[tuple[int, str]] = field(default_factory=list)  # line, text


@dataclass
class Pipeline:
    """Commands joined by |; "before" is the && or || in front of it."""

    before: str
    negated: bool
    commands: list[Command]


@dataclass
class Statement:
    """Pipelines joined by && and ||."""

    pipelines: list[Pipeline]
    text: str
    background: bool = False


class Parser:
    """One pass over one text, whose first line has the number "line"."""

    def __init__(self, text: str, line: int = 1) -> None:
        self.text, self.at, self.first = text, 0, line
        self.pending: list[tuple[Command, str]] = []
        self.peeked, self.peeked_at = "", -1

    def line(self) -> int:
        """Where the parser is."""
        return self.first + self.text.count("\n", 0, self.at)

    def match(self, pattern: str) -> str:
        """The text that the pattern matches here, or ""."""
        found = compiled(pattern).match(self.text, self.at)
        return found.group() if found else ""

    def peek(self) -> str:
        """The next operator, or the plain beginning of the next word."""
        if self.at != self.peeked_at:
            self.at += len(self.match(r"([ \t]|\\\n)*(#.*)?"))
            self.peeked_at = self.at
            self.peeked = self.match(OPERATOR + r"|[^\s;&|()]+")
        return self.peeked

    def take(self, token: str) -> bool:
        """Steps over the token if it comes next; behind a line come its documents."""
        if self.peek() != token:
            return False
        self.at += len(token)
        while token == "\n" and self.pending:
            command, end = self.pending.pop(0)
            body = self.match(rf"(?s)(.*?\n)??\t*{re.escape(end)}(\n|\Z)")
            if not body:
                raise Unparsed(f"{self.line()}: no {end}")
            command.documents.append((self.line(), body[: body.rindex(end)]))
            self.at += len(body)
        return True

    def need(self, token: str) -> None:
        """The same, and it must come."""
        if not self.take(token):
            raise Unparsed(f"{self.line()}: no {token!r}")

    def skip_lines(self) -> None:
        """Steps over empty lines and comments."""
        while self.take("\n"):
            pass

    def piece(self, command: Command, quoted: bool) -> None:
        """Steps over plain characters, one quotation or one expansion of a word."""
        if self.at >= len(self.text):
            raise Unparsed(f"{command.line}: a word has no end")
        plain = r"(?s)[\w/.=-]+|\\.|`[^`]*`"
        if whole := self.match(plain if quoted else plain + "|'[^']*'"):
            self.at += len(whole)
        elif self.match(r"\$\(\("):
            self.at += 1
            start = self.at
            while self.at == start or not balanced(self.text[start : self.at]):
                self.piece(command, True)
        elif self.match(r"\$\("):
            self.at += 2
            command.substitutions.append(self.statements())
            self.need(")")
        elif opener := self.match(r'"|\$\{'):
            self.at += len(opener)
            while not self.match('"' if opener == '"' else "}"):
                self.piece(command, quoted or opener == '"')
            self.at += 1
        else:
            self.at += 1

    def word(self, command: Command) -> str:
        """The next word, as it is written."""
        self.peek()
        start = self.at
        while self.match(r"[^\s;&|()<>]"):
            self.piece(command, False)
        if self.at == start:
            raise Unparsed(f"{self.line()}: no word")
        return self.text[start : self.at]

    def redirection(self, command: Command) -> bool:
        """Steps over one, if it comes next."""
        self.peek()
        operator = self.match(REDIRECTION)
        if operator:
            self.at += len(operator)
            target = self.word(command)
            command.redirections.append(operator + target)
            if "<<" in operator:
                self.pending.append((command, re.sub(r"['\"\\]", "", target)))
        return bool(operator)

    def words(self, command: Command) -> None:
        """Up to the next operator."""
        while self.peek() and not self.match(OPERATOR):
            if not self.redirection(command):
                command.words.append(self.word(command))

    def branches(self, command: Command) -> None:
        """The rest of an if."""
        while not command.conditions or self.take("elif"):
            command.conditions.append(self.statements())
            self.need("then")
            command.bodies.append(self.statements())
        if self.take("else"):
            command.bodies.append(self.statements())
        self.need("fi")

    def cases(self, command: Command) -> None:
        """The rest of a case."""
        command.words.append(self.word(command))
        self.need("in")
        self.skip_lines()
        while not self.take("esac"):
            self.take("(")
            while self.word(command) and self.take("|"):
                pass
            self.need(")")
            command.bodies.append(self.statements())
            self.take(";;")
            self.skip_lines()

    def loop(self, command: Command) -> None:
        """The rest of a for, while or until."""
        if command.kind == "for":
            self.words(command)
            self.take(";")
            self.skip_lines()
        else:
            command.conditions.append(self.statements())
        self.need("do")
        command.bodies.append(self.statements())
        self.need("done")

    def command(self) -> Command:
        """The next command."""
        kind = self.peek()
        command = Command(self.line())
        if head := self.match(r"[A-Za-z_]\w*[ \t]*\(\)\s*"):
            self.at += len(head)
            command.kind, command.words = "function", [kind]
            command.bodies.append([self.statement()])
            return command
        if kind not in ("if", "case", "for", "while", "until", "{", "("):
            self.words(command)
            if not command.words and not command.redirections:
                raise Unparsed(f"{self.line()}: no command")
            return command
        self.take(kind)
        command.kind = kind
        if kind == "if":
            self.branches(command)
        elif kind == "case":
            self.cases(command)
        elif kind in "{(":
            command.bodies.append(self.statements())
            self.need("}" if kind == "{" else ")")
        else:
            self.loop(command)
        while self.redirection(command):
            pass
        return command

    def statement(self) -> Statement:
        """The next statement, without its end."""
        start, before, pipelines = self.at, "", []
        while True:
            pipeline = Pipeline(before, self.take("!"), [self.command()])
            while self.take("|"):
                self.skip_lines()
                pipeline.commands.append(self.command())
            pipelines.append(pipeline)
            before = self.peek()
            if before not in ("&&", "||"):
                return Statement(pipelines, self.text[start : self.at])
            self.take(before)
            self.skip_lines()

    def statements(self) -> list[Statement]:
        """Up to the end of the text, or of the compound command."""
        found: list[Statement] = []
        self.skip_lines()
        while self.peek() not in CLOSERS | {"", ")", ";;"}:
            found.append(self.statement())
            found[-1].background = self.take("&")
            self.take(";")
            self.skip_lines()
        return found


def balanced(text: str) -> bool:
    """As many parentheses are closed as opened."""
    return text.count("(") == text.count(")")


def parse(text: str, line: int = 1) -> list[Statement]:
    """A whole script."""
    parser = Parser(text, line)
    found = parser.statements()
    if parser.peek():
        raise Unparsed(f"{parser.line()}: unexpected {parser.peek()!r}")
    return found
