# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Checks that our parser accepts every command that an earlier one accepts.

old_forms.py LIBRARY PARSER
    LIBRARY is the release's grammar.c, with its commands.c if it has one, as a shared
    object.  PARSER is rig/net/parse_command.  Walks through the release's tables,
    with every prefix of each word and with several values.  Prints each command
    that we refuse, or whose abbreviation has another meaning here.
"""

import ctypes
import subprocess
import sys
from collections.abc import Iterator

VALUES = ["7", "x", "@x", "0", "1", "255", "1000000", "2147483647", "+3", "5m", "-x"]
DEPTH = 7
# Each command behind `watch` and `@NODE` would only take time.
INNER = ("status", "events", "watch", "@x")

Words = tuple[str, ...]


class Token(ctypes.Structure):
    """The struct token of all releases up to 0.2.0."""

    _fields_ = [
        ("type", ctypes.c_int),
        ("word", ctypes.c_char_p),
        ("help", ctypes.c_char_p),
        ("next", ctypes.c_void_p),
        ("verb", ctypes.c_int),
        ("what", ctypes.c_char_p),
    ]


class Grammar:
    """The parser of a release."""

    def __init__(self, library: str) -> None:
        self.code = ctypes.CDLL(library)
        self.code.grammar_parse.restype = ctypes.c_bool
        self.code.grammar_next.restype = ctypes.c_void_p

    def parse(self, words: Words, prefixes: bool) -> bytes:
        """Returns the bytes of the struct command, or none."""
        command = ctypes.create_string_buffer(1024)
        why, size = ctypes.create_string_buffer(512), ctypes.c_size_t(512)
        argv = make_argv(words)
        valid = self.code.grammar_parse(argv, len(words), prefixes, command, why, size)
        return command.raw if valid else b""

    def find_table(self, words: Words) -> int:
        """Returns the address of the tokens that may follow, or 0."""
        return self.code.grammar_next(make_argv(words), len(words)) or 0

    def list_words(self, words: Words) -> Iterator[str]:
        """Yields the words that may follow, and one valid value."""
        table = ctypes.cast(self.find_table(words), ctypes.POINTER(Token))
        for token in (table[i] for i in range(256)):
            if token.word is None and token.verb == 0:
                break
            if token.word == b"COMMAND" and token.next is None:
                yield from INNER
            elif token.word is not None and token.word.islower():
                yield token.word.decode()
        yield from [v for v in VALUES if self.find_table((*words, v))][:1]

    def walk(self, words: Words) -> Iterator[Words]:
        """Yields the commands that begin with these words."""
        if self.parse(words, False):
            yield words
        for word in set(self.list_words(words)) if len(words) < DEPTH else ():
            if words.count(word) < 2 and self.find_table((*words, word)):
                yield from self.walk((*words, word))


class RowToken(ctypes.Structure):
    """The struct token of 0.3.0."""

    _fields_ = [
        ("type", ctypes.c_int),
        ("word", ctypes.c_char * 24),
        ("optional", ctypes.c_bool),
        ("repeats", ctypes.c_bool),
        ("form", ctypes.c_void_p),
        ("rest", ctypes.c_char_p),
    ]


class Choices(ctypes.Structure):
    """The struct choices of 0.3.0."""

    _fields_ = [
        ("is_start", ctypes.c_bool),
        ("n", ctypes.c_uint),
        ("t", RowToken * 256),
    ]


class Command(ctypes.Structure):
    """The struct command of 0.3.0, up to its pointer into the arguments."""

    _fields_ = [
        ("form_and_what", ctypes.c_void_p * 2),
        ("arg_and_node", ctypes.c_char * (512 + 64)),
        ("number", ctypes.c_uint),
        ("flags", ctypes.c_bool * 3),
        ("words", ctypes.c_void_p),
    ]


class RowGrammar(Grammar):
    """The parser of a release that has a row for each command."""

    def parse(self, words: Words, prefixes: bool) -> bytes:
        """Omits the pointer, which differs between equal commands."""
        raw, pointer = super().parse(words, prefixes), Command.words
        return raw[: pointer.offset] + raw[pointer.offset + pointer.size :]

    def list_tokens(self, words: Words) -> list[RowToken]:
        """Returns the tokens that may follow."""
        choices = Choices()
        self.code.grammar_next(make_argv(words), len(words), ctypes.byref(choices))
        return choices.t[: choices.n]

    def find_table(self, words: Words) -> int:
        """Returns the number of tokens that may follow."""
        return len(self.list_tokens(words))

    def list_words(self, words: Words) -> Iterator[str]:
        """Yields the words that may follow, and one valid value."""
        for token in self.list_tokens(words):
            if token.word == b"COMMAND":
                yield from INNER
            elif token.word.islower():
                yield token.word.decode()
        yield from [v for v in VALUES if self.find_table((*words, v))][:1]


def make_argv(words: Words) -> ctypes.Array:
    """Returns the words as an array for C."""
    return (ctypes.c_char_p * len(words))(*(word.encode() for word in words))


def list_variants(words: Words) -> Iterator[Words]:
    """Yields the command with one word abbreviated, or replaced by a value."""
    for i, word in enumerate(words):
        for other in [word[:n] for n in range(1, len(word) + 1)] + VALUES:
            yield (*words[:i], other, *words[i + 1 :])


def ask_parser(argv: list[str], commands: list[Words]) -> dict[Words, str]:
    """Returns our parser's answer to each command."""
    text = "".join(" ".join(words) + "\n" for words in commands)
    done = subprocess.run(argv, input=text, capture_output=True, text=True, check=True)
    answers = done.stdout.splitlines()
    assert len(answers) == len(commands)
    return dict(zip(commands, answers))


def main() -> int:
    """Compares the two parsers, without and with abbreviations."""
    has_rows = hasattr(ctypes.CDLL(sys.argv[1]), "nforms")
    old = (RowGrammar if has_rows else Grammar)(sys.argv[1])
    commands = sorted(old.walk(()))
    assert len(commands) > 50, commands
    pairs = [(c, v) for c in commands for v in list_variants(c)]
    faults = set()
    for prefixes in False, True:
        meaning = {v: old.parse(v, prefixes) for _, v in pairs}
        valid = [v for v in meaning if meaning[v]]
        ours = ask_parser([sys.argv[2]] + ["-p"] * prefixes, valid)
        for command, variant in pairs:
            same = meaning[variant] == meaning[command]
            if meaning[variant] and (
                ours[variant].startswith("refused")
                or (same and ours[variant] != ours[command])
            ):
                faults.add(f"{' '.join(variant)}: {ours[variant]}\n")
    print("".join(sorted(faults)), end="")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
