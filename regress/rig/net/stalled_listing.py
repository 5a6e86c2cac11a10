# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For listing_test.sh: stops the kernel before it applies a READDIRPLUS reply.

Runs in the directory.  Prints "stalled", and continues at the end of its input.
Exits with 77 without userfaultfd(2).
"""

import ctypes
import fcntl
import mmap
import os
import platform
import struct
import sys
import threading

SIZE: int = 65536
USERFAULTFD, GETDENTS64 = {
    "x86_64": (323, 217), "aarch64": (282, 61),
}.get(platform.machine(), (-1, -1))
UFFDIO_API: int = 0xC018AA3F
UFFDIO_REGISTER: int = 0xC020AA00
libc: ctypes.CDLL = ctypes.CDLL(None)


def call(*args: int) -> int:
    result: int = libc.syscall(*(ctypes.c_long(a) for a in args))
    return result


def address(memory: mmap.mmap) -> int:
    return ctypes.addressof(ctypes.c_char.from_buffer(memory))


def visit_first_part(directory: int) -> None:
    """Behaves like ls -l, so that the next reply has inodes."""
    memory = mmap.mmap(-1, SIZE)
    data = memory[:call(GETDENTS64, directory, address(memory), SIZE)]
    while data:
        os.lstat(data[19:data.index(b"\0", 19)])
        data = data[struct.unpack_from("H", data, 16)[0]:]


def main() -> None:
    faults = call(USERFAULTFD, 0)
    if faults < 0:
        sys.exit(77)
    memory = mmap.mmap(-1, SIZE, flags=mmap.MAP_PRIVATE)
    fcntl.ioctl(faults, UFFDIO_API, struct.pack("3Q", 0xAA, 0, 0))
    fcntl.ioctl(faults, UFFDIO_REGISTER,
                struct.pack("4Q", address(memory), SIZE, 1, 0))
    directory = os.open(".", os.O_RDONLY)
    visit_first_part(directory)
    lister = threading.Thread(
        target=call, args=(GETDENTS64, directory, address(memory), SIZE))
    lister.start()
    os.read(faults, 32)
    print("stalled", flush=True)
    sys.stdin.read()
    os.close(faults)
    lister.join()


main()
