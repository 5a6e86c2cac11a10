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
import pathlib
import select
import subprocess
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
        os.close(os.open(f"/proc/self/fd/{fd}", os.O_RDONLY))
    except OSError as e:
        return e.errno == errno.ESTALE
    return False


def begin_retry() -> None:
    """After any ESTALE the mount takes the next open for a second attempt."""
    if not removed:
        os.close(os.open("gone", os.O_CREAT, 0o644, dir_fd=OTHER))
        removed.append(os.open("gone", os.O_PATH))
        os.unlink("gone", dir_fd=OTHER)
    while not is_stale(removed[0]):
        time.sleep(0.01)


def remove() -> None:
    with contextlib.suppress(FileNotFoundError):
        os.rename("x", NAME)
        os.unlink(NAME)


def create() -> None:
    os.close(os.open("x", os.O_CREAT | os.O_WRONLY))
    remove()


def start(run: Callable[[], object]) -> int:
    """Forks, and returns when the child waits.  Its status is the errno of run()."""
    pid = os.fork()
    if pid == 0:
        try:
            run()
        except OSError as e:
            os._exit(e.errno or 1)
        os._exit(0)
    for _ in range(5):
        time.sleep(0.01)
        while "State:\tR" in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii"):
            time.sleep(0.01)
    return pid


def lose_race(user: int, flags: int) -> tuple[int, bytes]:
    """Root's file gets the name between the LOOKUP and the CREATE of a second attempt.

    A freeze holds both calls, and the round is repeated until the link is first.
    Returns the errno of the open, and the contents of that file.
    """
    def retry() -> None:
        os.setresuid(user, user, user)
        begin_retry()
        os.open("x", os.O_CREAT | flags)

    gfs = os.environ["O"] + "/sbin/gfs"
    begin_retry()
    for mount in itertools.cycle(("..", f"/dev/fd/{OTHER}/..")):  # one of them thaws first
        pathlib.Path("secret").write_bytes(b"kept")
        os.chmod("secret", 0o644)
        subprocess.run([gfs, "freeze", "-t", "10m", mount], check=True, pass_fds=[OTHER])
        pids = start(retry), start(lambda: os.link("secret", "x", src_dir_fd=OTHER, dst_dir_fd=OTHER))
        subprocess.run([gfs, "thaw", mount], check=True, pass_fds=[OTHER])
        opened, linked = (os.WEXITSTATUS(os.waitpid(pid, 0)[1]) for pid in pids)
        os.unlink("x")
        if linked == 0:
            break
    return opened, pathlib.Path("secret").read_bytes()


def existing() -> None:
    assert lose_race(0, os.O_WRONLY) == (0, b"kept")
    assert lose_race(0, os.O_WRONLY | os.O_TRUNC) == (0, b"")
    assert lose_race(0, os.O_WRONLY | os.O_EXCL) == (errno.EEXIST, b"kept")
    assert lose_race(NOBODY, os.O_RDONLY) == (0, b"kept")
    assert lose_race(NOBODY, os.O_RDWR) == (errno.EACCES, b"kept")
    assert lose_race(NOBODY, os.O_RDONLY | os.O_TRUNC) == (errno.EACCES, b"kept")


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
    roles: list[Callable[[], None]] = [create, existing, overtaken]
    role = next(r for r in roles if r.__name__ == sys.argv[1])
    role()
    print("begun", flush=True)
    for _ in range(1, int(sys.argv[3])) if sys.argv[3] != "0" else itertools.takewhile(
            lambda _: not os.path.exists("../stop"), itertools.count()):
        role()
        time.sleep(0.003)  # lets the other nodes take the directory's lock


main()
