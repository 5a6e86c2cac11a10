# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Run in a volume, as a user with a limit of 1 MB.  Stores into the holes of a
# mapped file must stop with SIGBUS, and everything else must keep working.

import mmap
import os
import signal

STEP = 1 << 18
STEPS = 128


def store(fd: int, step: int) -> None:
    with mmap.mmap(fd, STEP, offset=step * STEP) as m:
        m[:] = b"x" * STEP
        m.flush()


def fill(name: str, reopen: bool) -> int:
    """Returns how a child has ended that stores into every step of the file."""
    pid = os.fork()
    if pid == 0:
        fd = os.open(name, os.O_RDWR)
        for step in range(STEPS):
            store(fd, step)
            if reopen:
                os.close(fd)
                fd = os.open(name, os.O_RDWR)
        os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


for reopen in False, True:
    name = f"db{reopen}"
    fd = os.open(name, os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, STEPS * STEP)
    status = fill(name, reopen)
    kb = os.fstat(fd).st_blocks // 2
    assert status == -signal.SIGBUS, f"status {status} with {kb} KB"
    assert 1024 <= kb < STEPS * STEP // 2048, f"{kb} KB"
    # Blocks that exist can be mapped, and holes can be read.
    assert os.pread(fd, 3 * STEP, 0) == b"x" * (3 * STEP)
    store(fd, 0)
    reader = os.open(name, os.O_RDONLY)
    with mmap.mmap(reader, 0, prot=mmap.PROT_READ) as m:
        assert m[-1] == 0
    os.close(reader)
    # The owner can make room, and go on.
    os.ftruncate(fd, 0)
    os.ftruncate(fd, STEP)
    store(fd, 0)
    os.ftruncate(fd, 0)
    os.close(fd)
