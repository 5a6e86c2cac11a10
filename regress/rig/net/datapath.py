# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For datapath_test.sh: datapath.py CHECK ARGUMENT...  Each check is a function."""

import errno
import fcntl
import mmap
import os
import re
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable

PAGE: int = mmap.PAGESIZE
SETFLAGS: int = 0x40086602
FSSETXATTR: int = 0x401C5820


def mapped(path: str, size: int, sparse: bool = False) -> tuple[int, mmap.mmap]:
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    if sparse:
        os.ftruncate(fd, size)
    else:
        os.pwrite(fd, bytes(size), 0)
    return fd, mmap.mmap(fd, size)


def on_disk(fd: int, path: str) -> bytes:
    """The first page, past the kernel's cache."""
    os.fsync(fd)
    direct = os.open(path, os.O_RDONLY | os.O_DIRECT)
    page = mmap.mmap(-1, PAGE)
    os.preadv(direct, [page], 0)
    os.close(direct)
    return page[:]


def fails(code: int, call: Callable[[], object]) -> bool:
    try:
        call()
    except OSError as e:
        return e.errno == code
    return False


def flags(top: str) -> None:
    """Stores before the flag immutable, or append-only, are kept."""
    for command, flag, form in ((SETFLAGS, 0x10, "l"), (SETFLAGS, 0x20, "l"),
                                (FSSETXATTR, 0x08, "I24x"), (FSSETXATTR, 0x10, "I24x")):
        path = f"{top}/flag-{command}-{flag}"
        fd, m = mapped(path, 2 * PAGE)
        m[:3] = b"new"
        fcntl.ioctl(fd, command, struct.pack(form, flag))
        m.close()
        assert on_disk(fd, path)[:3] == b"new", path


def times(top: str) -> None:
    """A time that is set after a store stays."""
    for by_name in False, True:
        path = f"{top}/time-{by_name}"
        fd, m = mapped(path, 2 * PAGE)
        m[:3] = b"new"
        os.utime(path if by_name else fd, (1000, 2000))
        m.close()
        assert on_disk(fd, path)[:3] == b"new"
        assert os.stat(path).st_mtime == 2000, os.stat(path)


def beside(top: str) -> None:
    """A counter in a mapping survives calls that change other bytes of its page."""
    fd, m = mapped(f"{top}/counter", PAGE)
    source, _ = mapped(f"{top}/source", PAGE)
    word = memoryview(m).cast("q")
    if os.fork() == 0:
        for _ in range(300):
            os.copy_file_range(source, fd, 100, 0, 2000)
            os.pwrite(fd, b"x" * 100, 3000)
        os._exit(0)
    n = 0
    while n % 1000 != 0 or os.waitpid(-1, os.WNOHANG)[0] == 0:
        assert word[0] == n, f"{word[0]} after {n}"
        n += 1
        word[0] = n


def direct(top: str, device: str) -> None:
    """The device has an overwrite with O_DIRECT when the call returns."""
    for size in 512, 8 * PAGE:
        fd = os.open(f"{top}/direct-{size}", os.O_RDWR | os.O_CREAT | os.O_DIRECT)
        block = mmap.mmap(-1, size)
        os.pwrite(fd, block, 0)
        os.fsync(fd)
        block[:] = os.urandom(size)
        os.pwrite(fd, block, 0)
        with open(device, "rb") as f:
            disk = mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ)
        assert disk.find(block[-512:]) != -1, f"{size} bytes are not on the device"


def full(top: str) -> None:
    """A direct write fails with ENOSPC; lost stores are reported by msync and close."""
    fd, m = mapped(f"{top}/sparse", 2 << 20, sparse=True)
    second = os.open(f"{top}/sparse", os.O_RDWR)
    fill = os.open(f"{top}/fill", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    block, written = mmap.mmap(-1, 1 << 20), 0
    while not fails(errno.ENOSPC, lambda: os.pwrite(fill, block, written)):
        written += len(block)
        assert os.fstat(fill).st_size == written, "neither written nor ENOSPC"
    assert os.fstat(fill).st_size == written
    m[:] = b"x" * len(m)
    assert fails(errno.ENOSPC, m.flush), "msync succeeds"
    for descriptor in fd, second:
        assert fails(errno.ENOSPC, lambda: os.close(descriptor)), "close succeeds"
    os.unlink(f"{top}/fill")
    os.close(os.open(f"{top}/sparse", os.O_RDWR))


def lengths(kind: int) -> list[int]:
    """The pieces of a record: many small ones, many that cross pages, or one large one."""
    return ([100] * 300, [1100] * 1024, [(1 << 20) + 1])[kind]


def append(top: str, letter: str, peer: str) -> None:
    """Both nodes begin each kind of record together."""
    for kind in range(3):
        fd = os.open(f"{top}/log-{kind}", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        record = [letter.encode() * n for n in lengths(kind)]
        os.close(os.open(f"{top}/ready-{kind}-{letter}", os.O_CREAT))
        while not os.path.exists(f"{top}/ready-{kind}-{peer}"):
            time.sleep(0.01)
        for i in range((300, 12, 12)[kind]):
            assert os.writev(fd, record) == sum(lengths(kind))
            if i % 50 == 49:
                os.fstat(fd)
        os.close(fd)


def records(top: str) -> None:
    for kind in range(3):
        with open(f"{top}/log-{kind}", "rb") as f:
            runs = [m.end() - m.start() for m in re.finditer(b"a+|b+|\0+", f.read())]
        assert sum(runs) == 2 * (300, 12, 12)[kind] * sum(lengths(kind))
        cut = sum(n % sum(lengths(kind)) != 0 for n in runs)
        assert cut == 0, f"{cut} of {len(runs)} stretches of kind {kind} are cut"


def killed_reader(top: str) -> None:
    """A reader that is killed starts the write-back, which waits for another node."""
    reader = subprocess.Popen(["sh", "-c", f"exec 3<{top}/stored; echo; read x"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert reader.stdout is not None
    reader.stdout.readline()
    fd, m = mapped(f"{top}/stored", 1 << 20, sparse=True)
    print("mapped", flush=True)
    input()
    m[:] = b"x" * len(m)
    reader.terminate()
    print("killed", flush=True)
    reader.wait()
    m.flush()
    os.fsync(fd)


def held_back(a: str, b: str) -> None:
    """On a, one thread truncates the tail while another closes a descriptor; b stores."""
    (fa, ma), (fb, mb) = mapped(f"{a}/held", PAGE), mapped(f"{b}/held", PAGE)
    for n in range(1, 4):
        for i in range(1, 300):  # scattered, so that the truncation takes long
            os.pwrite(fb, b"x", i << 22)
        os.fsync(fb)
        ma[0] = n
        threads = [threading.Thread(target=os.ftruncate, args=(fa, PAGE)),
                   threading.Thread(target=lambda: os.close(os.dup(fa)))]
        for t in threads:
            t.start()
            time.sleep(0.002)
        assert mb[0] == n, "b sees an old page"
        mb[2000] = n
        mb.flush()
        for t in threads:
            t.join()
        assert mb[2000] == n and ma[2000] == n, "b's store is undone"


globals()[sys.argv[1]](*sys.argv[2:])
