#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The server and the client of service-rows.sh.

answers.py                     answers each datagram with its host and process
answers.py ADDRESS COMMAND...  waits for an answer, runs the command, and asks
                               until another server answers

The client prints the milliseconds from the command's start until that answer
and until the command's exit, and then the host that has answered.
"""

import os
import socket
import sys
import time

PORT = 7000
PAUSE = 0.005
TIMEOUT = 90


def serve(s: socket.socket) -> None:
    s.bind(("", PORT))
    name = f"{socket.gethostname()} {os.getpid()}".encode()
    while True:
        s.sendto(name, s.recvfrom(1)[1])


def ask(s: socket.socket, address: str, deadline: float) -> str:
    """Sends one request; returns an answer, or "" after PAUSE."""
    if time.monotonic() > deadline:
        sys.exit(f"answers.py: no new server answers at {address}")
    try:
        s.sendto(b"?", (address, PORT))
        return s.recv(100).decode()
    except OSError:
        return ""


def measure(s: socket.socket, address: str, command: list[str]) -> None:
    s.settimeout(PAUSE)
    deadline = time.monotonic() + TIMEOUT
    while not (old := ask(s, address, deadline)):
        pass
    start = time.monotonic()
    child = os.posix_spawnp(command[0], command, os.environ,
                            file_actions=[(os.POSIX_SPAWN_DUP2, 2, 1)])
    new, answered, ended = "", 0.0, 0.0
    while not (answered and ended):
        answer = ask(s, address, start + TIMEOUT)
        if not answered and answer not in ("", old):
            new, answered = answer, time.monotonic()
        if not ended and (result := os.waitpid(child, os.WNOHANG))[0]:
            ended = time.monotonic()
            if result[1] != 0:
                sys.exit(f"answers.py: {' '.join(command)} has failed")
        if answer:
            time.sleep(PAUSE)
    print(round(1000 * (answered - start)), round(1000 * (ended - start)), new.split()[0])


with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
    if len(sys.argv) == 1:
        serve(udp)
    else:
        measure(udp, sys.argv[1], sys.argv[2:])
