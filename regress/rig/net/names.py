# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For names_test.sh: names.py [CHECK...] runs all checks but those.

Descriptor 4 is the volume on a node whose mount has stall.c preloaded, and
descriptor 5 is the volume on another node.  HIDDEN is set if the first mount
cannot see this process.
"""

from __future__ import annotations

import ctypes
import errno
import itertools
import os
import signal
import sys
import threading
import time
import traceback
from typing import Callable, Iterator

Action = Callable[[], object]
HERE, THERE = 4, 5
LOOKUP, MKDIR, UNLINK, RMDIR, RENAME, LINK, CREATE, RENAME2 = 1, 9, 10, 11, 12, 13, 35, 45
NOREPLACE, EXCHANGE = 1, 2
AT_EMPTY_PATH, AT_STATX_DONT_SYNC, STATX_NLINK = 0x1000, 0x4000, 4
KEEP_SECONDS: int = 2
NOBODY: int = 65534
HIDDEN: bool = "HIDDEN" in os.environ
libc: ctypes.CDLL = ctypes.CDLL(None, use_errno=True)
serial: Iterator[int] = itertools.count()


def check_result(result: int) -> None:
    if result == -1:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def command(words: str = "") -> list[int]:
    return [int(n) for n in os.getxattr(HERE, f"trusted.stall{words}").split()]


class Name:
    """A name on one node, relative to its open directory."""

    def __init__(self, parent: int, text: str) -> None:
        self.parent, self.text = parent, text

    def beside(self, text: str) -> Name:
        return Name(self.parent, text)

    def open(self, flags: int = os.O_RDONLY) -> int:
        return os.open(self.text, flags, 0o644, dir_fd=self.parent)

    def look(self) -> None:
        """Sends no request but the LOOKUP."""
        os.close(self.open(os.O_PATH))

    def inode(self) -> int:
        return os.stat(self.text, dir_fd=self.parent).st_ino

    def make(self, is_dir: bool = False) -> int:
        if is_dir:
            os.mkdir(self.text, dir_fd=self.parent)
        else:
            os.close(self.open(os.O_CREAT | os.O_EXCL))
        return self.inode()

    def remove(self, is_dir: bool = False) -> None:
        (os.rmdir if is_dir else os.unlink)(self.text, dir_fd=self.parent)

    def rename(self, to: Name, flags: int = 0) -> None:
        check_result(libc.renameat2(self.parent, self.text.encode(), to.parent, to.text.encode(), flags))

    def link(self, to: Name) -> None:
        os.link(self.text, to.text, src_dir_fd=self.parent, dst_dir_fd=to.parent)

    def replace(self, is_dir: bool) -> None:
        """Moves the inode to "old", and puts a new one in its place."""
        self.rename(self.beside("old"))
        self.make(is_dir)


def new_names(apart: bool = False, mode: int = 0o755) -> tuple[Name, Name, Name, Name]:
    """The names a and b here, and the same two there; apart: in two new directories."""
    dirs = [f"d{next(serial)}" for _ in range(1 + apart)]
    for d in dirs:
        os.mkdir(d, mode, dir_fd=THERE)
    a, b, far_a, far_b = (Name(os.open(d, os.O_RDONLY, dir_fd=node), text) for node in (HERE, THERE)
                          for d, text in ((dirs[0], "a"), (dirs[-1], "b")))
    return a, b, far_a, far_b


class Call(threading.Thread):
    """Runs in a new task.  The result is the name of its errno, or "ok"."""

    def __init__(self, *actions: Action) -> None:
        super().__init__(daemon=True)
        self.actions, self.outcome = actions, "ok"
        self.start()

    def run(self) -> None:
        try:
            for action in self.actions:
                action()
        except OSError as e:
            self.outcome = errno.errorcode[e.errno or 0]

    def await_stall(self) -> None:
        while not command()[0]:
            assert self.is_alive(), f"the call has ended without that request: {self.outcome}"
            time.sleep(0.001)

    def result(self) -> str:
        self.join()
        return self.outcome


def race(call: Action, opcode: int, name: Name, *changes: Action) -> str:
    """The changes happen just before the mount gets that request of the call."""
    command(f" {opcode} {name.text}")
    running = Call(call)
    running.await_stall()
    try:
        for change in changes:
            change()
    finally:
        command(" go")
    return running.result()


def expect(wanted: object, got: object, *case: object) -> None:
    assert got == wanted, f"{got} instead of {wanted}, in case {case}"


def cases(count: int) -> Iterator[tuple[bool, ...]]:
    return itertools.product((False, True), repeat=count)


def cache(*names: Name) -> None:
    """Returns when the kernel has cached the entries."""
    while True:
        before = command()[1]
        for name in names:
            name.look()
        if command()[1] == before:
            return
        time.sleep(0.005)


def claim() -> None:
    """Both nodes rename a to b, and the second fails."""
    for apart, is_dir, target in cases(3):
        a, b, far_a, far_b = new_names(apart)
        far_a.make(is_dir)
        if target:
            b.make(is_dir)  # so the kernel revalidates an entry, and repeats the LOOKUP
        expect("ENOENT", race(lambda: a.rename(b), LOOKUP, b, lambda: far_a.rename(far_b)),
               apart, is_dir, target)


def exchange() -> None:
    """Two exchanges undo each other."""
    for apart, is_dir in cases(2):
        a, b, far_a, far_b = new_names(apart)
        inodes = a.make(is_dir), b.make(is_dir)
        expect("ok", race(lambda: a.rename(b, EXCHANGE), LOOKUP, b, lambda: far_a.rename(far_b, EXCHANGE)),
               apart, is_dir)
        expect(inodes, (far_a.inode(), far_b.inode()), apart, is_dir)


def hard_links() -> None:
    """The rename does nothing, although the other node takes all four glocks."""
    for apart, in cases(1):
        a, b, far_a, far_b = new_names(apart)
        inode = a.make()
        a.link(b)
        expect("ok", race(lambda: a.rename(b), LOOKUP, b, lambda: far_a.link(far_a.beside("c")),
                          lambda: far_b.beside("d").make()), apart)
        expect((inode, inode), (far_a.inode(), far_b.inode()), apart)


def errors() -> None:
    """The names never exist together, so EEXIST, EISDIR and ENOTDIR are wrong."""
    for apart, in cases(1):
        a, b, far_a, far_b = new_names(apart)
        far_a.make()
        expect("ENOENT", race(lambda: a.rename(b, NOREPLACE), LOOKUP, b, lambda: far_a.rename(far_b)), apart)
        for flags, a_dir, b_dir in () if HIDDEN else ((NOREPLACE, False, False), (0, False, True), (0, True, False)):
            a, b, far_a, far_b = new_names(apart)
            race(b.look, LOOKUP, b, far_b.beside("c").make)  # from now on a GETATTR precedes other calls
            far_a.make(a_dir)
            expect("ENOENT", race(lambda: a.rename(b, flags), LOOKUP, b, lambda: far_a.remove(a_dir),
                                  lambda: far_b.make(b_dir)), apart, flags, a_dir, b_dir)


def new_name() -> None:
    """Other calls on the new name send the same requests as a rename, and must work."""
    for target, kind in itertools.product((False, True), range(4)):
        a, b, far_a, far_b = new_names()
        far_a.make()
        if target:
            b.make()
        for _ in range(3):  # with cached attributes, no GETATTR separates the calls
            os.fstat(a.parent)
        call: Action = (b.inode, b.open, b.remove, lambda: b.rename(b.beside("c")))[kind]
        expect("ok", race(lambda: (a.look(), call()), LOOKUP, b, lambda: far_a.rename(far_b)), target, kind)


def taken() -> None:
    """link(2) and mkdir(2) do not retry after a LOOKUP, so it must not be refused."""
    for apart, in cases(1):
        a, b, far_a, far_b = new_names(apart)
        far_a.make()
        for _ in range(3):
            os.fstat(b.parent)
        expect("EEXIST", race(lambda: a.link(b), LOOKUP, b, lambda: far_a.link(far_b),
                              far_a.beside("c").make), apart)
    if HIDDEN or not os.path.exists("/proc/self/syscall"):  # as in User-mode Linux
        return
    for state, kind in itertools.product(("quiet", "cached", "contended"), range(4)):
        a, b, far_a, far_b = new_names()
        far_a.make()
        if state == "contended":
            race(b.look, LOOKUP, b, far_b.beside("c").make)
        elif state == "cached":
            cache(a)
        for _ in range(3):
            os.fstat(b.parent)
        call: Action = (lambda: a.link(b), lambda: b.make(True), lambda: os.symlink("x", "b", dir_fd=b.parent),
                        lambda: os.mkfifo("b", dir_fd=b.parent))[kind]
        expect("EEXIST", race(lambda: (a.look(), call()), LOOKUP, b, lambda: far_a.rename(far_b)), state, kind)


def unraced() -> None:
    """A change between two calls causes no retry."""
    for apart, is_dir in cases(2):
        a, b, far_a, far_b = new_names(apart)
        far_a.make(is_dir)
        before = command()[2]
        expect("ok", Call(a.look, lambda: far_a.rename(far_b), b.inode, lambda: b.rename(a),
                          lambda: a.remove(is_dir)).result(), apart, is_dir)
        if not HIDDEN:
            expect(before, command()[2], apart, is_dir)


def submount() -> None:
    """The LOOKUP of a directory that has kept its name is not refused: that would unmount its submounts."""
    a, b, far_a, far_b = new_names()
    far_a.make()
    b.make(True)
    for _ in range(3):
        os.fstat(a.parent)
    before = command()[2]
    expect("ok", race(lambda: (a.look(), b.look()), LOOKUP, b, far_a.remove,
                      lambda: Name(far_b.open(), "file").make()))
    expect(before, command()[2])


def fill(name: Name) -> int:
    """Creates a directory with a file in it, and opens the directory."""
    name.make(True)
    fd = name.open()
    Name(fd, "file").make()
    return fd


def expect_alive(fd: int, *case: object) -> None:
    expect(["file"], os.listdir(fd), *case)
    Name(fd, "new").make()


def replaced() -> None:
    """The directory that the kernel takes for the target lives on under another name."""
    for apart, successor in cases(2):
        a, b, _, far_b = new_names(apart)
        inode, fd = a.make(True), fill(b)
        expect("ok", race(lambda: a.rename(b), RENAME, b, lambda: far_b.replace(True) if successor
                          else far_b.rename(far_b.beside("old"))), apart, successor)
        expect(inode, far_b.inode(), apart, successor)
        expect_alive(fd, apart, successor)


def removed() -> None:
    """Likewise for rmdir(2)."""
    _, b, _, far_b = new_names()
    fd = fill(b)
    expect("ok", race(lambda: b.remove(True), RMDIR, b, lambda: far_b.replace(True)))
    expect("ENOENT", Call(far_b.inode).result())
    expect_alive(fd)


def revalidated() -> None:
    """Another task looks the name up before the RMDIR arrives."""
    _, b, _, far_b = new_names()
    fd = fill(b)
    others: list[Call] = []

    def look_too() -> None:
        before = command()[1]
        others.append(Call(b.look))
        while command()[1] == before:
            time.sleep(0.001)

    expect("ok", race(lambda: b.remove(True), RMDIR, b, lambda: far_b.replace(True), look_too))
    assert others[0].result() in ("ok", "ENOENT")
    expect_alive(fd)


def unlinked() -> None:
    """The kernel refuses link(2) for a file whose last link it has seen removed."""
    a, b, _, far_b = new_names()
    b.make()
    fd = b.open()
    expect("ok", race(b.remove, UNLINK, b, lambda: far_b.replace(False)))
    if not HIDDEN:
        statx = (ctypes.c_uint32 * 64)()
        check_result(libc.statx(fd, b"", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK, statx))
        expect(1, statx[4], "the cached link count")
        check_result(libc.linkat(fd, b"", a.parent, b"a", AT_EMPTY_PATH))
    expect("ENOENT", Call(far_b.inode).result())


def moved() -> None:
    """An open directory does not take the path of the one that was renamed in its place."""
    a, b, far_a, far_b = new_names()
    fd = fill(a)
    expect("ok", race(lambda: a.rename(b), RENAME, b, lambda: far_a.replace(True)))
    assert not os.readlink(f"/proc/self/fd/{fd}").endswith("/b")
    expect([], os.listdir(far_b.open()))


def twins() -> None:
    """A moved directory has two FUSE nodes, so the rival can be on the same node."""
    a, b, far_a, far_b = new_names(True)
    a.make(True)
    old = Name(a.open(), "a")
    far_a.rename(far_b)
    b.rename(a.beside("c"))  # the kernel cannot move its entry during a rename
    new = Name(a.beside("c").open(), "a")
    old.make()
    expect("ENOENT", race(lambda: old.rename(old.beside("b")), LOOKUP, b, lambda: new.rename(new.beside("b"))))


def sticky() -> None:
    """The kernel has checked the caller's own file, and root's file takes the name."""
    for renames, in cases(1):
        a, b, far_a, far_b = new_names(mode=0o1777)
        inode = a.make()
        mine = b.beside("mine")
        expect("ok", Call(lambda: libc.setfsuid(NOBODY), mine.make, b.make).result())
        expect("EPERM", race(lambda: (libc.setfsuid(NOBODY), mine.rename(b) if renames else b.remove()),
                             RENAME if renames else UNLINK, b, lambda: far_a.rename(far_b)), renames)
        expect(inode, far_b.inode(), renames)


def created() -> None:
    """The kernel has found the name free, and the request finds it taken."""
    for opcode in CREATE, MKDIR, LINK, RENAME2:
        a, b, _, far_b = new_names()
        a.make()
        calls: dict[int, Action] = {CREATE: b.make, MKDIR: lambda: b.make(True), LINK: lambda: a.link(b),
                                    RENAME2: lambda: a.rename(b, NOREPLACE)}
        expect("EEXIST", race(calls[opcode], opcode, b, far_b.make), opcode)


def retyped() -> None:
    """The kernel has checked the type of an inode that no longer has the name."""
    for is_dir, in cases(1):
        _, b, _, far_b = new_names()
        b.make(is_dir)
        expect("ENOTDIR" if is_dir else "EISDIR",
               race(lambda: b.remove(is_dir), RMDIR if is_dir else UNLINK, b,
                    lambda: far_b.replace(not is_dir)), is_dir)


def cached() -> None:
    """The call sends no LOOKUP for its first name."""
    a, b, far_a, far_b = new_names(True)
    a.make()
    cache(a)
    expect("ENOENT", race(lambda: a.rename(b), LOOKUP, b, lambda: far_a.rename(far_b)))
    _, b, _, far_b = new_names()
    fd = fill(b)
    cache(b)
    expect("ok", race(lambda: b.remove(True), RMDIR, b, lambda: far_b.replace(True)))
    expect_alive(fd)
    a, b, _, _ = new_names()
    a.make(True)
    before = command()[2]
    for action in lambda: a.rename(b), lambda: b.rename(a), lambda: a.remove(True):
        cache(a if Call(a.look).result() == "ok" else b)
        expect("ok", Call(action).result())
    expect(before, command()[2])


def reopened() -> None:
    """An open(2) has used up its retry in fuse_retry.c, so its LOOKUP must not be refused."""
    a, b, far_a, far_b = new_names()
    a.make()
    cache(a)
    expect("ok", race(lambda: b.open(os.O_CREAT), CREATE, b, lambda: far_a.rename(far_b)))


def stall_retry(b: Name, far_b: Name) -> Call:
    """Stops an rmdir(2) in its second attempt."""
    command(f" {RMDIR} b")
    call = Call(lambda: b.remove(True))
    call.await_stall()
    # With a pending signal it waits in state D, which the mount takes for a call in progress.
    signal.pthread_kill(call.ident or 0, signal.SIGUSR1)
    far_b.replace(True)
    command(f" {RMDIR} b")
    command(" go")
    call.await_stall()
    return call


def kept() -> None:
    """The other node cannot change the name during the retry, but not for ever."""
    while not HIDDEN:
        _, b, _, far_b = new_names()
        b.make(True)
        began = time.monotonic()
        call = stall_retry(b, far_b)
        other = Call(lambda: far_b.rename(far_b.beside("other")))
        other.join(0.2)
        command(" go")
        results = call.result(), other.result()
        if time.monotonic() - began < KEEP_SECONDS:  # a slower round proves nothing
            expect(("ok", "ENOENT"), results)
            break
    _, b, _, far_b = new_names()
    b.make(True)
    call = stall_retry(b, far_b)
    far_b.rename(far_b.beside("other"))
    far_b.make(True)
    command(" go")
    expect("ESTALE", call.result())


def main() -> None:
    checks: list[Callable[[], None]] = [cached, claim, exchange, hard_links, errors, new_name, taken, unraced, submount,
                                        replaced, removed, revalidated, unlinked, moved, twins, sticky, created,
                                        retyped, reopened, kept]
    failed = False
    os.umask(0)
    signal.signal(signal.SIGUSR1, lambda *_: None)
    for check in checks:
        if check.__name__ in sys.argv[1:]:
            continue
        before = command()[2]
        try:
            check()
            print(f"{check.__name__}: right, after {command()[2] - before} ESTALE", flush=True)
        except (AssertionError, OSError):
            print(f"{check.__name__}: WRONG: {traceback.format_exc()}", flush=True)
            failed = True
    sys.exit(failed)


main()
