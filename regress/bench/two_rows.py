# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The rows of bench-two.sh, with their aims.

A row gets the nodes a and b, both in a new directory.  A disk row counts the
array's trips inside "with m.counting(OPERATIONS)".  A net row runs once without
and once with a delay; it measures seconds inside "with m.delaying()", and returns
those of one operation.  A row whose node lacks a feature raises Skipped.
"""

import statistics
from typing import Callable, Dict, NamedTuple, Optional, Tuple

from two_meter import Meter, Node, Skipped, both

TREE = 429  # the entries that "tree t 40" makes


class Row(NamedTuple):
    run: Callable
    text: str
    aim: Optional[float]


ROWS: Dict[str, Row] = {}


def row(text: str, aim: Optional[float] = None) -> Callable:
    def register(run: Callable) -> Callable:
        ROWS[run.__name__] = Row(run, text, aim)
        return run
    return register


def take_turns(rounds: int, *steps: Tuple[Node, str], count: Optional[int] = None) -> float:
    """Returns the mean of the steps' median times, which a busy machine moves least.

    The last step of each round must read COUNT bytes or entries.
    """
    seconds = []
    for i in range(rounds):
        seconds.append([node(line.replace("%i", str(i))) for node, line in steps])
        if count is not None:
            steps[-1][0].expect(count)
    return statistics.mean(map(statistics.median, zip(*seconds)))


MAILDIR = "mkdir m; mkdir m/tmp; mkdir m/new; mkdir m/cur"


def deliver(sender: str) -> str:
    name = f"{sender}%p.%i"
    return f"put m/tmp/{name} 6000 synced; rename m/tmp/{name} m/new/{name}; syncdir m/new"


def use_option(a: Node, m: Meter, option: str) -> None:
    """Mounts both nodes again with the option, or skips the row."""
    m.need_own_mount("only mount.gfs has this option")
    a(f"node knows {option}")
    if a.count == 0:
        raise Skipped("this mount.gfs does not know the option")
    m.drop_locks(option)


@row("b reads a's new files by name", 4)
def disk_byname(a: Node, b: Node, m: Meter) -> None:
    a("mkdir d%i; put d%i/f 16384", 40)
    with m.counting(40):
        b("get d%i/f", 40)
    b.expect(40 * 16384)


@row("a appends, b reads", 8.5)
def disk_tail(a: Node, b: Node, m: Meter) -> None:
    a("put log 8000 synced; open log a")
    b("open log r; read")
    with m.counting(20):
        take_turns(20, (a, "write 100"), (b, "read"), count=100)
    both(a, b, "close")


@row("ls -l of 20 growing files", 12)
def disk_ls(a: Node, b: Node, m: Meter) -> None:
    a("mkdir d")
    a("put d/f%i 8000", 20)
    b("walk d stat")
    with m.counting(4):
        for _ in range(4):
            a("append d/f%i 100", 20)
            b("walk d stat")
            b.expect(20)


@row("a spools a file; b reads and removes it", 26)
def disk_pass(a: Node, b: Node, m: Meter) -> None:
    a("mkdir d")
    with m.counting(12):
        take_turns(12, (a, "put d/f%i 16384"), (b, "get d/f%i; unlink d/f%i"), count=16384)


@row("a delivers a mail; b moves and reads it", 28)
def disk_imap(a: Node, b: Node, m: Meter) -> None:
    a(MAILDIR)
    with m.counting(10):
        take_turns(10, (a, deliver("a")),
                   (b, "walk m/new stat; rename m/new/a0.%i m/cur/%i; get m/cur/%i"), count=6001)


@row("both deliver to one maildir")
def disk_maildir(a: Node, b: Node, m: Meter) -> None:
    a(MAILDIR)
    with m.counting(30):
        a.start(deliver("a"), 15)
        b(deliver("b"), 15)
        a.wait()


@row("rename to and fro", 14)
def disk_move(a: Node, b: Node, m: Meter) -> None:
    a("mkdir x; mkdir y; put x/f 100 synced")
    with m.counting(16):
        take_turns(8, (a, "rename x/f y/f"), (b, "rename y/f x/f"))


@row("create in one directory, in turn")
def disk_onedir(a: Node, b: Node, m: Meter) -> None:
    a("mkdir d")
    a("put d/old%i 0", 200)
    a("syncfs")
    with m.counting(24):
        take_turns(12, (a, "put d/a%i 0"), (b, "put d/b%i 0"))


@row("shared log, in turn", 13)
def disk_log(a: Node, b: Node, m: Meter) -> None:
    a("put log 8000 synced; open log a")
    b("open log a")
    with m.counting(24):
        take_turns(12, (a, "write 100"), (b, "write 100"))
    both(a, b, "close")


@row("a overwrites, b reads", 5.5)
def disk_rewrite(a: Node, b: Node, m: Meter) -> None:
    a("put f 65536 synced; open f w")
    b("open f r; read")
    with m.counting(20):
        take_turns(20, (a, "pwrite 4096 3"), (b, "pread 4096 3"), count=4096)
    both(a, b, "close")


@row("a thin image migrates", 20)
def disk_migrate(a: Node, b: Node, m: Meter) -> None:
    a(f"open image direct; truncate {1 << 30}")
    for i, (source, target) in enumerate([(a, b), (b, a)] * 2):
        source(f"pwrite 65536 {i + 1}%i0", 40)
        source("fdatasync")
        with m.counting(1):
            source("close")
            target(f"open image direct; pwrite 65536 {i}; fdatasync")
    a("close")


@row("b drains a's 100 files, in all")
def disk_batch(a: Node, b: Node, m: Meter) -> None:
    a("mkdir d")
    a("put d/f%i 16384", 100)
    with m.counting(1):
        b("walk d drain; syncfs")
    b.expect(100 * 16384)


@row(f"du of a's {TREE} new entries, in all", 200)
def disk_du(a: Node, b: Node, m: Meter) -> None:
    a("tree t 40")
    with m.counting(1):
        b("walk t stat")
    b.expect(TREE)


@row("rm -r of such entries, in all", 200)
def disk_rm(a: Node, b: Node, m: Meter) -> None:
    a("tree t 40")
    with m.counting(1):
        b("walk t remove; syncfs")
    b.expect(TREE)


@row("32 programs on a deliver to one maildir")
def disk_deliver(a: Node, b: Node, m: Meter) -> None:
    a(MAILDIR)
    with m.counting(160):
        a(deliver("a"), 5, 32)


@row("the same with the option spool", 2.5)
def disk_spool(a: Node, b: Node, m: Meter) -> None:
    use_option(a, m, "spool")
    disk_deliver(a, b, m)
    m.drop_locks()


@row("create an empty file", 0.3)
def net_empty(a: Node, b: Node, m: Meter) -> float:
    with m.delaying():
        return a("put f%i 0", 100) / 100


@row("create a file of 16 KiB", 0.1)
def net_create(a: Node, b: Node, m: Meter) -> float:
    with m.delaying():
        return a("put f%i 16384", 60) / 60


@row("untar, for each entry", 0.3)
def net_untar(a: Node, b: Node, m: Meter) -> float:
    with m.delaying():
        return a("tree t 10") / 107


@row("mkdir", 0.1)
def net_mkdir(a: Node, b: Node, m: Meter) -> float:
    with m.delaying():
        return a("mkdir d%i", 30) / 30


@row("rename between one's own directories", 0.1)
def net_rename(a: Node, b: Node, m: Meter) -> float:
    a("mkdir a")
    b("mkdir b")
    for node, name in (a, "a"), (b, "b"):
        node(f"cd {name}; mkdir x; mkdir y")
        node("put x/f%i 0", 5)
    with m.delaying():
        return take_turns(5, (a, "rename x/f%i y/f%i"), (b, "rename x/f%i y/f%i"))


@row("unlink one's own file", 0.3)
def net_unlink(a: Node, b: Node, m: Meter) -> float:
    a("put f%i 16384", 7)
    with m.delaying():
        return take_turns(7, (a, "unlink f%i"))


def use_scattered(a: Node, maker: Node, m: Meter, line: str) -> float:
    """Each file has its own directory, so that no lock is fetched ahead."""
    maker("mkdir d%i; put d%i/f 8000", 7)
    maker("syncfs")
    if maker is a:
        m.drop_locks()
    a("stat d%i", 7)
    with m.delaying():
        return take_turns(7, (a, line))


@row("stat of a cold file")
def net_stat(a: Node, b: Node, m: Meter) -> float:
    return use_scattered(a, a, m, "stat d%i/f")


@row("open a cold file, append, close", 2.5)
def net_append(a: Node, b: Node, m: Meter) -> float:
    return use_scattered(a, a, m, "append d%i/f 100")


@row("open and read b's file")
def net_open(a: Node, b: Node, m: Meter) -> float:
    return use_scattered(a, b, m, "get d%i/f")


@row("unlink b's file in b's directory")
def net_remove(a: Node, b: Node, m: Meter) -> float:
    return use_scattered(a, b, m, "unlink d%i/f")


@row(f"du of {TREE} cold entries, in all")
def net_walk(a: Node, b: Node, m: Meter) -> float:
    m.need_own_mount("the kernels need minutes for this row")
    a("tree t 40; syncfs")
    m.drop_locks()
    with m.delaying():
        return a("walk t stat")


@row("append beside an idle reader", 4.5)
def net_watched(a: Node, b: Node, m: Meter) -> float:
    a("put log 8000; open log a")
    b("open log r; read")
    a("write 100")
    with m.delaying():
        seconds = take_turns(7, (a, "write 100"))
    b("read")
    b.expect(800)
    both(a, b, "close")
    return seconds


@row("the same with announce=background", 0.2)
def net_background(a: Node, b: Node, m: Meter) -> float:
    use_option(a, m, "announce=background")
    seconds = net_watched(a, b, m)
    m.drop_locks()
    return seconds


@row("shared log, in turn")
def net_log(a: Node, b: Node, m: Meter) -> float:
    a("put log 8000; open log a")
    b("open log a")
    with m.delaying():
        seconds = take_turns(5, (a, "write 100"), (b, "write 100"))
    both(a, b, "close")
    return seconds


@row("create in one directory, in turn", 2.4)
def net_onedir(a: Node, b: Node, m: Meter) -> float:
    with m.delaying():
        return take_turns(5, (a, "put a%i 0"), (b, "put b%i 0"))


@row("first fcntl lock in a file")
def net_fcntl(a: Node, b: Node, m: Meter) -> float:
    m.need_own_mount("the guests run no daemon for fcntl locks")
    b("put f%i 0", 7)
    with m.delaying():
        return take_turns(7, (b, "open f%i w; lock 0; close"))


@row("fcntl beside a's lock")
def net_ranges(a: Node, b: Node, m: Meter) -> float:
    m.need_own_mount("the guests run no daemon for fcntl locks")
    a("open f w; lock 0")
    b("open f w")
    with m.delaying():
        seconds = take_turns(5, (b, "lock 1"), (b, "unlock 1"))
    both(a, b, "close")
    return seconds
