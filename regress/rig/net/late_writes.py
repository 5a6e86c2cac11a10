# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For late_writes_test.sh: owners give up locks while a freeze holds their writes back.

late_writes.py GFS MOUNT cluster OWNERS OTHER  checks cluster locks.  OWNERS and OTHER are the
    volume on two nodes, and MOUNT is the one of them that belongs to this node.
late_writes.py GFS MOUNT kernel  checks the locks of a local volume.
The status is 77 if the kernel has no io_uring.
"""

import ctypes
import fcntl
import mmap
import os
import platform
import signal
import struct
import subprocess
import sys
import threading
import time
import traceback
from typing import Callable, NamedTuple

BLOCK: int = mmap.PAGESIZE
BLOCKS: int = 200  # more than the mount runs at a time
LAST: int = (BLOCKS - 1) * BLOCK
IO_SETUP, IO_SUBMIT = {
    "x86_64": (206, 209), "ppc64le": (227, 230), "s390x": (243, 246),
}.get(platform.machine(), (0, 2))
RING_SETUP, RING_ENTER, RING_WRITE, RING_SQES = 425, 426, 23, 0x10000000
PUNCH_HOLE: int = 3
libc: ctypes.CDLL = ctypes.CDLL(None, use_errno=True)
kept: list[object] = []  # the kernel still uses these


class Case(NamedTuple):
    lock: str  # fcntl, ofd or flock
    write: str  # ring, buffered, aio, or a thread's pwrite, truncate or punch
    end: str  # exit, kill, close, other (another descriptor), unlock, downgrade or child
    apart: bool = False  # the lock is on a file of its own
    then: str = "write"  # the call of the next owner, on a local volume

    @property
    def data(self) -> str:
        return "-".join(map(str, self))

    @property
    def locked(self) -> str:
        return self.data + (".lock" if self.apart else "")


def call(*args: int) -> int:
    result: int = libc.syscall(*(ctypes.c_long(a) for a in args))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def make_block(byte: bytes) -> tuple[mmap.mmap, int]:
    memory = mmap.mmap(-1, BLOCK)
    memory.write(byte * BLOCK)
    kept.append(memory)
    return memory, ctypes.addressof(ctypes.c_char.from_buffer(memory))


def submit_ring(fd: int, offsets: range) -> None:
    params = ctypes.create_string_buffer(120)
    ring = call(RING_SETUP, len(offsets), ctypes.addressof(params))
    tail, array = struct.unpack_from("4xI16xI", params, 40)
    queue = mmap.mmap(ring, array + 4 * len(offsets))
    entries = mmap.mmap(ring, 64 * len(offsets), offset=RING_SQES)
    address = make_block(b"O")[1]
    for i, at in enumerate(offsets):
        struct.pack_into("BBHiQQI", entries, 64 * i, RING_WRITE, 0, 0, fd, at, address, BLOCK)
        struct.pack_into("I", queue, array + 4 * i, i)
    struct.pack_into("I", queue, tail, len(offsets))
    assert call(RING_ENTER, ring, len(offsets), 0, 0, 0, 0) == len(offsets)


def submit_aio(fd: int, offsets: range) -> None:
    context, address = ctypes.c_ulong(), make_block(b"O")[1]
    call(IO_SETUP, len(offsets), ctypes.addressof(context))
    for at in offsets:
        iocb = ctypes.create_string_buffer(struct.pack("16xHhIQQq16x", 1, 0, fd, address, BLOCK, at))
        pointer = ctypes.pointer(iocb)
        call(IO_SUBMIT, context.value, 1, ctypes.addressof(pointer))


def punch(fd: int) -> None:
    assert libc.fallocate64(fd, PUNCH_HOLE, ctypes.c_int64(LAST), ctypes.c_int64(BLOCK)) == 0


def submit(how: str, fd: int) -> None:
    if how == "ring":
        submit_ring(fd, range(0, LAST + 1, BLOCK))
    elif how == "buffered":
        submit_ring(fd, range(LAST, LAST + 1))
    elif how == "aio":
        submit_aio(fd, range(0, LAST + 1, BLOCK))
    else:
        calls: dict[str, Callable[[], object]] = {
            "pwrite": lambda: os.pwrite(fd, b"O" * BLOCK, LAST),
            "truncate": lambda: os.ftruncate(fd, LAST), "punch": lambda: punch(fd)}
        threading.Thread(target=calls[how]).start()


def set_lock(kind: str, fd: int, mode: int, wait: bool = True, byte: int = 0) -> None:
    if kind == "flock":
        flag = {fcntl.F_WRLCK: fcntl.LOCK_EX, fcntl.F_RDLCK: fcntl.LOCK_SH}.get(mode, fcntl.LOCK_UN)
        fcntl.flock(fd, flag | (0 if wait else fcntl.LOCK_NB))
        return
    commands = {"fcntl": (fcntl.F_SETLK, fcntl.F_SETLKW),
                "ofd": (fcntl.F_OFD_SETLK, fcntl.F_OFD_SETLKW)}
    fcntl.fcntl(fd, commands[kind][wait], struct.pack("hhqqi4x", mode, 0, byte, 1, 0))


def await_true(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timeout: {what}"
        time.sleep(0.01)


class Child:
    """A process that runs in steps.  Its function calls pause() between them."""

    def __init__(self, name: str, run: Callable[["Child"], None]) -> None:
        self.name = name
        self.steps = mmap.mmap(-1, 2)  # allowed, and begun
        self.status: int | None = None
        self.pid = os.fork()
        if self.pid == 0:
            try:
                run(self)
            except BaseException:
                traceback.print_exc()
                os._exit(1)
            os._exit(0)

    def pause(self) -> None:
        while self.steps[0] <= self.steps[1]:
            time.sleep(0.02)
        self.steps[1] += 1

    def step(self) -> None:
        self.steps[0] += 1
        await_true(f"{self.name} continues", lambda: self.steps[1] == self.steps[0])

    def has_exited(self) -> bool:
        if self.status is None:
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            self.status = status if pid != 0 else None
        return self.status is not None

    def is_asleep(self) -> bool:
        if self.has_exited():
            return True
        with open(f"/proc/{self.pid}/status", encoding="ascii") as f:
            return "State:\tR" not in f.read()

    def join(self, status: int = 0) -> None:
        await_true(f"{self.name} exits", self.has_exited)
        assert self.status == status, f"{self.name}: status {self.status}"


def own(root: str, case: Case, me: Child) -> None:
    direct = os.O_DIRECT if case.write in ("ring", "aio") else 0
    data = os.open(f"{root}/{case.data}", os.O_RDWR | direct)
    # A separate open file: the kernel keeps the other one until its writes have finished.
    locked, other = (os.open(f"{root}/{case.locked}", os.O_RDWR) for _ in range(2))
    set_lock(case.lock, locked, fcntl.F_WRLCK)
    me.pause()
    me.pause()
    if case.end == "child":  # as under flock(1)
        writer = Child("child", lambda child: (submit(case.write, data), child.pause())[1])
        me.pause()
        writer.step()
        writer.join()
        return
    submit(case.write, data)
    me.pause()
    if case.end == "exit":
        return
    if case.end == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    elif case.end in ("close", "other"):
        os.close(locked if case.end == "close" else other)
    else:
        set_lock(case.lock, locked, fcntl.F_UNLCK if case.end == "unlock" else fcntl.F_RDLCK)
    me.pause()


def count_requests(root: str) -> int:
    device = os.minor(os.stat(root).st_dev)
    with open(f"/sys/fs/fuse/connections/{device}/waiting", encoding="ascii") as f:
        return int(f.read())


def abandon(gfs: str, mount: str, root: str, cases: list[Case]) -> list[Child]:
    """Freezes the volume.  Then each owner submits its writes and gives its lock up."""
    for case in cases:
        for name in (case.locked, case.data):
            with open(f"{root}/{name}", "wb") as f:
                f.write(b"." * (BLOCKS * BLOCK if name == case.data else 0))
    owners = [Child(c.data, lambda me, c=c: own(root, c, me)) for c in cases]  # type: ignore[misc]
    for owner in owners:
        owner.step()
    subprocess.run([gfs, "freeze", "-t", "10m", mount], check=True)
    sent = 0
    for owner, case in zip(owners, cases):
        owner.step()
        sent += BLOCKS if case.write in ("ring", "aio") else 1
        # The writes stay; other requests come and go.
        await_true(f"{owner.name} submits",
                   lambda: all(count_requests(root) >= sent and not os.sched_yield() for _ in range(5)))
    for owner in owners:
        owner.step()
    for owner, case in zip(owners, cases):
        if case.end in ("exit", "kill", "child"):
            owner.join(signal.SIGKILL if case.end == "kill" else 0)
        await_true(f"{owner.name} sleeps", owner.is_asleep)
    return owners


def finish(owners: list[Child]) -> None:
    for owner in owners:
        if not owner.has_exited():
            owner.step()
            owner.join()


def probe(root: str, case: Case) -> None:
    """The lock must be held.  Only a killed owner's writes may have been cancelled."""
    fd = os.open(f"{root}/{case.locked}", os.O_RDWR)
    try:
        set_lock(case.lock, fd, fcntl.F_RDLCK, wait=False)
    except BlockingIOError:
        return
    assert case.end == "kill", f"{case.data}: the lock is free before the writes have finished"


def succeed(root: str, case: Case) -> None:
    fd = os.open(f"{root}/{case.data}", os.O_RDWR)
    set_lock(case.lock, os.open(f"{root}/{case.locked}", os.O_RDWR), fcntl.F_RDLCK)
    want = {"truncate": b"", "punch": b"\0"}.get(case.write, b"O")
    assert case.end == "kill" or os.pread(fd, 1, LAST) == want, f"{case.data}: a write is missing"
    os.pwrite(fd, b"N" * BLOCK, LAST)


def pass_by(root: str, case: Case) -> None:
    """A process without writes of its own locks another byte of the file."""
    fd = os.open(f"{root}/{case.locked}", os.O_RDWR)
    for mode in (fcntl.F_WRLCK, fcntl.F_RDLCK, fcntl.F_UNLCK, fcntl.F_WRLCK):
        set_lock("fcntl", fd, mode, byte=1)
    os.close(fd)


def run_all(name: str, run: Callable[[str, Case], None], root: str, cases: list[Case]) -> list[Child]:
    return [Child(f"{name} {c.data}", lambda me, c=c: run(root, c)) for c in cases]  # type: ignore[misc]


def join_all(children: list[Child]) -> None:
    for child in children:
        child.join()


def check_cluster(gfs: str, mount: str, root: str, other: str) -> None:
    cases = [Case(lock, "ring", end, apart) for lock in ("fcntl", "ofd", "flock")
             for end, apart in (("exit", False), ("exit", True), ("close", False),
                                ("unlock", False), ("downgrade", False))]
    cases += [Case("fcntl", "ring", "other"), Case("flock", "ring", "child", True),
              Case("fcntl", "aio", "close"), Case("flock", "aio", "unlock")]
    cases += [Case("fcntl", how, "unlock") for how in ("buffered", "pwrite", "truncate", "punch")]
    visible = root == mount  # the owners are in the mount's PID namespace
    if visible:
        cases += [Case("fcntl", "ring", "kill"), Case("fcntl", "aio", "kill"),
                  Case("flock", "ring", "kill", True), Case("flock", "ring", "unlock", True),
                  Case("ofd", "truncate", "downgrade", True)]
    owners = abandon(gfs, mount, root, cases)
    # Before Linux 6.16, close(2) waits while any thread writes to the file.
    closable = [c for c in cases if c.write in ("ring", "aio") or c.apart]
    join_all(run_all("probe", probe, other, cases))
    join_all(run_all("probe", probe, root, closable))
    if visible:
        join_all(run_all("pass by", pass_by, root, closable))
        # An owner that waits in its unlock can be killed, and the lock stays.
        waiting = Case("fcntl", "ring", "downgrade")
        os.kill(owners[cases.index(waiting)].pid, signal.SIGKILL)
        owners[cases.index(waiting)].join(signal.SIGKILL)
    successors = [c for c in cases if not visible or c != waiting]
    children = run_all("successor", succeed, other, successors[::2])
    children += run_all("successor", succeed, root, successors[1::2])
    subprocess.run([gfs, "thaw", mount], check=True)
    join_all(children)
    finish(owners)
    await_true("all requests finish", lambda: count_requests(root) == 0)
    for case in successors:
        with open(f"{other}/{case.data}", "rb") as f:
            assert f.read()[LAST:] == b"N" * BLOCK, f"{case.data}: the owner wrote last"


def follow(root: str, case: Case, me: Child) -> None:
    """The next owner on a local volume."""
    fd = os.open(f"{root}/{case.data}", os.O_RDWR | (os.O_DIRECT if "direct" in case.then else 0))
    set_lock(case.lock, os.open(f"{root}/{case.locked}", os.O_RDWR), fcntl.F_WRLCK)
    block = make_block(b"N")[0]
    calls: dict[str, Callable[[], object]] = {
        "write": lambda: os.pwrite(fd, block, LAST),
        "directwrite": lambda: os.pwrite(fd, block, LAST),
        "truncate": lambda: os.ftruncate(fd, LAST) is None,
        "punch": lambda: punch(fd) is None,
        "read": lambda: os.pread(fd, 1, LAST) == b"O",
        "directread": lambda: os.preadv(fd, [block], LAST) and block[:1] == b"O",
        "map": lambda: mmap.mmap(fd, BLOCK, offset=LAST)[:1] == b"O"}
    me.pause()
    assert calls[case.then](), f"{case.data}: a write is missing"


def check_kernel(gfs: str, mount: str) -> None:
    results = {"write": b"N", "directwrite": b"N", "truncate": b"", "punch": b"\0"}
    cases = [Case("fcntl", "ring", end, False, then) for then in results for end in ("exit", "unlock")]
    cases += [Case("flock", "ring", "exit", True, then) for then in ("read", "directread", "map")]
    cases += [Case("ofd", "aio", "unlock")]
    owners = abandon(gfs, mount, mount, cases)
    # A frozen volume stays readable while the writer lives.
    reader = Child("reader", lambda me: None if os.pread(
        os.open(f"{mount}/{cases[-1].data}", os.O_RDONLY), 1, 0) == b"." else sys.exit(1))
    reader.join()
    children = [Child(f"successor {c.data}", lambda me, c=c: follow(mount, c, me))  # type: ignore[misc]
                for c in cases]
    for child in children:
        child.step()
        await_true(f"{child.name} sleeps", child.is_asleep)
    subprocess.run([gfs, "thaw", mount], check=True)
    join_all(children)
    finish(owners)
    await_true("all requests finish", lambda: count_requests(mount) == 0)
    for case in cases:
        with open(f"{mount}/{case.data}", "rb") as f:
            last = f.read()[LAST:]
        assert last == results.get(case.then, b"O") * BLOCK, f"{case.data}: the owner wrote last"


def main() -> None:
    try:
        params = ctypes.create_string_buffer(120)
        os.close(call(RING_SETUP, 1, ctypes.addressof(params)))
    except OSError:
        sys.exit(77)
    os.setpgid(0, 0)
    try:
        if sys.argv[3] == "cluster":
            check_cluster(sys.argv[1], sys.argv[2], sys.argv[4], sys.argv[5])
        else:
            check_kernel(sys.argv[1], sys.argv[2])
    except AssertionError:
        traceback.print_exc()
        subprocess.run([sys.argv[1], "thaw", sys.argv[2]], check=False)
        os.killpg(0, signal.SIGKILL)


main()
