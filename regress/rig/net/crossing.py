# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For crossing_test.sh: crossing.py CHECK HERE [THERE]; both are the same directory of a volume."""

from __future__ import annotations

import errno
import os
import random
import struct
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

ANY: int = 2**32 - 1
LOG: str = os.environ.get("NODE_LOG", os.devnull)
random.seed(os.environ.get("TEST_SEED", "1"))


def acl_of(user: int) -> bytes:
    entries = [(1, 7, ANY), (2, 4, user), (4, 0, ANY), (16, 4, ANY), (32, 0, ANY)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *e) for e in entries)


def read_acl(what: int | str, name: str) -> bytes | None:
    try:
        return os.getxattr(what, name)
    except OSError as e:
        assert e.errno == errno.ENODATA, e
        return None


def acl(here: str, there: str) -> None:
    """Lists that the other node sets and removes are seen at once, by descriptor and name."""
    os.mkdir(f"{here}/acl")
    fd = os.open(f"{here}/acl", os.O_RDONLY)
    for name in "system.posix_acl_access", "system.posix_acl_default":
        for what in fd, f"{here}/acl":
            for user in range(1000, 1012):
                value = acl_of(user) if user % 3 else None
                if value:
                    os.setxattr(f"{there}/acl", name, value)
                else:
                    os.removexattr(f"{there}/acl", name)
                assert read_acl(what, name) == value, (name, what, user)


def chown(here: str, there: str) -> None:
    """In either order, chown(2) here and chmod(2) there leave the new mode."""
    a = os.open(f"{here}/mode", os.O_RDWR | os.O_CREAT)
    b = os.open(f"{there}/mode", os.O_RDONLY)
    for i in range(60):
        os.fchmod(a, 0o4777)
        os.fstat(a)
        other = threading.Thread(target=os.fchmod, args=(b, 0o600))
        other.start()
        for _ in range(random.randrange(3000)):
            pass
        os.fchown(a, -1, i % 5)
        other.join()
        assert os.fstat(b).st_mode & 0o7777 == 0o600, i


def await_warning(offset: int) -> bool:
    """Does the mount log the limit under "Contended rename" in gfs(5), after this offset?"""
    for _ in range(300):
        with open(LOG, "rb") as log:
            log.seek(offset)
            if b"thread %d may get ESTALE" % threading.get_native_id() in log.read():
                return True
        time.sleep(0.1)
    return False


def move_or_list(root: str, rename: bool, may_be_stale: bool = False) -> None:
    old, new = (f"{root}/{p}/{i}" for i in [random.randrange(4)] for p in random.sample("ab", 2))
    logged = os.path.getsize(LOG)
    try:
        if rename:
            os.rename(old, new)
        else:
            os.listdir(old)
    except FileNotFoundError:
        pass
    except OSError as e:
        print(e)
        if e.errno != errno.ESTALE or not (may_be_stale or rename and await_warning(logged)):
            raise


def moves(*roots: str, may_be_stale: bool = False) -> None:
    """Directories that are moved to and fro are found, or not there."""
    def work(root: str, rename: bool) -> None:
        for _ in range(150 if rename else 300):
            move_or_list(root, rename, may_be_stale)

    with ThreadPoolExecutor(5 * len(roots)) as pool:
        for task in [pool.submit(work, root, i < 2) for root in roots for i in range(5)]:
            task.result()


def moves_outside(*roots: str) -> None:
    """Outside the PID namespace, gfs(5) allows ESTALE only if a mount has several callers."""
    def work(root: str) -> None:
        for i in range(300):
            move_or_list(root, i % 2 == 0)

    with ThreadPoolExecutor(len(roots)) as pool:
        list(pool.map(work, roots))
    moves(*roots, may_be_stale=True)
    for root in roots:
        assert sorted(os.listdir(f"{root}/a") + os.listdir(f"{root}/b")) == list("0123"), root


def held(here: str, there: str) -> None:
    """Directories that are open here, and were moved there, can be moved on and changed."""
    for path in "p/x", "q/y", "r":
        os.makedirs(f"{here}/{path}")
    x, y = (os.open(f"{here}/{path}", os.O_RDONLY) for path in ("p/x", "q/y"))
    os.rename(f"{there}/p/x", f"{there}/r/x")
    os.rename(f"{there}/q/y", f"{there}/p/y")
    os.rename(f"{here}/r/x", f"{here}/p/y")
    assert os.stat(f"{here}/p/y").st_ino == os.fstat(x).st_ino
    os.close(y)
    # The kernel has two inodes for the directory by now.
    for mode in 0o700, 0o750, 0o755:
        os.chmod(f"{here}/p/y", mode)
        assert [os.fstat(x).st_mode & 0o777 for _ in range(3)] == 3 * [mode]
    # Parent and child change places.
    os.mkdir("child", dir_fd=x)
    child = os.open("child", os.O_RDONLY, dir_fd=x)
    os.rename(f"{there}/p/y/child", f"{there}/child")
    os.rename(f"{there}/p/y", f"{there}/child/parent")
    assert os.stat("parent", dir_fd=child).st_ino == os.fstat(x).st_ino


def within(here: str, there: str) -> None:
    """A program renames its moved working directory by a relative path, or goes along."""
    for path in "s/1", "s/2", "s/3", "t":
        os.makedirs(f"{here}/{path}")
    os.chdir(f"{here}/s/1")
    os.rename(f"{there}/s/1", f"{there}/t/1")
    os.rename("../../t/1", "../1")
    os.chdir(f"{here}/s/2")
    os.rename(f"{there}/s/2", f"{there}/2")
    # A new thread has not yet been offered the new node (fuse_node.4).
    with ThreadPoolExecutor() as pool:
        pool.submit(os.rename, "../../2", "../2").result()
    os.chdir(f"{here}/s/3")
    os.rename(f"{there}/s/3", f"{there}/t/3")
    with ThreadPoolExecutor() as pool:
        pool.submit(lambda: [os.stat(path) for path in (".", f"{here}/t/3", f"{here}/t/3")]).result()
    assert os.path.samefile("..", f"{here}/t")


globals()[sys.argv[1]](*sys.argv[2:])
