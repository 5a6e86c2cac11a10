# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""watch_count.py FILE DIARY COUNTED...: reads the number of counter.c through the cache.

COUNTED are the diaries of the counters.  A number below one that they have acknowledged
is printed.  DIARY gets a line only for a read that the kernel has answered by itself.
"""

import os
import resource
import sys
import time

WIDTH = 20
TURNS = 100


def read_acknowledged() -> int:
    most = 0
    for path in filter(os.path.exists, sys.argv[3:]):
        with open(path, "rb") as diary:
            diary.seek(max(0, os.path.getsize(path) - 2 * WIDTH))
            most = max([most] + [int(line) for line in diary.read().split(b"\n")[:-1] if line])
    return most


def count_sleeps() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw


def main() -> None:
    os.utime(sys.argv[1])  # a node caches a file that it has changed last
    fd = os.open(sys.argv[1], os.O_RDONLY)
    misses = 0
    with open(sys.argv[2], "a", buffering=1) as diary:
        for _ in range(TURNS):
            least, sleeps = read_acknowledged(), count_sleeps()
            number = int(os.pread(fd, WIDTH, 0) or 0)
            misses = 0 if count_sleeps() == sleeps else misses + 1
            if number < least:
                print(f"{sys.argv[2]}: {number} was read after {least} was acknowledged", flush=True)
            if misses == 0:
                print(number, file=diary)
            elif misses == TURNS // 10:  # a local writer has kept this open from the cache
                return
            time.sleep(0.05)


main()
