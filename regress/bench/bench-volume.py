#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""bench-volume.py BUILD: mkfs.gfs and fsck.gfs beside gfs2-utils, and a scrub.

The volumes are sparse files in BUILD, which need 3 GB, and are cold at each
start.  The environment may set GB (4096), FILES (200000), REPS (3) and ROWS
("mkfs empty files scrub").  Our figures are medians of REPS runs; gfs2-utils
runs once.  A request is a system call that reads or writes the image.
"""

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Callable, List, NamedTuple

BUILD = os.path.abspath(sys.argv[1])
SCRIPT = os.path.abspath(__file__)
GB = int(os.environ.get("GB", 4096))
FILES = int(os.environ.get("FILES", 200000))
REPS = int(os.environ.get("REPS", 3))
ROWS = os.environ.get("ROWS", "mkfs empty files scrub").split()
MKFS = ["-O", "-q", "-p", "lock_nolock", "-j", "3", "image"]
CALLS = "read,pread64,preadv,preadv2,write,pwrite64,pwritev,pwritev2"


class Cost(NamedTuple):
    cpu: float
    wall: float
    megabytes: float
    requests: float


def ours(program: str) -> str:
    return f"{BUILD}/sbin/{program}"


def blank(gigabytes: int) -> None:
    with open("image", "wb") as image:
        image.truncate(gigabytes << 30)


def cool() -> None:
    with open("image", "rb") as image:
        os.fsync(image.fileno())
        os.posix_fadvise(image.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(argv: List[str]) -> Cost:
    """time(1) reports the memory, since a child inherits this process's peak."""
    began = time.monotonic()
    with open("output", "w") as output:
        child = subprocess.Popen(["time", "-f", "%M", "-o", "memory"] + argv,
                                 stdout=output, stderr=output)
    os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
    wall = time.monotonic() - began
    with open(f"/proc/{child.pid}/io") as io:
        calls = sum(int(line.split()[1]) for line in io if line.startswith("sysc"))
    _, status, usage = os.wait4(child.pid, 0)
    child.returncode = status
    if status != 0:
        with open("output") as output:
            sys.exit(f"bench-volume: {' '.join(argv)} has failed:\n{output.read()}")
    with open("memory") as memory:
        return Cost(usage.ru_utime + usage.ru_stime, wall,
                    int(memory.read()) / 1024, calls)


def measure_ours(argv: List[str], prepare: Callable[[], None]) -> Cost:
    """/proc also counts the wake-ups of our threads, so strace(1) counts."""
    runs = []
    for _ in range(REPS):
        prepare()
        runs.append(measure(argv))
    prepare()
    measure(["strace", "-f", "--seccomp-bpf", "-c", "-U", "calls,name", "-o", "calls",
             "-P", os.path.abspath("image"), "-e", f"trace={CALLS}"] + argv)
    with open("calls") as calls:
        requests = int(calls.readlines()[-1].split()[0])
    return Cost(*(statistics.median(c) for c in zip(*runs)))._replace(requests=requests)


def row(work: str, mine: float, other: float, aim: str = "", met: bool = False) -> None:
    def text(n: float) -> str:
        return f"{n:,.0f}" if n >= 100 else f"{n:.2f}"

    verdict = "" if not aim else "met" if met else "MISSED"
    print(f"{work:44} {text(mine):>8} {text(other):>10}  {aim:13} {verdict}".rstrip(),
          flush=True)


def share(work: str, mine: float, other: float, part: int) -> None:
    row(work, mine, other, f"1/{part} of it", mine * part <= other)


def bench_mkfs() -> None:
    mine = measure_ours([ours("mkfs.gfs")] + MKFS, lambda: blank(GB))
    blank(GB)
    other = measure(["mkfs.gfs2"] + MKFS)
    share(f"mkfs, {GB} GB: CPU seconds", mine.cpu, other.cpu, 3)
    share("  requests", mine.requests, other.requests, 20)
    row("  elapsed seconds", mine.wall, other.wall)


def check() -> Cost:
    return measure_ours([ours("fsck.gfs"), "-n", "image"], cool)


def check_other() -> Cost:
    cool()
    return measure(["fsck.gfs2", "-n", "image"])


def bench_empty() -> None:
    if "mkfs" not in ROWS:
        blank(GB)
        measure(["mkfs.gfs2"] + MKFS)
    mine, other = check(), check_other()
    share(f"check, {GB} GB, empty: CPU seconds", mine.cpu, other.cpu, 6)
    row("  memory, MB", mine.megabytes, other.megabytes, "48", mine.megabytes <= 48)
    row("  requests", mine.requests, other.requests)
    row("  elapsed seconds", mine.wall, other.wall)


def add_files(first: int, end: int) -> None:
    """A directory has 1,000 files; one in 16 is too large for its inode's block."""
    os.makedirs("mnt", exist_ok=True)
    subprocess.run([ours("mount.gfs"), "image", "mnt"], check=True)
    try:
        for i in range(first, end):
            if i % 1000 == 0:
                os.mkdir(f"mnt/{i // 1000}")
            with open(f"mnt/{i // 1000}/file{i}", "wb", buffering=0) as file:
                file.write(bytes(100 if i % 16 else 20000))
    finally:
        subprocess.run([ours("umount.gfs"), "mnt"], check=True)


def bench_files() -> None:
    blank(20)
    measure(["mkfs.gfs2"] + MKFS)
    add_files(0, FILES // 10)
    few, other_few = check(), check_other()
    add_files(FILES // 10, FILES)
    mine, other = check(), check_other()
    share(f"check, {FILES:,} files: CPU seconds", mine.cpu, other.cpu, 2)
    share("  requests", mine.requests, other.requests, 40)
    row("  memory, MB", mine.megabytes, other.megabytes)
    row("  elapsed seconds", mine.wall, other.wall)
    row(f"  CPU time, relative to {FILES // 10:,} files", mine.cpu / few.cpu,
        other.cpu / other_few.cpu, "11", mine.cpu <= 11 * few.cpu)
    row(f"  elapsed time, relative to {FILES // 10:,} files", mine.wall / few.wall,
        other.wall / other_few.wall, "11", mine.wall <= 11 * few.wall)


def bench_scrub() -> None:
    script = os.path.join(os.path.dirname(SCRIPT), "volume-scrub.sh")
    said = subprocess.check_output(["sh", script, BUILD], text=True)
    alone, beside = map(float, said.splitlines()[-1].split())
    print(f"{'three writers':44} {'scrub':>8} {'no scrub':>10}")
    row("  synced changes per second", beside, alone, "80 % of it", beside >= 0.8 * alone)


def main() -> None:
    benches = {"mkfs": bench_mkfs, "empty": bench_empty, "files": bench_files,
               "scrub": bench_scrub}
    if os.geteuid() != 0:
        sys.exit("bench-volume: run it as root: it mounts volumes")
    if not set(ROWS) <= set(benches):
        sys.exit(f"bench-volume: ROWS may have: {' '.join(benches)}")
    for program in "mkfs.gfs2", "fsck.gfs2", "strace", "time":
        path = shutil.which(program)
        if path is None or "gfs2" not in os.path.realpath(path) and "gfs2" in program:
            sys.exit(f"bench-volume: needs {program}: install gfs2-utils, strace and time")
    print(f"{'work':44} {'ours':>8} {'gfs2-utils':>10}  {'aim':13} verdict")
    with tempfile.TemporaryDirectory(prefix="bench-volume.", dir=BUILD) as folder:
        os.chdir(folder)
        for name, bench in benches.items():
            if name in ROWS:
                bench()


main()
