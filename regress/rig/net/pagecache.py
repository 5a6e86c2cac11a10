# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""pagecache.py MODE HERE THERE SERVER CHECK...: uses the kernel's cache of a shared volume.

HERE and THERE are one directory on two nodes, mounted with pagecache=MODE.  SERVER is
the process that serves HERE; it counts its requests in the file $FUSE_COUNT.  $ROUNDS
is the length of the races.  The checks are the functions in CHECKS.
"""

import contextlib
import fcntl
import itertools
import mmap
import os
import random
import shutil
import signal
import struct
import subprocess
import sys
import time
import traceback
from typing import Callable, Iterator, List, Optional, Tuple

PAGE, MIB = mmap.PAGESIZE, 1 << 20
READLINK, READ, WRITE, GETXATTR = 5, 15, 16, 22
MODE, HERE, THERE = sys.argv[1:4]
SERVER = int(sys.argv[4])
ROUNDS = int(os.environ.get("ROUNDS", 100))
names = (f"cache.{os.getpid()}.{i}" for i in itertools.count())


def require(got: object, right: object, what: str) -> None:
    assert got == right, f"{MODE}: {what}: {got!r:.60}, not {right!r:.60}"


def count(opcode: int) -> int:
    with open(os.environ["FUSE_COUNT"], "rb") as f:
        return int(struct.unpack("128Q", f.read())[opcode])


@contextlib.contextmanager
def requests(opcode: int, least: int, most: int, what: str) -> Iterator[None]:
    before = count(opcode)
    yield
    n = count(opcode) - before
    assert least <= n <= most, f"{MODE}: {what}: {n} requests {opcode}, not {least} to {most}"


@contextlib.contextmanager
def opened(path: str, flags: int = os.O_RDONLY) -> Iterator[int]:
    fd = os.open(path, flags)
    yield fd
    os.close(fd)


def await_releases(path: str) -> None:
    """The kernel sends RELEASE after close(2) has returned, but before this request."""
    os.statvfs(path)


def postpone_atime(path: str) -> None:
    """A new file's atime is due in the next second, and an open then drops its pages."""
    os.utime(path, (time.time() + 3600, time.time()))


def create(data: bytes) -> Tuple[str, str]:
    """Returns the file's path on both nodes.  This node has its lock, so readers are cached."""
    name = next(names)
    with open(f"{HERE}/{name}", "wb") as f:
        f.write(data)
    postpone_atime(f"{HERE}/{name}")
    await_releases(HERE)
    return f"{HERE}/{name}", f"{THERE}/{name}"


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


def await_status(pid: int, *texts: str) -> None:
    while True:
        with open(f"/proc/{pid}/status") as status:
            now = status.read()
        if any(text in now for text in texts):
            return
        time.sleep(0.005)


def send_open(fd: int) -> bytes:
    with open(os.memfd_create("copy"), "rb", 0) as copy:
        while os.sendfile(copy.fileno(), fd, copy.tell(), MIB) > 0:
            continue
        return os.pread(copy.fileno(), 8 * MIB, 0)


def send(path: str) -> bytes:
    with opened(path) as fd:
        data = send_open(fd)
    await_releases(path)
    return data


def read_pages(path: str, flags: int = os.O_RDONLY) -> bytes:
    """Reads the first MiB, page by page."""
    with opened(path, flags) as fd:
        data = b"".join(os.pread(fd, PAGE, offset) for offset in range(0, MIB, PAGE))
    await_releases(path)
    return data


def sends_pages() -> bool:
    """Some kernels, such as 6.1, turn sendfile(2) of a direct descriptor into direct reads."""
    with opened(create(bytes(PAGE))[0]) as fd, open(os.memfd_create("copy"), "rb") as copy:
        for _ in range(2):
            before = count(READ)
            os.sendfile(copy.fileno(), fd, 0, PAGE)
        return count(READ) == before


def kept() -> None:
    """Pages and links outlast a close, but no change."""
    data, most = os.urandom(4 * MIB), 0 if sends_pages() else 1000
    here, there = create(data)
    send(here)
    with requests(READ, 0, most, "a second sendfile"):
        require(send(here), data, "kept pages")
    with open(there, "rb") as f, requests(READ, 0, most, "after another node's read"):
        f.read()
        send(here)
    os.utime(here, (1, 2))
    with requests(READ, 0, most, "a large file whose atime is due"):
        send(here)
    assert os.stat(here).st_atime > 2, "atime has stayed"
    os.truncate(here, PAGE + 1)
    os.truncate(here, 2 * PAGE)
    require(send(here), data[:PAGE + 1] + bytes(PAGE - 1), "after a truncation")
    os.utime(here, (1, 2))
    send(here)
    assert os.stat(here).st_atime > 2, "atime of a small file has stayed"
    with opened(here, os.O_WRONLY) as fd:
        os.write(fd, b"new")
    require(send(here)[:3], b"new", "after a write")

    program = f"{HERE}/{next(names)}"
    shutil.copy("/bin/sh", program)
    postpone_atime(program)
    os.symlink(program, program + ".link")
    await_releases(HERE)
    for most in 1000, 1000, 0:
        with requests(READ, 0, most, "a start"), requests(READLINK, 0, most, "a link"):
            subprocess.run([program + ".link", "-c", ":"], check=True)


def reads() -> None:
    """Only the descriptors that gfs(5) names are cached."""
    pages = MIB // PAGE
    data = os.urandom(MIB)
    here, there = create(data)
    for flags, cached in (os.O_RDONLY, MODE != "none"), (os.O_RDWR, MODE == "all"), \
            (os.O_RDWR | os.O_APPEND, False):
        read_pages(here, flags)
        with requests(READ, 0 if cached else pages, 0 if cached else pages, f"flags {flags:o}"):
            require(read_pages(here, flags), data, "the contents")
    with opened(here, os.O_WRONLY), requests(READ, pages, pages, "beside a direct writer"):
        read_pages(here)
    with opened(there, os.O_WRONLY) as fd:
        os.write(fd, b"x")
    with requests(READ, pages, pages, "a file that another node has just changed"):
        read_pages(here)


def writes() -> None:
    """A cached write costs one request, and leaves its pages."""
    here, there = create(bytes(MIB))
    read_pages(here)
    with requests(READ, 0, 0, "a writer's open, and its own bytes"), opened(here, os.O_RDWR) as fd:
        for offset in 0, PAGE:  # these may drop their page
            os.pwrite(fd, b"x", MIB + offset)
        with requests(WRITE, 8, 8, "writes"), requests(GETXATTR, 0, 1, "writes"):
            for i in range(8):
                os.pwrite(fd, b"y" * 2 * PAGE, i * 2 * PAGE)
        require(os.pread(fd, 16 * PAGE, 0), b"y" * 16 * PAGE, "this node")
    with open(there, "rb") as f:
        require(f.read(16 * PAGE), b"y" * 16 * PAGE, "the other node")


def synced() -> None:
    """A sync of the volume drops a cached writer's pages, since a mapping may have changed them."""
    data = os.urandom(MIB)
    here = create(data)[0]
    with opened(here, os.O_RDWR) as fd:
        os.pread(fd, MIB, 0)
        subprocess.run([os.environ["GFS"], "sync", HERE], check=True)
        with requests(READ, 1, 1000, "after a sync"):
            require(os.pread(fd, MIB, 0), data, "the contents")


def mixed() -> None:
    """Cached descriptors beside direct ones, mappings, late flags and a set-id bit."""
    here, there = create(b"a" * (PAGE + 1))
    with opened(here, os.O_RDWR) as fd, opened(here, os.O_RDWR | os.O_DIRECT) as direct:
        os.pread(fd, 2 * PAGE, 0)
        os.pwrite(direct, b"b", 0)
        require(os.pread(fd, 1, 0), b"b", "a direct write")
        with mmap.mmap(fd, PAGE) as view:
            view[0] = ord("c")
            require(os.pread(direct, 1, 0), b"c", "a store")
        fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
        os.pread(fd, 2 * PAGE, 0)
        os.truncate(there, 1)
        os.write(fd, b"d" * 2 * PAGE)
        require(os.pread(fd, 4 * PAGE, 0), b"c" + b"d" * 2 * PAGE, "an append at an old end")
    await_releases(here)
    os.chmod(here, 0o666)
    with opened(here, os.O_RDWR) as fd:
        def write_as_user() -> None:
            os.setuid(1)
            os.pwrite(fd, b"e", 0)
        finish([start(write_as_user)])
        os.chmod(there, 0o4777)
        finish([start(write_as_user)])
    require(os.stat(there).st_mode & 0o7777, 0o777, "the mode")


def killed_writer() -> None:
    """A write that the server has never read leaves no byte."""
    here = create(b"a" * 4 * PAGE)[0]
    with opened(here, os.O_RDWR) as fd:
        for _ in range(2):
            os.pwrite(fd, b"a" * 4 * PAGE, 0)
        os.kill(SERVER, signal.SIGSTOP)
        await_status(SERVER, "State:\tT")
        writer = start(lambda: os.pwrite(fd, b"b" * PAGE, 0))
        await_status(writer, "State:\tS", "State:\tD")
        os.kill(writer, signal.SIGKILL)
        await_status(writer, "FDSize:\t0")
        os.kill(SERVER, signal.SIGCONT)
        os.waitpid(writer, 0)
        # Most kernels invalidate the first page themselves.
        with requests(READ, 1, 4, "the last page"):
            os.pread(fd, PAGE, 3 * PAGE)
        require(os.pread(fd, 1, 0), b"a", "the first page")


def reopen() -> None:
    """Three programs open a file at once, after a change with restored times."""
    here, there = create(b"")
    for i in range(ROUNDS // 4):
        data = bytes([1 + i % 255]) * (8 * PAGE + 1)
        with opened(there, os.O_WRONLY) as fd:
            os.write(fd, data)
            os.utime(fd, (2e9, 1e9))
        os.chmod(here, 0o644)

        def check() -> None:
            for sends in random.sample([False, True], 2):
                require(send(here) if sends else read_pages(here), data, "after the change")
        finish([start(check) for _ in range(3)])


def race_readers(unit: int, preempts: bool) -> Tuple[int, int]:
    """The other node rewrites a file in multiples of unit.  Returns all reads, and those with NULs."""
    here, there = create(b"x" * 8 * PAGE)
    fds = [os.open(here, os.O_RDWR if MODE == "all" else os.O_RDONLY) for _ in range(3)]
    state = memoryview(mmap.mmap(-1, 64)).cast("Q")  # stop; reads and NULs of each reader
    processor = [min(os.sched_getaffinity(0))]

    def read_on(i: int) -> None:
        if preempts:
            os.sched_setaffinity(0, processor)
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        while not state[0]:
            if random.random() < 0.1:
                os.fstat(fds[i])
            data = os.pread(fds[i], random.randrange(1, 10 * PAGE), random.choice((0, PAGE)))
            state[1 + i] += 1
            state[4 + i] += 0 in data
            if not preempts:
                time.sleep(random.random() / 1000)

    def preempt() -> None:
        os.sched_setaffinity(0, processor)
        while not state[0]:
            time.sleep(random.random() / 100)
            end = time.monotonic() + random.random() / 50
            while time.monotonic() < end:
                continue

    pids = [start(lambda: read_on(i)) for i in range(3)] + ([start(preempt)] if preempts else [])
    with opened(there, os.O_WRONLY | os.O_APPEND) as fd:
        for i in itertools.count():
            if i >= ROUNDS and all(state[1:4]):
                break
            if i % 3 == 0:
                os.ftruncate(fd, 0)
            os.write(fd, b"x" * unit * random.randint(1, 3 * PAGE // unit))
            time.sleep(random.random() / 100)
    state[0] = 1
    finish(pids)
    for fd in fds:
        os.close(fd)
    return sum(state[1:4]), sum(state[4:7])


def shrink() -> None:
    """Whole pages have no zeroes at their end, so only a wrong size shows NULs."""
    require(race_readers(PAGE, False)[1], 0, "reads with NULs")


def preempted() -> None:
    """The same with starved readers; partial pages then show the race that gfs(5) states."""
    for unit in PAGE, 1:
        total, wrong = race_readers(unit, True)
        print(f"{MODE}: sizes in steps of {unit}: NULs in {wrong} of {total} reads", flush=True)
        if unit == PAGE or MODE == "none":
            require(wrong, 0, "reads with NULs")


def counters() -> None:
    """Writers on both nodes share pages.  No reader sees a count that is outdated."""
    places = [(0, 8), (2040, 8), (PAGE - 8, PAGE + 16), (3 * PAGE, PAGE), (2 * PAGE + 64, 8)]
    paths = create(bytes(4 * PAGE))
    done = memoryview(mmap.mmap(-1, 64)).cast("Q")

    def check(fd: int) -> None:
        k = random.randrange(len(places))
        least, (offset, length) = done[k], places[k]
        got = min(memoryview(os.pread(fd, length, offset)).cast("Q"))
        assert got >= least, f"{MODE}: count {k} is {got} after change {least}"

    def count_up(k: int) -> None:
        fd = os.open(paths[k % 2], os.O_RDWR)
        view = memoryview(mmap.mmap(fd, 4 * PAGE)).cast("Q") if k == 4 and MODE == "all" else None
        for n in range(1, 3 * ROUNDS):
            if view is not None:
                view[places[k][0] // 8] = n
            else:
                os.pwrite(fd, struct.pack("Q", n) * (places[k][1] // 8), places[k][0])
            done[k] = n
            check(fd)
            time.sleep(random.random() / 500)

    with opened(paths[0]) as fd:
        pids = [start(lambda: count_up(k)) for k in range(len(places))]
        for _ in range(6 * ROUNDS):
            check(fd)
            time.sleep(random.random() / 1000)
        finish(pids)
        for _ in range(50):
            check(fd)


def busy() -> None:
    """The other node gets a file whose one page is read and written here without a pause."""
    here, there = create(bytes(PAGE))
    stop = mmap.mmap(-1, 1)

    def repeat(call: Callable[[int], object]) -> None:
        with opened(here, os.O_RDWR) as fd:
            while not stop[0]:
                call(fd)

    def read_changes() -> None:
        last = bytes(8)
        for _ in range(10):
            with opened(there) as fd:
                while (found := os.pread(fd, 8, 0)) == last:
                    time.sleep(0.01)
            last = found

    programs = [start(lambda: repeat(lambda fd: os.pread(fd, 8, 0))),
                start(lambda: repeat(lambda fd: os.pwrite(fd, os.urandom(8), 0)))]
    finish([start(read_changes)])
    stop[0] = 1
    finish(programs)


def frozen() -> None:
    """A freeze gets past a busy writer, whose file stays readable on the other node."""
    here, there = create(bytes(PAGE))
    stop = mmap.mmap(-1, 1)

    def write_on() -> None:
        with opened(here, os.O_RDWR) as fd:
            while not stop[0]:
                os.pread(fd, 8, 0)
                os.pwrite(fd, os.urandom(PAGE + 8), 0)

    def read_there() -> bytes:
        with opened(there) as fd:
            return os.pread(fd, 8, 0)

    writer = start(write_on)
    while read_there() == bytes(8):
        time.sleep(0.01)
    subprocess.run([os.environ["GFS"], "freeze", HERE], check=True, stdout=subprocess.DEVNULL)
    before = read_there()
    time.sleep(0.1)
    require(read_there(), before, "a frozen file")
    subprocess.run([os.environ["GFS"], "thaw", HERE], check=True, stdout=subprocess.DEVNULL)
    while read_there() == before:
        time.sleep(0.01)
    stop[0] = 1
    finish([writer])


def frozen_log() -> None:
    """Both nodes can send a frozen file whose writers cannot map it, also beside a waiting write."""
    data = os.urandom(2 * PAGE + 1)
    here, there = create(data)
    # On older kernels a close waits for the write, so this command must not inherit the file.
    thaw = subprocess.Popen(["sh", "-c", 'read -r _ && "$GFS" thaw "$0"', HERE],
                            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    with opened(here, os.O_WRONLY | os.O_APPEND) as fd, opened(there, os.O_WRONLY), \
            opened(here) as near, opened(there) as far:
        subprocess.run([os.environ["GFS"], "freeze", HERE], check=True, stdout=subprocess.DEVNULL)
        for path in here, there:
            require(send(path), data, "beside an idle writer")
        before = count(WRITE)
        writer = start(lambda: os.write(fd, b"x"))
        while count(WRITE) == before:
            time.sleep(0.01)
        for reader in near, far, near:
            require(send_open(reader), data, "beside a waiting writer")
        thaw.communicate(b"\n")
        assert thaw.returncode == 0, "the freeze has timed out, or a node has written"
        finish([writer])
        for path in here, there:
            require(send(path), data + b"x", "after the thaw")


def truncated() -> None:
    """The other node truncates before or after an append of four requests, and loses no store."""
    here, there = create(bytes(PAGE))
    with opened(here, os.O_WRONLY | os.O_APPEND) as fd, opened(there, os.O_RDWR) as other, \
            mmap.mmap(other, PAGE) as view:
        for i in range(8):
            os.ftruncate(other, PAGE)
            if i % 2 == 0:
                view[0] = i + 1
            before = count(WRITE)
            writer = start(lambda: os.writev(fd, [b"x" * 8] * 1024))
            while count(WRITE) == before:
                os.sched_yield()
            os.ftruncate(other, PAGE)
            finish([writer])
            data = send(here)
            assert len(data) - PAGE in (0, 8192), f"{len(data) - PAGE} bytes of the record"
            require(data[0], i | 1, "the store")


def outlive(end: Callable[[], object], resume: Optional[Callable[[], object]] = None) -> None:
    """Once the other node has written, an open file must not return its old bytes."""
    here, there = create(b"a" * 4 * MIB)
    fd = os.open(here, os.O_RDONLY)
    os.fsync(fd)
    os.pread(fd, 4 * MIB, 0)
    with requests(READ, 0, 0, "the open file"):
        os.pread(fd, 1, 4 * MIB - 1)
    changed = create(b"a" * PAGE)
    os.utime(changed[1])
    uncached, copy = os.open(changed[0], os.O_RDONLY), os.memfd_create("copy")
    os.sendfile(copy, uncached, 0, 1)
    end()
    # The writer's exit comes too late as a sign: it waits to close files of the dead mount.
    result = mmap.mmap(-1, 1)
    writer = start(lambda: result.write_byte(
        os.pwrite(os.open(there, os.O_WRONLY), b"b", 4 * MIB - 1)))
    written = False
    if resume is not None:
        time.sleep(4)
        written = result[0] != 0
        resume()
    assert not written, "the other node has written while the pages were there"
    finish([writer])
    require(result[0], 1, "the other node's write")
    with contextlib.suppress(OSError):
        require(os.pread(fd, 1, 4 * MIB - 1), b"b", "after the end of the mount")
    with contextlib.suppress(OSError):
        require(os.sendfile(copy, uncached, 0, 1), "an error", "sendfile of a dead mount")


def find_teller() -> int:
    return int(subprocess.check_output(["pgrep", "-P", str(SERVER), "-x", "gfs-teller"]))


def find_parent() -> int:
    with open(f"/proc/{SERVER}/stat") as f:
        return int(f.read().rsplit(")", 1)[1].split()[1])


def terminated() -> None:
    """The server leaves the cluster in order, and the teller is late."""
    teller = find_teller()

    def end() -> None:
        os.kill(teller, signal.SIGSTOP)
        await_status(teller, "State:\tT")
        os.kill(SERVER, signal.SIGTERM)
    outlive(end, lambda: os.kill(teller, signal.SIGCONT))


def killed() -> None:
    outlive(lambda: os.kill(SERVER, signal.SIGKILL))


def teller_killed() -> None:
    outlive(lambda: os.kill(find_teller(), signal.SIGKILL))


def killed_with_teller() -> None:
    """Only the parent can act, and is late."""
    parent, teller = find_parent(), find_teller()

    def end() -> None:
        for pid, signo in (parent, signal.SIGSTOP), (SERVER, signal.SIGSTOP), \
                (teller, signal.SIGKILL), (SERVER, signal.SIGKILL):
            os.kill(pid, signo)
            await_status(pid, "State:\tT", "State:\tZ")
    outlive(end, lambda: os.kill(parent, signal.SIGCONT))


CHECKS = {f.__name__: f for f in (kept, reads, writes, synced, mixed, killed_writer, reopen, shrink,
                                  preempted, counters, busy, frozen, frozen_log, truncated,
                                  terminated, killed, teller_killed, killed_with_teller)}
for name in sys.argv[5:]:
    CHECKS[name]()
