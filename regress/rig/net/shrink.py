# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""shrink.py COMMAND HERE THERE [NUMBER]: uses files whose size another node changes.

HERE and THERE are one directory on two nodes.  No file contains a NUL unless a
call asks for a hole.  The commands are the keys of COMMANDS.
"""

import errno
import fcntl
import itertools
import mmap
import os
import random
import resource
import signal
import struct
import sys
import termios
import time
import traceback
from typing import Callable, List, Tuple

PAGE = mmap.PAGESIZE
SMALL, USUAL, LARGE = PAGE + 100, 5 * PAGE + 100, 9 * PAGE + 100
ALL = 12 * PAGE
HERE, THERE = sys.argv[2:4]
NUMBER = int(sys.argv[4]) if len(sys.argv) > 4 else 0
names = (f"shrink.{os.getpid()}.{i}" for i in itertools.count())


def create(here: str, there: str) -> Tuple[int, int]:
    """Returns a descriptor on each node, of a file without a name."""
    name = next(names)
    fd = os.open(f"{here}/{name}", os.O_RDWR | os.O_CREAT | os.O_EXCL)
    os.write(fd, b"x" * USUAL)
    other = os.open(f"{there}/{name}", os.O_WRONLY | os.O_APPEND)
    os.unlink(f"{there}/{name}")
    return fd, other


def start(call: Callable[[], object]) -> int:
    pid = os.fork()
    if pid == 0:
        try:
            call()
        except BaseException:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    return pid


def finish(pids: List[int]) -> None:
    statuses = [os.waitpid(pid, 0)[1] for pid in pids]
    assert not any(statuses), statuses


def send(fd: int, offset: int = 0, length: int = ALL) -> bytes:
    with open(os.memfd_create("copy"), "rb") as copy:
        return os.pread(copy.fileno(), os.sendfile(copy.fileno(), fd, offset, length), 0)


def splice(fd: int, offset: int = 0, length: int = ALL) -> bytes:
    out, into = os.pipe()
    fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, 16 * PAGE)
    data = os.read(out, os.splice(fd, into, length, offset_src=offset))
    os.close(out)
    os.close(into)
    return data


def map_pages(fd: int) -> mmap.mmap:
    view = mmap.mmap(fd, USUAL, mmap.MAP_PRIVATE, mmap.PROT_READ)
    view.madvise(mmap.MADV_RANDOM)
    return view


def has_page(view: mmap.mmap, page: int) -> bool:
    """A system call gets EFAULT where a program would get SIGBUS."""
    with open(os.memfd_create("copy"), "rb") as copy:
        try:
            return os.write(copy.fileno(), memoryview(view)[page * PAGE:][:1]) == 1
        except OSError as e:
            assert e.errno == errno.EFAULT, e
            return False


def cached_size(fd: int) -> int:
    os.lseek(fd, 0, os.SEEK_SET)
    return int(struct.unpack("i", fcntl.ioctl(fd, termios.FIONREAD, bytes(4)))[0])


def append(fd: int) -> int:
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
    return os.write(fd, b"y")


def copy_range(fd: int, here: str) -> bytes:
    with open(f"{here}/{next(names)}", "w+b") as copy:
        return os.pread(copy.fileno(), os.copy_file_range(fd, copy.fileno(), ALL, 0, 0), 0)


def exceed_limit(fd: int) -> List[int]:
    """Each call ends past the limit, and only the truncations may be below the size."""
    errors = []
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (7 * PAGE, before[1]))
    for call in (lambda: os.pwrite(fd, b"y", 8 * PAGE), lambda: os.ftruncate(fd, 8 * PAGE),
                 lambda: os.ftruncate(fd, ALL)):
        try:
            call()
            errors.append(0)
        except OSError as e:
            errors.append(e.errno)
    resource.setrlimit(resource.RLIMIT_FSIZE, before)
    return errors


def decide(check: str, size: int, here: str, there: str) -> Tuple[object, bytes]:
    """Returns the result of the first call after the change, and the contents."""
    fd, other = create(here, there)
    with map_pages(fd) as view:
        assert has_page(view, 5)
        os.ftruncate(other, min(size, USUAL))
        os.write(other, b"z" * max(size - USUAL, 0))
        result = {
            "read": lambda: os.pread(fd, ALL, 0),
            "sendfile": lambda: send(fd),
            "splice": lambda: splice(fd),
            "fault": lambda: (has_page(view, 0), cached_size(fd), has_page(view, 3)),
            "append": lambda: append(fd),
            "seek_end": lambda: os.lseek(fd, 0, os.SEEK_END),
            "seek_hole": lambda: os.lseek(fd, 0, os.SEEK_HOLE),
            "truncate": lambda: os.ftruncate(fd, USUAL),
            "fallocate": lambda: os.posix_fallocate(fd, 0, USUAL),
            "copy": lambda: copy_range(fd, here),
            "limit": lambda: exceed_limit(fd),
        }[check]()
    contents = send(fd)
    os.close(fd)
    os.close(other)
    return result, contents


def compare_decisions() -> None:
    local = f"/dev/shm/{next(names)}"
    os.mkdir(local)
    wrong = []
    for check in ("read sendfile splice fault append seek_end seek_hole truncate fallocate "
                  "copy limit").split():
        for size in SMALL, LARGE:
            got, right = decide(check, size, HERE, THERE), decide(check, size, local, local)
            if got != right:
                wrong.append(f"{check} at {size}: {got[0]!r:.40} for {right[0]!r:.40}")
    for name in os.listdir(local):
        os.unlink(f"{local}/{name}")
    os.rmdir(local)
    assert not wrong, wrong


def await_status(pid: int, *texts: str) -> None:
    while True:
        with open(f"/proc/{pid}/status") as status:
            now = status.read()
        if any(text in now for text in texts):
            return
        time.sleep(0.005)


def cross(fd: int, calls: List[Callable[[], object]]) -> None:
    """Makes the kernel distrust the requests of these calls.  NUMBER is the server."""
    blocked = "State:\tS", "State:\tD"
    pids = []
    os.kill(NUMBER, signal.SIGSTOP)
    await_status(NUMBER, "State:\tT")
    for call in calls + [lambda: os.pwrite(fd, b"x", 1 << 20)]:
        pids.append(start(call))
        await_status(pids[-1], *blocked)
    # Even a write that the server never reads has that effect.
    os.kill(pids[-1], signal.SIGKILL)
    await_status(pids[-1], "FDSize:\t0")
    os.kill(NUMBER, signal.SIGCONT)
    os.waitpid(pids.pop(), 0)
    finish(pids)


def require(got: object, right: object) -> None:
    assert got == right, f"{got!r:.30}...{repr(got)[-30:]}"


def crossed_fault() -> None:
    fd, other = create(HERE, THERE)
    view = map_pages(fd)
    os.ftruncate(other, SMALL)
    cross(fd, [lambda: require(has_page(view, 3), False)])


def crossed_send() -> None:
    fd, other = create(HERE, THERE)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
    os.ftruncate(other, SMALL)
    cross(fd, [lambda: require(send(fd, 3 * PAGE, 2 * PAGE), b""),
               lambda: require(send(fd, 0, 3 * PAGE), b"x" * SMALL)])


def race() -> None:
    """The other node rewrites the file NUMBER times, beside senders and one more program."""
    for name in "nothing", "fstat", "append", "resize":
        fd, other = create(HERE, THERE)
        if name in ("nothing", "fstat"):  # a file that is only read has other locks
            writable, fd = fd, os.open(f"/proc/self/fd/{fd}", os.O_RDONLY)
            os.close(writable)
        state = mmap.mmap(-1, 4)  # stop; each sender has had data

        def read_on(i: int) -> None:
            while not state[0]:
                offset = random.choice((0, random.randrange(USUAL)))
                data = random.choice((send, splice))(fd, offset, random.randrange(1, ALL))
                assert name == "resize" or 0 not in data, f"beside {name}: {data.count(0)} NULs in {len(data)} bytes"
                state[i] |= len(data) > 0
                time.sleep(random.random() / 1000)

        def disturb() -> None:
            while not state[0] and name != "nothing":
                if name == "resize":  # it leaves holes, but the prober must not time out
                    os.ftruncate(fd, random.randrange(LARGE, ALL))
                else:
                    (append if name == "append" else os.fstat)(fd)
                time.sleep(random.random() / 300)

        pids = [start(lambda: read_on(i)) for i in (1, 2, 3)] + [start(disturb)]
        try:
            for i in range(100 * NUMBER):
                if i >= NUMBER and all(state[1:]):
                    break
                os.ftruncate(other, 0)
                os.write(other, b"x" * random.randrange(1, random.choice((PAGE, LARGE))))
                time.sleep(random.random() / 250)
        finally:
            state[0] = 1
        finish(pids)
        assert all(state[1:]), "a sender has never had data"
        os.close(fd)
        os.close(other)


def shrink_once() -> None:
    """Prints the cached size after a fault, and lets the other node write again."""
    fd, other = create(HERE, THERE)
    view = map_pages(fd)
    print("open", flush=True)
    sys.stdin.readline()
    os.ftruncate(other, SMALL)
    assert has_page(view, 0)
    print("lowered" if cached_size(fd) == SMALL else "kept")
    require(send(fd), b"x" * SMALL)
    os.write(other, b"x")
    require(send(fd), b"x" * (SMALL + 1))


def locked_root() -> None:
    """This node has the lock of a file that has shrunk, and the other node that of the root."""
    name = next(names)
    fd = os.open(f"{HERE}/{name}", os.O_RDWR | os.O_CREAT)
    os.write(fd, b"x" * USUAL)
    view = map_pages(fd)
    os.truncate(f"{THERE}/{name}", SMALL)
    os.pwrite(fd, b"x", 0)
    os.utime(THERE)
    print("open", flush=True)
    sys.stdin.readline()
    require((cached_size(fd), has_page(view, 0), cached_size(fd)), (USUAL, True, SMALL))


COMMANDS = {"decisions": compare_decisions, "crossed_fault": crossed_fault,
            "crossed_send": crossed_send, "race": race, "once": shrink_once,
            "locked_root": locked_root}
COMMANDS[sys.argv[1]]()
