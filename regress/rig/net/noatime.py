# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For noatime_test.sh: noatime.py make|read|check DIR.

Each way of reading gets two files: NAME.0 is read without O_NOATIME, and NAME.1 with it.
"check" prints the files whose access time is wrong.
"""

import fcntl
import mmap
import os
import sys
from typing import Callable

OLD = 1_000_000_000
SIZE = 256 << 10


def read_small(fd: int) -> None:
    os.read(fd, 100)


def read_large(fd: int) -> None:
    os.read(fd, SIZE)


def read_direct(fd: int) -> None:
    fcntl.fcntl(fd, fcntl.F_SETFL, fcntl.fcntl(fd, fcntl.F_GETFL) | os.O_DIRECT)
    os.readv(fd, [mmap.mmap(-1, SIZE)])


def read_mapped(fd: int) -> None:
    mmap.mmap(fd, SIZE, mmap.MAP_PRIVATE, mmap.PROT_READ).read()


def copy_file(fd: int) -> None:
    os.copy_file_range(fd, os.open("copied", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), SIZE)


def walk_tree(fd: int) -> None:
    """Visits the tree as tar does, so that the mount reads ahead."""
    flags = fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_NOATIME
    for name in os.listdir(fd):
        os.stat(name, dir_fd=fd)
        child = os.open(name, flags, dir_fd=fd)
        (walk_tree if name.startswith("d") else read_small)(child)
        os.close(child)


WAYS: dict[str, Callable[[int], None]] = {
    "small": read_small, "large": read_large, "direct": read_direct, "mapped": read_mapped,
    "copy": copy_file, "tree": walk_tree, "fcntl": read_small, "tree-fcntl": walk_tree,
}


def list_tree(top: str) -> list[str]:
    if not top.startswith("tree"):
        return [top]
    dirs = [f"{top}/d{i}" for i in range(20)]
    return [top] + dirs + [f"{d}/f{i}" for d in dirs for i in range(4)]


def make_files(top: str) -> None:
    for path in list_tree(top):
        if os.path.basename(path).startswith(("tree", "d")) and top.startswith("tree"):
            os.mkdir(path)
        else:
            with open(path, "wb") as f:
                f.write(b"x" * (SIZE if path == top else 10))
    for path in list_tree(top):
        os.utime(path, (OLD, OLD))


def read_files(way: str, top: str, flags: int) -> None:
    late = way.endswith("fcntl")
    fd = os.open(top, flags ^ os.O_NOATIME if late else flags)
    if late:
        fcntl.fcntl(fd, fcntl.F_SETFL, flags)
    WAYS[way](fd)


def main(step: str, directory: str) -> None:
    os.chdir(directory)
    for way in WAYS:
        for noatime in (1, 0):
            top = f"{way}.{noatime}"
            if step == "make":
                make_files(top)
            elif step == "read":
                read_files(way, top, os.O_NOATIME * noatime)
            else:
                for path in list_tree(top):
                    if (os.stat(path).st_atime == OLD) != bool(noatime):
                        print(path)


main(*sys.argv[1:])
