# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors

"""Locks ranges of files, for plock_test.sh.

plocks.py FILE ACTION [START [LEN]]
    hold    locks the range, waiting for it, says "held" and sleeps
    again   as hold, but repeats the request 50 times a second
    try     locks the range if that is possible, says "held" or why not
    alarm   waits for the range for half a second, then says why not
    test    prints "free", or the type, range and process of the conflict
    ofd     as hold, but the lock belongs to the open file
    late    waits for the range in a thread, closes the file elsewhere when FILE.close
            exists, says "closed", and "held" when it has the lock, and sleeps
    cross   locks byte 0, waits for "go" to exist, then for byte 1
    back    locks byte 1, makes "go", then waits for byte 0
    count   adds 1 to the number in the file, 300 times, under a lock
    busy    holds byte 2 and counts under a lock of byte 0 until FILE.stop exists; says
            "held" after 50 times, and how often at the end
    add     counts under a lock of byte 0, LEN times
    pairs   takes and releases a lock of fcntl(2) and one of flock(2), LEN times each
    open    opens and closes the file 2000 times
    fast    locks and unlocks for a second, says how often
    crowd   locks byte 0 and has LEN threads wait for it, says "held", releases it when
            FILE.go exists, and says how many got it and how many an error
    turns   ends a lock in every way that closes a file, LEN times each, and then asks for
            it through FILE.other without waiting; says the ways that were refused
    storm   locks ranges until that fails, says how many and why no more, then why the
            first one cannot be cut in two, then "held", and sleeps
"""

import collections
import errno
import fcntl
import os
import resource
import signal
import struct
import sys
import threading
import time
from collections.abc import Callable

FLOCK = "hhqqi4x"
F_OFD_GETLK = 36
F_OFD_SETLK = 37
F_OFD_SETLKW = 38


def set_lock(fd: int, command: int, sort: int, start: int, length: int) -> bytes:
    """One call of fcntl(2)."""
    lock = struct.pack(FLOCK, sort, os.SEEK_SET, start, length, 0)
    return fcntl.fcntl(fd, command, lock)


def say(text: str) -> None:
    """A line, at once."""
    print(text, flush=True)


def wait_for(path: str) -> None:
    """Until another process has made it."""
    while not os.path.exists(path):
        time.sleep(0.01)


def test(fd: int, start: int, length: int) -> None:
    """Prints the conflicting lock."""
    found = struct.unpack(
        FLOCK, set_lock(fd, fcntl.F_GETLK, fcntl.F_WRLCK, start, length)
    )
    if found[0] == fcntl.F_UNLCK:
        say("free")
    else:
        sort = "write" if found[0] == fcntl.F_WRLCK else "read"
        say(f"{sort} {found[2]} {found[3]} {found[4]}")


def count(fd: int, times: int, length: int) -> None:
    """Increments the file's number under a lock of that length."""
    for _ in range(times):
        set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, length)
        number = int(os.pread(fd, 20, 0) or b"0")
        os.pwrite(fd, b"%d" % (number + 1), 0)
        set_lock(fd, fcntl.F_SETLK, fcntl.F_UNLCK, 0, length)


def busy(fd: int, path: str) -> None:
    """The mount decides most of these locks, the one of byte 2 too."""
    count(fd, 50, 1)
    set_lock(fd, fcntl.F_SETLK, fcntl.F_WRLCK, 2, 1)
    say("held")
    times = 50
    while not os.path.exists(path + ".stop"):
        count(fd, 1, 1)
        times += 1
        time.sleep(0.005)
    say(str(times))


def pairs(fd: int, times: int) -> None:
    """Four calls each time."""
    for _ in range(times):
        set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1)
        fcntl.flock(fd, fcntl.LOCK_EX)
        set_lock(fd, fcntl.F_SETLK, fcntl.F_UNLCK, 0, 1)
        fcntl.flock(fd, fcntl.LOCK_UN)


def late(fd: int, path: str, start: int, length: int) -> None:
    """The lock comes after the process has closed the file once."""
    thread = threading.Thread(
        target=set_lock, args=(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, start, length)
    )
    thread.start()
    wait_for(path + ".close")
    os.close(os.open(path, os.O_RDONLY))
    say("closed")
    thread.join()
    say("held")
    time.sleep(600)


def fast(fd: int) -> None:
    """Locks and unlocks for a second."""
    end = time.monotonic() + 1
    n = 0
    while time.monotonic() < end:
        set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1)
        set_lock(fd, fcntl.F_SETLK, fcntl.F_UNLCK, 0, 1)
        n += 1
    say(f"{n} locks in a second")


def cross(fd: int, first: int, path: str) -> None:
    """Half of a deadlock."""
    set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, first, 1)
    if first == 0:
        say("held")
        wait_for(path + ".go")
    else:
        with open(path + ".go", "w", encoding="ascii"):
            pass
    set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 1 - first, 1)
    say("both")


def attempt(fd: int, command: int, sort: int, start: int, length: int) -> str:
    """As set_lock(), but returns "granted" or the errno name."""
    try:
        set_lock(fd, command, sort, start, length)
    except OSError as e:
        return errno.errorcode[e.errno or 0]
    return "granted"


def crowd(fd: int, path: str, size: int) -> None:
    """Each thread has an open file of its own, and so is an owner of locks."""
    results: list[str] = []

    def one(own: int) -> None:
        results.append(attempt(own, F_OFD_SETLKW, fcntl.F_WRLCK, 0, 1))
        os.close(own)

    resource.setrlimit(resource.RLIMIT_NOFILE, (size + 64, size + 64))
    threading.stack_size(256 * 1024)
    set_lock(fd, F_OFD_SETLK, fcntl.F_WRLCK, 0, 1)
    threads = [
        threading.Thread(target=one, args=(os.open(path, os.O_RDWR),))
        for _ in range(size)
    ]
    say("held")
    for thread in threads:
        thread.start()
    wait_for(path + ".go")
    set_lock(fd, F_OFD_SETLK, fcntl.F_UNLCK, 0, 1)
    for thread in threads:
        thread.join()
    say(", ".join(f"{n} {r}" for r, n in sorted(collections.Counter(results).items())))


def storm(fd: int) -> None:
    """The ranges do not touch, or they would become one."""
    n = 0
    while (why := attempt(fd, fcntl.F_SETLK, fcntl.F_WRLCK, 4 * n, 3)) == "granted":
        n += 1
    say(f"{n} {why}")
    say(attempt(fd, fcntl.F_SETLK, fcntl.F_UNLCK, 1, 1))
    say("held")
    time.sleep(600)


def take(fd: int, kind: str, wait: bool) -> bool:
    """A lock of the open file, of one kind or both.  False: it is refused."""
    try:
        if kind == "test" and not wait:
            found = set_lock(fd, F_OFD_GETLK, fcntl.F_WRLCK, 0, 0)
            return bool(struct.unpack(FLOCK, found)[0] == fcntl.F_UNLCK)
        if kind in ("flock", "both"):
            fcntl.flock(fd, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        if kind != "flock":
            set_lock(fd, F_OFD_SETLKW if wait else F_OFD_SETLK, fcntl.F_WRLCK, 0, 0)
    except BlockingIOError:
        return False
    return True


def by_close(path: str, kind: str, _: int) -> None:
    """The only descriptor is closed."""
    fd = os.open(path, os.O_RDONLY if kind == "flock" else os.O_RDWR)
    take(fd, kind, True)
    os.close(fd)


def by_last_close(path: str, kind: str, other: int) -> None:
    """The lock outlives the first of two descriptors."""
    fd = os.open(path, os.O_RDWR)
    take(fd, kind, True)
    os.close(os.dup(fd))
    if take(other, kind, False):
        sys.exit(f"{kind}: the lock has gone with the first descriptor")
    os.close(fd)


def by_kill(path: str, kind: str, _: int) -> None:
    """Its process is killed, and waited for."""
    if os.fork() == 0:
        take(os.open(path, os.O_RDWR), kind, True)
        os.kill(os.getpid(), signal.SIGKILL)
    os.wait()


def turns(path: str, rounds: int) -> None:
    """FILE.other is a link to the same file, through this mount or another one."""
    ways: list[Callable[[str, str, int], None]] = [by_close, by_last_close, by_kill]
    refused: collections.Counter[str] = collections.Counter()
    for way in ways:
        for kind in ("flock", "ofd", "both", "test") * rounds:
            other = os.open(path + ".other", os.O_RDWR)
            way(path, kind, other)
            if not take(other, kind, False):
                refused[f"{way.__name__} {kind}"] += 1
            os.close(other)
    say(f"refused: {dict(refused)}")


def act(path: str, action: str, start: int, length: int) -> None:
    """Runs the action of the command line."""
    fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o644)
    if action in ("hold", "ofd"):
        command = F_OFD_SETLKW if action == "ofd" else fcntl.F_SETLKW
        set_lock(fd, command, fcntl.F_WRLCK, start, length)
        say("held")
        time.sleep(600)
    elif action == "again":
        while True:
            set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, start, length)
            say("held")
            time.sleep(0.02)
    elif action == "try":
        set_lock(fd, fcntl.F_SETLK, fcntl.F_WRLCK, start, length)
        say("held")
    elif action == "alarm":
        signal.signal(signal.SIGALRM, lambda *_: sys.exit("interrupted"))
        signal.setitimer(signal.ITIMER_REAL, 0.5)
        set_lock(fd, fcntl.F_SETLKW, fcntl.F_WRLCK, start, length)
        say("held")
    elif action == "test":
        test(fd, start, length)
    elif action == "late":
        late(fd, path, start, length)
    elif action == "count":
        count(fd, 300, 0)
    elif action == "add":
        count(fd, length, 1)
    elif action == "busy":
        busy(fd, path)
    elif action == "pairs":
        pairs(fd, length)
    elif action == "fast":
        fast(fd)
    elif action == "crowd":
        crowd(fd, path, length)
    elif action == "turns":
        turns(path, length)
    elif action == "storm":
        storm(fd)
    elif action == "open":
        for _ in range(2000):
            os.close(os.open(path, os.O_RDONLY))
    else:
        cross(fd, 0 if action == "cross" else 1, path)


def main() -> None:
    """Prints an error as its errno name."""
    start = int(sys.argv[3]) if len(sys.argv) > 3 else 0
    length = int(sys.argv[4]) if len(sys.argv) > 4 else 1
    try:
        act(sys.argv[1], sys.argv[2], start, length)
    except OSError as e:
        # EDEADLK and EDEADLOCK have the same number.
        say("EDEADLK" if e.errno == errno.EDEADLK else errno.errorcode[e.errno or 0])


main()
