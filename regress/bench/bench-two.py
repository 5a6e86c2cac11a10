# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The part of bench-two.sh that runs the rows and prints the table.

bench-two.py rows                   prints the names of the rows that ROWS selects
bench-two.py run DIR PORT PORT      runs them on SYSTEM, whose pipes are in DIR, and
                                    prints a line "ROW SYSTEM FIGURE" for each
bench-two.py table SYSTEM...        reads those lines; exits with 1 if an aim is missed
"""

import os
import sys
from typing import List

from two_meter import Broken, Meter, Node, Skipped, Switch, both
from two_rows import ROWS

TITLES = {"disk": "serial disk trips", "net": "serial network round trips"}


def select_rows() -> List[str]:
    words = os.environ.get("ROWS", "").split() or list(TITLES)
    if words == ["aims"]:
        return [name for name, row in ROWS.items() if row.aim is not None]
    for word in words:
        if word not in ROWS and word not in TITLES:
            raise Broken(f"unknown row {word}; the rows are: {' '.join(ROWS)}")
    return [name for name in ROWS if name in words or name.split("_")[0] in words]


def run_row(meter: Meter, system: str, name: str) -> None:
    measure = meter.measure_disk if name.startswith("disk") else meter.measure_net
    figures = []
    for _ in range(int(os.environ["REPS"])):
        figure, remark = measure(ROWS[name].run)
        print(f"  {name:14} {system:7} {figure:7.2f}  {remark}", file=sys.stderr)
        figures.append(figure)
    print(name, system, f"{sorted(figures)[len(figures) // 2]:.2f}", flush=True)


def run_rows(directory: str, *ports: str) -> None:
    system = os.environ["SYSTEM"]
    switch = Switch(list(ports))
    switch.start()
    a, b = Node(f"{directory}/1"), Node(f"{directory}/2")
    a.wait()
    b.wait()
    both(a, b, "node join")
    meter = Meter(a, b, switch)
    for name in select_rows():
        if system == "nocache" and name.startswith("net"):
            continue
        try:
            run_row(meter, system, name)
        except Skipped as reason:
            print(f"  {name:14} {system:7} skipped: {reason}", file=sys.stderr)
    both(a, b, "cd /; node leave")


def print_table(*systems: str) -> None:
    figures = {(name, system): figure for name, system, figure in map(str.split, sys.stdin)}
    missed = []
    for kind, title in TITLES.items():
        names = [name for name in select_rows() if name.startswith(kind)]
        if names:
            print(f"{title:55}", *(f"{word:>7}" for word in (*systems, "aim")))
        for name in names:
            row, verdict = ROWS[name], ""
            if row.aim is not None and (name, "ours") in figures:
                verdict = "met" if float(figures[name, "ours"]) <= row.aim else "MISSED"
            if verdict == "MISSED":
                missed.append(name)
            cells = [figures.get((name, system), "-") for system in systems] + [row.aim or "-"]
            print(f"{name:14} {row.text:40}", *(f"{cell:>7}" for cell in cells), verdict)
    if missed:
        sys.exit(f"bench-two: these rows miss their aims: {' '.join(missed)}")


def main() -> None:
    try:
        if sys.argv[1] == "rows":
            print(*select_rows())
        else:
            {"run": run_rows, "table": print_table}[sys.argv[1]](*sys.argv[2:])
    except Broken as error:
        print(f"bench-two: {error}", file=sys.stderr)
        sys.exit(2)


main()
