# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For early_test.sh: every kind of file operation, in a new directory.

"early.py run NAME" prints each step before it starts, and leaves files in NAME.
"early.py check NAME" compares those files.
"""

import fcntl
import mmap
import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

BLOCK: bytes = bytes(range(256)) * 16
MIB: int = 1 << 20
FILES: int = 100


def data_steps(mappings: bool) -> Iterator[str]:
    yield "extend"
    fd = os.open("image", os.O_RDWR | os.O_CREAT)
    for _ in range(4):
        os.write(fd, BLOCK * 256)
    yield "fsync"
    os.fsync(fd)
    yield "fallocate"
    os.posix_fallocate(fd, 4 * MIB, 4 * MIB)
    yield "truncate"
    os.ftruncate(fd, 2 * MIB)
    os.ftruncate(fd, 3 * MIB)
    yield "O_DIRECT"
    direct = os.open("image", os.O_RDWR | os.O_DIRECT | os.O_DSYNC)
    aligned = mmap.mmap(-1, MIB)
    aligned.write(BLOCK * 256)
    for offset in 0, 3 * MIB:
        os.pwrite(direct, aligned, offset)
    os.close(direct)
    yield "mmap"
    if mappings:
        with mmap.mmap(fd, 4 * MIB) as pages:
            pages[2 * MIB:3 * MIB] = BLOCK * 256
            pages.flush()
    else:
        os.pwrite(fd, BLOCK * 256, 2 * MIB)
    yield "fcntl"
    fcntl.lockf(fd, fcntl.LOCK_EX)
    yield "flock"
    fcntl.flock(fd, fcntl.LOCK_EX)
    yield "close"
    os.close(fd)


def name_steps() -> Iterator[str]:
    yield "create"
    for sub in "kept", "gone":
        os.mkdir(sub)
        for i in range(FILES):
            Path(f"{sub}/{i}").write_bytes(BLOCK * (i % 3))
    yield "append"
    with open("kept/0", "ab") as file:
        file.write(BLOCK)
    yield "rename"
    os.rename("kept/1", "kept/0")
    os.rename("gone/1", "kept/1")
    yield "link"
    os.link("kept/2", "gone/link")
    os.symlink("kept/2", "gone/symlink")
    yield "xattr"
    os.setxattr("image", "user.large", BLOCK * 3)
    os.setxattr("image", "user.small", b"x")
    os.removexattr("image", "user.large")
    yield "chmod"
    os.chmod("image", 0o600)
    yield "O_TMPFILE"
    os.close(os.open(".", os.O_RDWR | os.O_TMPFILE))
    yield "remove"
    shutil.rmtree("gone")
    yield "statfs"
    assert os.statvfs(".").f_bfree > 0


def check() -> None:
    assert Path("image").read_bytes() == BLOCK * 1024
    assert os.listxattr("image") == ["user.small"]
    assert sorted(os.listdir()) == ["image", "kept"]
    for i in range(FILES):
        assert Path(f"kept/{i}").read_bytes() == BLOCK * (i % 3 if i else 1), i


def main(command: str, name: str) -> None:
    if command == "run":
        print("mkdir", flush=True)
        os.mkdir(name)
    os.chdir(name)
    if command == "run":
        release = tuple(int(n) for n in os.uname().release.split(".")[:2])
        for steps in data_steps(release >= (6, 6)), name_steps():
            for step in steps:
                print(step, flush=True)
    check()


main(*sys.argv[1:])
