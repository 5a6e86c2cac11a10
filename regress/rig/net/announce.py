# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""announce.py readers|earlier HERE THERE: appends under announce=background.

HERE and THERE are two mounts of one volume.  The program prints STOP or CONT.
Its caller sends that signal to the server of THERE, and then creates a file of
that name in the working directory.
"""

import ctypes
import fcntl
import mmap
import os
import sys
import threading
import time
from collections.abc import Callable

LINE = b"x" * 4096
PATIENCE = 60.0
GLANCE = 0.3  # a call that does not wait usually returns within this time


def signal_there(name: str) -> None:
    print(name, flush=True)
    deadline = time.monotonic() + PATIENCE
    while not os.path.exists(name):
        assert time.monotonic() < deadline, f"no {name}"
        time.sleep(0.01)
    os.unlink(name)


def start(call: Callable[[], object]) -> threading.Thread:
    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    return thread


def returns(thread: threading.Thread, seconds: float = PATIENCE) -> bool:
    thread.join(seconds)
    return not thread.is_alive()


def open_log(path: str) -> int:
    return os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT)


def has_line(fd: int, number: int) -> bool:
    """sendfile(2) stops at the kernel's cached size, without a request."""
    with open(os.devnull, "wb") as null:
        return os.sendfile(null.fileno(), fd, number * len(LINE), len(LINE)) == len(LINE)


def exit_after_append(path: str, orders: int, answers: int) -> None:
    """A child: its unlock ignores the parent's appends, and it can exit."""
    log, lock = open_log(path), open_log(path + ".lock")
    fcntl.flock(lock, fcntl.LOCK_EX)
    os.write(answers, b".")
    os.read(orders, 1)
    os.write(log, LINE)
    os.fsync(log)
    os.write(answers, b".")
    os.read(orders, 1)
    fcntl.flock(lock, fcntl.LOCK_UN)
    os.write(log, LINE)
    os._exit(0)


def readers(here: str, there: str) -> None:
    """Appends return beside a stopped reader; fsync, close and unlock wait."""
    orders, answers = os.pipe(), os.pipe()
    child = os.fork()
    if child == 0:
        exit_after_append(f"{here}/exit", orders[0], answers[1])
    os.read(answers[0], 1)
    names = ("fsync", "close", "flock", "fcntl")
    logs = {name: open_log(f"{here}/{name}") for name in names}
    tails = {name: os.open(f"{there}/{name}", os.O_RDONLY) for name in (*names, "exit")}
    lock = open_log(f"{here}/lock")
    fcntl.flock(logs["flock"], fcntl.LOCK_EX)
    fcntl.lockf(lock, fcntl.LOCK_EX)
    os.write(orders[1], b".")
    os.read(answers[0], 1)
    for log in logs.values():
        os.write(log, LINE)
        os.fsync(log)
    signal_there("STOP")
    appends = start(lambda: [os.write(log, LINE) for _ in range(300) for log in logs.values()])
    assert returns(appends), "an append waits for a reader"
    os.write(orders[1], b".")
    assert returns(start(lambda: os.waitpid(child, 0))), "the child cannot unlock or exit"
    calls = {
        "fsync": start(lambda: os.fsync(logs["fsync"])),
        "close": start(lambda: os.close(logs["close"])),
        "flock": start(lambda: fcntl.flock(logs["flock"], fcntl.LOCK_UN)),
        "fcntl": start(lambda: fcntl.lockf(lock, fcntl.LOCK_UN)),
    }
    time.sleep(GLANCE)
    early = [name for name, call in calls.items() if not call.is_alive()]
    assert not early, f"{early} returned before the announcement"
    signal_there("CONT")
    for name, call in calls.items():
        assert returns(call), f"{name} does not return"
        assert has_line(tails[name], 300), f"the reader has an old size after {name}"


def map_ahead(fd: int, size: int) -> int:
    """The module mmap refuses a mapping that is longer than the file."""
    call = ctypes.CDLL(None).mmap
    call.restype = ctypes.c_void_p
    call.argtypes = (ctypes.c_void_p, ctypes.c_size_t, *[ctypes.c_int] * 3, ctypes.c_long)
    address: int = call(None, size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd, 0)
    assert address != ctypes.c_void_p(-1).value, "cannot map the file"
    return address


def earlier(here: str, there: str) -> None:
    """THERE is of an earlier release, and stores into each appended line."""
    lines = 20
    log = open_log(f"{here}/log")
    writer = os.open(f"{there}/log", os.O_RDWR)
    address = map_ahead(writer, lines * len(LINE))
    for n in range(lines):
        os.write(log, LINE)
        ctypes.memset(address + (n + 1) * len(LINE) - 1, ord("y"), 1)
    assert os.pread(log, lines * len(LINE), 0) == (LINE[1:] + b"y") * lines, "a store is lost"
    os.write(log, LINE)
    signal_there("STOP")
    append = start(lambda: os.write(log, LINE))
    assert not returns(append, GLANCE), "the append has not waited for the writer"
    signal_there("CONT")
    assert returns(append), "the append does not return"
    # The earlier release also reaches a reader that has the option.
    log = open_log(f"{there}/reverse")
    tail = os.open(f"{here}/reverse", os.O_RDONLY)
    for n in range(lines):
        os.write(log, LINE)
        assert has_line(tail, n), "the reader has an old size"


if __name__ == "__main__":
    try:
        {"readers": readers, "earlier": earlier}[sys.argv[1]](*sys.argv[2:])
    finally:
        print("CONT", flush=True)
