# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For racing_opens_test.sh: racing_opens.py ROLE NAME ROUNDS, in a directory of the volume.

Each role works on the name "x".  With 0 ROUNDS it runs until the file ../stop exists.
Descriptor 5 is the same directory on another node.
"""

import contextlib
import ctypes
import errno
import itertools
import os
import select
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

NAME: str = sys.argv[2]
NOBODY: int = 65534
OTHER: int = 5
FAN_CLASS_CONTENT, FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD = 4, 1, 0x10000, -100
libc: ctypes.CDLL = ctypes.CDLL(None)
removed: list[int] = []


def is_stale(fd: int) -> bool:
    try:
        os.stat(fd)
    except OSError as e:
        return e.errno == errno.ESTALE
    return False


def begin_retry() -> None:
    """After any ESTALE the mount takes the next open for a second attempt."""
    if not removed:
        os.mkdir("gone")
        removed.append(os.open("gone", os.O_PATH))
        os.rmdir("gone", dir_fd=OTHER)
    while not is_stale(removed[0]):
        time.sleep(0.01)


def remove() -> None:
    with contextlib.suppress(FileNotFoundError):
        os.rename("x", NAME)
        os.unlink(NAME)


def create() -> None:
    os.close(os.open("x", os.O_CREAT | os.O_WRONLY))
    remove()


def flicker() -> None:
    with open(NAME, "wb") as f:
        f.write(b"whole")
    os.rename(NAME, "x")
    remove()


def truncate() -> None:
    begin_retry()
    fd = os.open("x", os.O_CREAT | os.O_RDWR | os.O_TRUNC)
    assert os.lseek(fd, 0, os.SEEK_END) == 0 and os.pread(fd, 1, 0) == b""
    os.close(fd)
    remove()


def expose() -> None:
    """Root's file gets the name for a moment."""
    with contextlib.suppress(FileExistsError):
        os.link("secret", "x")
    remove()


def intrude() -> None:
    os.setresuid(NOBODY, NOBODY, NOBODY)
    for flags in (os.O_RDWR, os.O_RDONLY | os.O_TRUNC):
        begin_retry()
        with contextlib.suppress(PermissionError):
            fd = os.open("x", os.O_CREAT | flags)
            assert os.fstat(fd).st_uid == NOBODY
            os.close(fd)
        remove()


def hold_opens(name: str) -> int:
    """Until the result is closed, an open of the file pauses between its LOOKUP and OPEN."""
    group: int = libc.fanotify_init(FAN_CLASS_CONTENT, os.O_RDONLY)
    if group == -1 or libc.fanotify_mark(group, FAN_MARK_ADD, ctypes.c_uint64(FAN_OPEN_PERM),
                                         AT_FDCWD, name.encode()) == -1:
        sys.exit(77)
    return group


def overtaken() -> None:
    """The other node replaces the file between LOOKUP and OPEN, in both attempts of the kernel."""
    for name in "xyz":
        os.close(os.open(name, os.O_CREAT | os.O_WRONLY, dir_fd=OTHER))
    groups = [hold_opens(name) for name in "xy"]
    with ThreadPoolExecutor(1) as pool:
        opened = pool.submit(os.open, "x", os.O_CREAT | os.O_WRONLY)
        for group, successor in zip(groups, "yz"):
            select.select([group], [], [])
            os.rename(successor, "x", src_dir_fd=OTHER, dst_dir_fd=OTHER)
            os.close(group)
        os.close(opened.result())


def main() -> None:
    roles: list[Callable[[], None]] = [create, flicker, truncate, expose, intrude, overtaken]
    role = next(r for r in roles if r.__name__ == sys.argv[1])
    role()
    print("begun", flush=True)
    for _ in range(1, int(sys.argv[3])) if sys.argv[3] != "0" else itertools.takewhile(
            lambda _: not os.path.exists("../stop"), itertools.count()):
        role()
        time.sleep(0.003)  # lets the other nodes take the directory's lock


main()
