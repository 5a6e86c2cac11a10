# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""spool.py COMMAND...: the deliveries of spool_test.sh, in the current directory.

COMMAND prints the number of the disk's flushes.  SPOOL is spool or nospool.
"""

import itertools
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

NAMES = map(str, itertools.count())


def count_flushes() -> int:
    return int(subprocess.check_output(sys.argv[1:]))


def move_mail() -> None:
    name = next(NAMES)
    with open(f"tmp/{name}", "wb") as mail:
        os.fsync(mail.fileno())
    os.rename(f"tmp/{name}", f"new/{name}")


def deliver_mail(_: int) -> None:
    move_mail()
    fd = os.open("new", os.O_RDONLY)
    os.fdatasync(fd)
    os.close(fd)


def open_spool() -> int:
    """Returns a descriptor whose open has committed."""
    for _ in range(20):
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(deliver_mail, range(8)))
        move_mail()
        before = count_flushes()
        fd = os.open("new", os.O_RDONLY)
        if count_flushes() > before:
            return fd
        os.close(fd)
    sys.exit("no open of the spool has committed")


def check_default() -> None:
    """Without the option, the fsync saves the changes of other threads too."""
    with ThreadPoolExecutor(8) as pool:
        for _ in range(5):
            list(pool.map(deliver_mail, range(8)))
            move_mail()
            fd = os.open("new", os.O_RDONLY)
            before = count_flushes()
            pool.submit(os.mkdir, f"other{next(NAMES)}").result()
            os.fsync(fd)
            if count_flushes() == before:
                sys.exit("the fsync has omitted a change of another thread")
            os.close(fd)


def main() -> None:
    os.mkdir("tmp")
    os.mkdir("new")
    if os.environ["SPOOL"] == "nospool":
        check_default()
        return
    fd = open_spool()
    before = count_flushes()
    os.mkdir("other")
    os.fsync(fd)
    if count_flushes() == before:
        sys.exit("the fsync has omitted a change of its own thread")


main()
