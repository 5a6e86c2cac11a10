# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The nodes, the delaying switch and the counters of bench-two.sh."""

import collections
import contextlib
import os
import select
import socket
import subprocess
import threading
import time
from typing import Callable, Counter, Deque, Iterator, List, Tuple

PATIENCE = 600  # seconds for an answer of a node
# From linux/if_ether.h and linux/if_packet.h.
ETH_P_ALL, SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING = 3, 263, 15, 23
SO_RCVBUFFORCE = 33


class Broken(Exception):
    """A node has failed, or has read the wrong data."""


class Skipped(Exception):
    """This system cannot run the row."""


class Node:
    """A two_agent.py behind the pipes PATH.in and PATH.out."""

    def __init__(self, path: str) -> None:
        self.name = os.path.basename(path)
        # Neither open waits for the node, which may never start.
        self.answers = open(os.open(f"{path}.out", os.O_RDONLY | os.O_NONBLOCK), "rb")
        os.set_blocking(self.answers.fileno(), True)
        self.lines = open(f"{path}.in", "r+b", buffering=0)
        self.count = 0

    def start(self, line: str, repeats: int = 1, processes: int = 1) -> None:
        self.lines.write(f"{processes} {repeats} {line}\n".encode())

    def wait(self) -> float:
        """Returns the seconds that the line took on the node."""
        if not select.select([self.answers], [], [], PATIENCE)[0]:
            raise Broken(f"node {self.name} has not answered for {PATIENCE} s")
        words = self.answers.readline().decode().split()
        if words[:1] != ["ok"]:
            raise Broken(f"node {self.name}: {' '.join(words) or 'the agent has exited'}")
        self.count = int(words[2])
        return float(words[1])

    def __call__(self, line: str, repeats: int = 1, processes: int = 1) -> float:
        self.start(line, repeats, processes)
        return self.wait()

    def expect(self, count: int) -> None:
        if self.count != count:
            raise Broken(f"node {self.name} has read {self.count} bytes or entries, not {count}")


def both(a: Node, b: Node, line: str) -> None:
    a.start(line)
    b(line)
    a.wait()


class Switch(threading.Thread):
    """Replaces the bridge between two ports, since not every kernel has netem."""

    def __init__(self, ports: List[str]) -> None:
        super().__init__(daemon=True)
        self.delay = 0.0  # seconds, one way
        self.frames = 0
        self.ports = [self.take_port(name) for name in ports]

    @staticmethod
    def take_port(name: str) -> socket.socket:
        port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
        port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 8 << 20)
        port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)  # keeps offloaded checksums
        port.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
        port.bind((name, ETH_P_ALL))
        subprocess.run(["ip", "link", "set", name, "nomaster"], check=True)
        return port

    def run(self) -> None:
        queue: Deque[Tuple[float, socket.socket, bytes]] = collections.deque()
        while True:
            timeout = max(queue[0][0] - time.monotonic(), 0) if queue else None
            for port in select.select(self.ports, [], [], timeout)[0]:
                other = self.ports[port is self.ports[0]]
                queue.append((time.monotonic() + self.delay, other, port.recv(1 << 17)))
                self.frames += 1
            while queue and queue[0][0] <= time.monotonic():
                _, port, frame = queue.popleft()
                with contextlib.suppress(OSError):  # a full port drops the frame
                    port.send(frame, socket.MSG_DONTWAIT)


class Meter:
    """Measures rows on one system.  bench-two.sh sets the environment."""

    def __init__(self, a: Node, b: Node, switch: Switch) -> None:
        self.a, self.b, self.switch = a, b, switch
        self.serial = 0
        self.rtt = 0.0
        self.sums: Counter[str] = collections.Counter()

    @staticmethod
    def array(*words: str) -> str:
        return subprocess.run(
            [f"{os.environ['O']}/regress/rig/net/array", os.environ["ARRAY"], "all", *words],
            check=True, stdout=subprocess.PIPE, text=True).stdout

    @staticmethod
    def need_own_mount(reason: str) -> None:
        if os.environ["SYSTEM"] in ("gfs2", "ocfs2"):
            raise Skipped(reason)

    def enter_new_directory(self) -> None:
        self.serial += 1
        self.a(f"mkdir /srv/data/{self.serial}; cd /srv/data; syncfs")
        both(self.a, self.b, f"cd /srv/data/{self.serial}; syncfs")

    def drop_locks(self, options: str = "") -> None:
        """Both nodes forget all files; mount.gfs mounts again, with these options."""
        both(self.a, self.b, f"cd /; node forget {options}; cd /srv/data/{self.serial}")

    @contextlib.contextmanager
    def counting(self, operations: int) -> Iterator[None]:
        self.array("delay", "any", os.environ["DELAY"])
        self.array("reset")
        yield
        self.sums["operations"] += operations
        for counter in self.array("count").split():
            name, value = counter.split("=")
            self.sums[name] += int(value)
        self.array("heal")

    @contextlib.contextmanager
    def delaying(self) -> Iterator[None]:
        self.switch.delay, self.switch.frames = self.rtt / 2, 0
        yield
        self.switch.delay, self.sums["frames"] = 0, self.switch.frames

    def measure_disk(self, run: Callable) -> Tuple[float, str]:
        """Returns the trips of one operation, and a remark."""
        self.sums.clear()
        self.enter_new_directory()
        run(self.a, self.b, self)
        each = {name: n / self.sums["operations"] for name, n in self.sums.items()}
        return each["trips"], " ".join(f"{n}={each[n]:.1f}" for n in ("reads", "writes", "flushes"))

    def measure_net(self, run: Callable) -> Tuple[float, str]:
        """Returns the time that the delay adds to one operation, over that delay."""
        seconds = []
        for self.rtt in 0, int(os.environ["RTT"]) / 1e6:
            self.enter_new_directory()
            seconds.append(run(self.a, self.b, self))
        return (max(seconds[1] - seconds[0], 0) / self.rtt,
                f"frames={self.sums['frames']} undelayed={seconds[0] * 1000:.1f}ms")
