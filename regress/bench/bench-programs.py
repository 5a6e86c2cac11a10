# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""Measures the rows of bench-programs.sh, inside the node that has the mounts.

    bench-programs.py rows                   prints the names that ROWS selects
    bench-programs.py run FOLDER SYSTEM...   prints the table

The processor time is that of all processes of the node, except this one.
"""

import contextlib
import os
import resource
import statistics
import struct
import subprocess
import sys
import time
from typing import Dict, List, NamedTuple, Tuple

from program_rows import AIMS, ROWS, Broken, Row, System, Work

OPCODES = {
    1: "lookup", 3: "getattr", 4: "setattr", 5: "readlink", 9: "mkdir", 10: "unlink",
    11: "rmdir", 12: "rename", 14: "open", 15: "read", 16: "write", 17: "statfs",
    18: "release", 20: "fsync", 21: "setxattr", 22: "getxattr", 23: "listxattr", 25: "flush",
    27: "opendir", 28: "readdir", 29: "releasedir", 30: "fsyncdir", 31: "getlk", 32: "setlk",
    33: "setlkw", 35: "create", 39: "ioctl", 43: "fallocate", 44: "readdirplus", 46: "lseek",
    47: "copy"}
FORGETS, INIT = (2, 42), 26
NAME_TIMEOUT = 0.15  # seconds; each turn then begins without cached names


class Sample(NamedTuple):
    """The costs of one operation."""

    requests: float
    microseconds: float
    kinds: Dict[str, float]


def read_counts(system: System) -> Tuple[int, ...]:
    if system.name == "ext4":
        return ()
    with open(f"{system.dir}.alpha.count", "rb") as file:
        counts = struct.unpack("128Q", file.read())
    if counts[INIT] == 0:
        raise Broken(f"count_requests.so sees no request of the system {system.name}")
    return counts


def list_processes() -> List[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def read_processor_seconds(pid: int) -> float:
    """Includes the children that the process has reaped."""
    if pid == os.getpid():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime
    with open(f"/proc/{pid}/stat") as file:
        reaped = file.read().rsplit(")", 1)[1].split()[13:15]
    own = time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3) does
    return own + sum(map(int, reaped)) / os.sysconf("SC_CLK_TCK")


def sum_processor_seconds() -> float:
    """Retries if a process is reaped meanwhile, since its time moves to its parent."""
    for _ in range(1000):
        pids = list_processes()
        with contextlib.suppress(OSError):
            seconds = sum(map(read_processor_seconds, pids))
            if pids == list_processes():
                return seconds
    raise Broken("the processor time of the node's processes cannot be read")


def take_sample(system: System, work: Work) -> Sample:
    time.sleep(NAME_TIMEOUT)
    before, start = read_counts(system), sum_processor_seconds()
    operations = work()
    seconds = sum_processor_seconds() - start
    kinds = {OPCODES.get(opcode, str(opcode)): (new - old) / operations
             for opcode, (old, new) in enumerate(zip(before, read_counts(system)))
             if new > old and opcode not in FORGETS}
    return Sample(sum(kinds.values()), seconds / operations * 1e6, kinds)


def measure_row(row: Row, systems: List[System]) -> Dict[str, List[Sample]]:
    with contextlib.ExitStack() as stack:
        works = [stack.enter_context(contextlib.contextmanager(row)(s)) for s in systems]
        turns = [[take_sample(system, work) for system, work in zip(systems, works)]
                 for _ in range(1 + int(os.environ["REPS"]))]
    # The first turn has warmed the caches.
    return {system.name: [turn[i] for turn in turns[1:]] for i, system in enumerate(systems)}


def find_median(samples: List[Sample]) -> Sample:
    return sorted(samples, key=lambda sample: sample.requests)[len(samples) // 2]


def compare_times(ours: List[Sample], theirs: List[Sample]) -> float:
    return statistics.median(a.microseconds / b.microseconds for a, b in zip(ours, theirs))


def print_row(samples: Dict[str, List[Sample]]) -> None:
    for name, own in samples.items():
        median = find_median(own)
        kinds = [f"{kind} {median.kinds[kind]:.2f}"
                 for kind in sorted(median.kinds, key=median.kinds.__getitem__, reverse=True)
                 if median.kinds[kind] >= median.requests / 50]
        ratio = f"{compare_times(own, samples['ext4']):.2f}" if "ext4" in samples else "-"
        print(f"  {name:7}{median.requests:9.2f} requests"
              f"{statistics.median(s.microseconds for s in own):10.1f} us"
              f"{ratio:>7} of ext4  {', '.join(kinds)}".rstrip())


def check_aims(row: str, samples: Dict[str, List[Sample]]) -> bool:
    all_met = True
    for system, other, limit in AIMS.get(row, []):
        if system not in samples or other not in (None, *samples):
            continue
        if other is None:
            value, unit = find_median(samples[system]).requests, "requests"
        else:
            value, unit = compare_times(samples[system], samples[other]), f"of {other}'s time"
        all_met &= value <= limit
        print(f"  aim: {system} has {value:.2f} {unit}, at most {limit}:",
              "met" if value <= limit else "MISSED")
    return all_met


def select_rows() -> List[str]:
    names = os.environ.get("ROWS", "").split() or list(ROWS)
    if names == ["aims"]:
        return [name for name in ROWS if name in AIMS]
    for name in names:
        if name not in ROWS:
            raise Broken(f"unknown row {name}; the rows are: {' '.join(ROWS)}")
    return names


def main(arguments: List[str]) -> int:
    if arguments == ["rows"]:
        print(*select_rows())
        return 0
    systems = [System(arguments[1], name) for name in arguments[2:]]
    all_met = True
    for name in select_rows():
        samples = measure_row(ROWS[name], systems)
        print(f"{name}: {ROWS[name].__doc__}")
        print_row(samples)
        all_met &= check_aims(name, samples)
        sys.stdout.flush()
    return 0 if all_met else 1


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (Broken, OSError, subprocess.TimeoutExpired) as error:
        print(f"bench-programs: {error}", file=sys.stderr)
        sys.exit(2)
