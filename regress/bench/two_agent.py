# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""two_agent.py COMMAND...: does the file operations of one node of bench-two.sh.

A line of the standard input is "PROCESSES REPEATS OPERATION; OPERATION...".  An
operation is a method of Agent with its arguments, in which %i is the number of
the repeat and %p that of the process.  The answer is "ok SECONDS COUNT" or
"error TEXT".  COUNT adds up the bytes read and the entries visited.
"""

import ctypes
import fcntl
import mmap
import os
import random
import subprocess
import sys
import time

BLOCK = 4096
CHUNK = 65536
MODES = {"r": os.O_RDONLY, "w": os.O_RDWR | os.O_CREAT,
         "a": os.O_RDWR | os.O_CREAT | os.O_APPEND,
         "direct": os.O_RDWR | os.O_CREAT | os.O_DIRECT}
LIBC = ctypes.CDLL(None, use_errno=True)


class Agent:
    """The operations without a path use the file of the last "open"."""

    def __init__(self) -> None:
        self.fd = -1
        self.count = 0
        self.data = memoryview(mmap.mmap(-1, CHUNK))  # aligned for O_DIRECT
        for offset in range(0, CHUNK, BLOCK):  # the array stores this in little memory
            self.data[offset] = 1

    cd = staticmethod(os.chdir)
    mkdir = staticmethod(os.mkdir)
    rename = staticmethod(os.rename)
    stat = staticmethod(os.stat)
    unlink = staticmethod(os.unlink)

    def node(self, *words: str) -> None:
        """Runs COMMAND with these words, and counts the number that it prints."""
        self.count += int(subprocess.run(
            [*sys.argv[1:], *words], check=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE).stdout or 0)

    def open(self, path: str, mode: str) -> None:
        self.fd = os.open(path, MODES[mode], 0o644)

    def close(self) -> None:
        os.close(self.fd)

    def write(self, size: int) -> None:
        if os.write(self.fd, self.data[:size]) != size:
            raise OSError("short write")

    def pwrite(self, size: int, place: int) -> None:
        if os.pwrite(self.fd, self.data[:size], place * size) != size:
            raise OSError("short write")

    def read(self) -> None:
        while data := os.read(self.fd, CHUNK):
            self.count += len(data)

    def pread(self, size: int, place: int) -> None:
        self.count += len(os.pread(self.fd, size, place * size))

    def truncate(self, size: int) -> None:
        os.ftruncate(self.fd, size)

    def fdatasync(self) -> None:
        os.fdatasync(self.fd)

    def lock(self, byte: int) -> None:
        fcntl.lockf(self.fd, fcntl.LOCK_EX, 1, byte)

    def unlock(self, byte: int) -> None:
        fcntl.lockf(self.fd, fcntl.LOCK_UN, 1, byte)

    def put(self, path: str, size: int, synced: str = "") -> None:
        self.fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        if size > 0:
            self.write(size)
        if synced:
            os.fsync(self.fd)
        self.close()

    def append(self, path: str, size: int) -> None:
        self.fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        self.write(size)
        self.close()

    def get(self, path: str) -> None:
        self.open(path, "r")
        self.read()
        self.close()

    def syncdir(self, path: str) -> None:
        fd = os.open(path, os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)

    def syncfs(self) -> None:
        """FUSE does not pass syncfs(2) on, so a directory is synced too."""
        fd = os.open(".", os.O_RDONLY)
        if LIBC.syncfs(fd) < 0:
            raise OSError(ctypes.get_errno(), "syncfs")
        os.fsync(fd)
        os.close(fd)

    def tree(self, top: str, directories: int) -> None:
        """Each directory gets 2 to 18 files of 0.25 to 64 KiB."""
        sizes = random.Random(1)
        os.mkdir(top)
        for d in range(directories):
            os.mkdir(f"{top}/dir{d}")
            for f in range(2 + d * 7 % 17):
                size = 256 << sizes.randrange(8)
                self.put(f"{top}/dir{d}/file{f}.c", size + sizes.randrange(size))

    def walk(self, path: str, work: str, parent: int | None = None) -> None:
        """Works as du and rm do: first all names, then each entry."""
        fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY, dir_fd=parent)
        for name, is_dir in [(e.name, e.is_dir()) for e in os.scandir(fd)]:
            self.count += work != "drain"
            if work == "stat":
                os.lstat(name, dir_fd=fd)
            if is_dir:
                self.walk(name, work, fd)
            elif work == "drain":
                self.fd = os.open(name, os.O_RDONLY, dir_fd=fd)
                self.read()
                self.close()
            if work != "stat":
                (os.rmdir if is_dir else os.unlink)(name, dir_fd=fd)
        os.close(fd)


def repeat(agent: Agent, operations: str, repeats: int) -> None:
    for i in range(repeats):
        for operation in operations.replace("%i", str(i)).split(";"):
            name, *words = operation.split()
            getattr(agent, name)(*(int(w) if w.isdigit() else w for w in words))


def repeat_in_processes(agent: Agent, operations: str, repeats: int, processes: int) -> None:
    for process in range(processes):
        if os.fork() == 0:
            repeat(agent, operations.replace("%p", str(process)), repeats)
            os._exit(0)
    if any([os.wait()[1] for _ in range(processes)]):
        raise OSError("a process has failed")


def main() -> None:
    agent, pid = Agent(), os.getpid()
    print("ok 0 0", flush=True)
    for line in sys.stdin:
        processes, repeats, operations = line.strip().split(maxsplit=2)
        agent.count, began = 0, time.monotonic()
        try:
            if processes == "1":
                repeat(agent, operations.replace("%p", "0"), int(repeats))
            else:
                repeat_in_processes(agent, operations, int(repeats), int(processes))
            print("ok", time.monotonic() - began, agent.count, flush=True)
        except (OSError, subprocess.CalledProcessError) as error:
            if os.getpid() != pid:
                raise
            print(f"error {operations}: {error}", flush=True)


main()
