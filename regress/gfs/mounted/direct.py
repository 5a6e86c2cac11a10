# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""Uses O_DIRECT as virtual machines and databases do.

direct.py counts FILE SYS [PIDS]
				compares requests with the counters of the disk SYS;
				with PIDS, counts only the bytes that those read
direct.py kinds DIR		sends the requests that must use the cache
direct.py async FILE N		submits N writes with io_submit(2), and waits
direct.py threads FILE N	the same with N threads in pwrite(2)
direct.py mix FILE FILE		mixes all kinds of access through two mounts
"""

import ctypes
import fcntl
import mmap
import os
import platform
import random
import struct
import sys
import threading
from collections.abc import Callable

BLOCK: int = 4096
ROUNDS: int = 50
PUNCH: int = 3  # FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE
# io_setup, io_submit and io_getevents; other machines have the generic numbers.
AIO: dict[str, tuple[int, int, int]] = {
    "x86_64": (206, 209, 208),
    "ppc64le": (227, 230, 229),
    "s390x": (243, 246, 245),
}
libc: ctypes.CDLL = ctypes.CDLL(None, use_errno=True)


def expect(what: str, got: object, want: object) -> None:
    if got != want:
        sys.exit(f"{what}: {got!r:.70} instead of {want!r:.70}")


def aligned(data: bytes) -> mmap.mmap:
    buf = mmap.mmap(-1, len(data))
    buf.write(data)
    return buf


def put(fd: int, data: bytes, off: int) -> None:
    expect("write", os.pwrite(fd, aligned(data), off), len(data))


def get(fd: int, size: int, off: int) -> bytes:
    buf = mmap.mmap(-1, size)
    return buf[: os.preadv(fd, [buf], off)]


def count_read_bytes(pid: str) -> int:
    with open(f"/proc/{pid}/io", encoding="ascii") as f:
        return int(dict(line.split(":") for line in f)["read_bytes"])


def counts(path: str, disk: str, pids: str = "") -> None:
    def counters() -> list[int]:
        with open(disk + "/stat", encoding="ascii") as f:
            v = [int(word) for word in f.read().split()]
        # Another test's search for a UUID reads one block of every disk.
        read = sum(map(count_read_bytes, pids.split())) if pids else v[2] * 512
        return [v[0], read, v[6] * 512, v[15]]

    def each(what: str, call: Callable[[int], object], want: list[int]) -> None:
        before = counters()
        for i in range(ROUNDS):
            call(i * 2 * BLOCK)
        # A request of small blocks may lie on both sides of an indirect block.
        got = [round((b - a) / ROUNDS) for a, b in zip(before, counters())]
        expect(what + ": reads, bytes read, bytes written, flushes", got, want)

    def put_and_sync(off: int) -> None:
        put(fd, data, off)
        os.fdatasync(fd)

    data = os.urandom(BLOCK)
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    dsync = os.open(path, os.O_RDWR | os.O_DIRECT | os.O_DSYNC)
    put(fd, bytes(2 * ROUNDS * BLOCK), 0)
    os.fsync(fd)
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_DIRECT)
    each("write", lambda off: put(fd, data, off), [0, 0, BLOCK, 0])
    for _ in range(2):
        each("read", lambda off: expect("data", get(fd, BLOCK, off), data), [1, BLOCK, 0, 0])
    each("write and fdatasync", put_and_sync, [0, 0, BLOCK, 1])
    # On a local volume the kernel adds an fdatasync of its own.
    before = counters()
    put(dsync, data, 0)
    expect("O_DSYNC flushes", counters()[3] > before[3], True)
    fcntl.fcntl(fd, fcntl.F_SETFL, 0)
    each("buffered write", lambda off: put(fd, data, off), [0, 0, 0, 0])


def kinds(folder: str) -> None:
    path = folder + "/kinds"
    fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_DIRECT, 0o640)
    expect("new file", os.fstat(fd), os.stat(path))
    expect("mode", os.fstat(fd).st_mode, 0o100640)
    copy = bytearray()
    # Stuffed, growing, past the end, in a hole, unaligned, in place, large.
    for off, size in [(0, 512), (0, 512), (0, 3 * BLOCK), (9 * BLOCK, BLOCK),
                      (5 * BLOCK, BLOCK), (100, 7), (BLOCK, BLOCK + 1), (512, 512),
                      (BLOCK, BLOCK), (0, 3 << 20), (BLOCK, 2 << 20), (3 << 20, 5)]:
        data = os.urandom(size)
        put(fd, data, off)
        copy.extend(bytes(max(0, off + size - len(copy))))
        copy[off : off + size] = data
        expect(f"direct read after {size} at {off}", get(fd, 4 << 20, 0), copy)
        with open(path, "rb") as f:
            expect(f"read after {size} at {off}", f.read(), copy)
    expect("read past the end", get(fd, BLOCK, 8 << 20), b"")
    os.ftruncate(fd, BLOCK)
    put(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_DIRECT), b"a" * BLOCK, 0)
    expect("append", get(fd, 3 * BLOCK, 0), copy[:BLOCK] + b"a" * BLOCK)
    os.chmod(path, 0o6777)
    os.setuid(65534)
    put(fd, b"s" * BLOCK, 0)
    expect("mode after a write", os.fstat(fd).st_mode, 0o100777)


def write_async(path: str, n: int) -> None:
    setup, submit, getevents = AIO.get(platform.machine(), (0, 2, 4))
    fd = os.open(path, os.O_WRONLY | os.O_DIRECT)
    buf = aligned(b"w" * BLOCK)
    address = ctypes.addressof(ctypes.c_char.from_buffer(buf))
    context, count = ctypes.c_ulong(), ctypes.c_long(n)
    blocks = [struct.pack("QQHhIQQq16x", 0, 0, 1, 0, fd, address, BLOCK, 2 * i * BLOCK)
              for i in range(n)]
    events = ctypes.create_string_buffer(32 * n)
    expect("io_setup", libc.syscall(setup, count, ctypes.byref(context)), 0)
    expect("io_submit", libc.syscall(submit, context, count, (ctypes.c_char_p * n)(*blocks)), n)
    expect("io_getevents", libc.syscall(getevents, context, count, count, events, None), n)
    expect("results", {e[2] for e in struct.iter_unpack("QQqq", events.raw)}, {BLOCK})


def write_threads(path: str, n: int) -> None:
    fd = os.open(path, os.O_WRONLY | os.O_DIRECT)
    done: list[int] = []

    def write(off: int) -> None:
        put(fd, b"t" * BLOCK, off)
        done.append(off)

    threads = [threading.Thread(target=write, args=(2 * i * BLOCK,)) for i in range(n)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    expect("writes", len(done), n)


def mix(paths: list[str]) -> None:
    """One writer checks each change, while other threads keep refilling the caches."""
    size, stop = 8 * BLOCK, threading.Event()
    plain = [os.open(p, os.O_RDWR | os.O_CREAT) for p in paths]
    direct = [os.open(p, os.O_RDWR | os.O_DIRECT) for p in paths]
    put(plain[0], bytes(size), 0)
    try:
        maps = [mmap.mmap(fd, size) for fd in plain]
    except OSError:  # before Linux 6.6
        maps = []

    def disturb(fd: int) -> None:
        while not stop.wait(0.0002):
            get(fd, size, 0)

    for fd in plain:
        threading.Thread(target=disturb, args=(fd,), daemon=True).start()
    r, copy, node = random.Random(1), bytearray(size), 0
    for i in range(int(os.environ.get("ROUNDS", "400"))):
        node ^= r.randrange(8) == 0
        n = 512 * r.randrange(1, 17)
        off = 512 * r.randrange((size - n) // 512 + 1)
        data, how = r.randbytes(n), r.randrange(8)
        if how == 0:
            data = bytes(n)
            expect("punch", libc.fallocate64(plain[node], PUNCH, ctypes.c_int64(off),
                                             ctypes.c_int64(n)), 0)
        elif how == 1 and maps:
            maps[node][off : off + n] = data
        else:
            put((plain if how < 4 else direct)[node], data, off)
        copy[off : off + n] = data
        reader, way = node ^ (r.randrange(8) == 0), r.randrange(4)
        if way == 0 and maps:
            expect(f"mapping in round {i}", maps[reader][:], copy)
        elif way < 3:
            expect(f"read in round {i}", get((plain, direct)[way % 2][reader], size, 0), copy)
    stop.set()


def main(what: str, *args: str) -> None:
    if what == "counts":
        counts(*args)
    elif what == "kinds":
        kinds(*args)
    elif what == "mix":
        mix(list(args))
    else:
        {"async": write_async, "threads": write_threads}[what](args[0], int(args[1]))


main(*sys.argv[1:])
