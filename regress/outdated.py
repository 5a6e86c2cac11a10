#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""outdated.py OLD: prints the files that have changed since the commit OLD, and
the files in regress/ that use them.  release.sh forgets the passes of those.

Run it at the top of a checkout.  The rules prefer to print too much:

- A file uses each file that it names outside its comment lines, and so on.
  A test that names man/* uses all manuals.
- A changed helper counts as a change of its whole folder, because helpers are
  linked together, or found by a pattern.  Data belongs to the code above it.
- The planted bugs use all code in C.
- All files use regress.mk and the Kyuafile beside it.
"""

import os
import re
import subprocess
import sys
from collections import Counter

CODE = (".c", ".h", ".sh", ".py")


def list_paths(*arguments: str) -> list[str]:
    output = subprocess.check_output(["git", *arguments], text=True)
    return output.split("\0")[:-1]


def is_test(path: str) -> bool:
    return path.endswith(("_test.c", "_test.sh"))


def is_helper(path: str) -> bool:
    """A recipe is a script of its own, and the other files there are named."""
    folder = os.path.dirname(path)
    if folder == "regress/recipes":
        return path.endswith(".mk")
    return folder.startswith("regress/") and not is_test(path)


def list_folder(path: str, files: list[str]) -> list[str]:
    folder = os.path.dirname(path)
    found = [file for file in files if os.path.dirname(file) == folder]
    if any(file.endswith(CODE) for file in found):
        return found
    return files if folder == "regress" else list_folder(folder, files)


def read_words(path: str) -> set[str]:
    """Returns each word, alone and after the folder in which it may lie."""
    comment = r"\s*(/\*|\* |\*$)" if path.endswith((".c", ".h")) else r"\s*#"
    with open(path, errors="replace") as file:
        text = "".join(line for line in file if not re.match(comment, line))
    own = os.path.basename(os.path.dirname(path))
    words = {"man/*"} if is_test(path) and "man/*" in text else set()
    for token in set(re.findall(r"[\w./-]+", text)):
        parts = token.rstrip(".").lstrip("-").split("/")
        words.update(parts, map("/".join, zip(parts, parts[1:])))
        if len(parts) > 1 or "." in parts[0]:
            words.add(f"{own}/{parts[-1]}")
    return words


def list_names(path: str, counts: Counter[str]) -> set[str]:
    """A name needs its folder, unless it has a suffix and is unique."""
    folder, name = ("/" + path).split("/")[-2:]
    stem, suffix = os.path.splitext(name)
    names = {name if suffix and counts[name] <= 1 else f"{folder}/{name}"}
    if suffix == ".c" or is_test(path):
        names |= {f"{folder}/{stem}", f"{folder}/{stem}.so"}
    if folder == "man":
        names.add("man/*")
    return names


def main() -> None:
    files = list_paths("ls-files", "-z", "regress")
    changed = list_paths("diff", "-z", "--no-renames", "--name-only", sys.argv[1], "HEAD")
    found = set(changed)
    for path in changed:
        if path in ("regress/regress.mk", "regress/Kyuafile"):
            found.update(files)
        if is_helper(path):
            found.update(list_folder(path, files))
        if path.endswith((".c", ".h")):
            found.update(file for file in files if file.startswith("regress/mutants/"))
    # The lists at the top, and the makefiles, name files without using them.
    users = {
        file: read_words(file)
        for file in files
        if file.count("/") > 1 and not file.endswith(".mk") and os.path.isfile(file)
    }
    counts = Counter(map(os.path.basename, files))
    new = found
    while new:
        names = {name for path in new for name in list_names(path, counts)}
        new = {file for file, words in users.items() if words & names} - found
        found |= new
    print("\n".join(sorted(found)))


main()
