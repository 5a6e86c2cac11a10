# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For admin.sh: the users of the cluster, whose records say who is served.

server                 part of db: counts on the volume for each connection
client RECORD ADDRESS  outside the nodes: asks that server for numbers
guest RECORD           on a node: counts in a file that it keeps open

Each success appends its number to RECORD.served.  A number that is not above the
previous one goes to the file "older" beside the record.
"""

import contextlib
import os
import socket
import sys
import time

PORT = 7000
PAUSE = 0.5


def open_counter(name: str) -> int:
    return os.open(f"/srv/data/{name}", os.O_RDWR | os.O_CREAT, 0o644)


def increment(fd: int) -> int:
    number = int(os.pread(fd, 20, 0) or 0) + 1
    os.pwrite(fd, b"%20d" % number, 0)
    os.fsync(fd)
    return number


def append(path: str, line: object) -> None:
    with open(path, "a", encoding="utf-8") as file:
        print(line, file=file)


def record_number(record: str, number: int, last: int) -> int:
    folder, name = os.path.split(record)
    if number <= last:
        append(f"{folder}/older", f"{name} has read {number} after {last}")
    append(f"{record}.served", number)
    return number


def run_server() -> None:
    listener = socket.create_server(("", PORT))
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as peer:
            with open(open_counter("number"), "rb") as file:
                peer.sendall(b"%d" % increment(file.fileno()))


def run_client(record: str, address: str) -> None:
    last = 0
    while True:
        with contextlib.suppress(OSError), socket.create_connection((address, PORT), 1) as peer:
            peer.settimeout(5)
            if answer := peer.recv(20):
                last = record_number(record, int(answer), last)
        time.sleep(PAUSE)


def run_guest(record: str) -> None:
    """Like a virtual machine, the guest does not survive an error of its file."""
    last = 0
    with contextlib.suppress(OSError, IndexError), open(f"{record}.served", "rb") as file:
        last = int(file.readlines()[-1])
    try:
        fd = open_counter(os.path.basename(record))
        while True:
            last = record_number(record, increment(fd), last)
            time.sleep(PAUSE)
    except OSError as error:
        append(f"{record}.failed", error)


if __name__ == "__main__":
    {"server": run_server, "client": run_client, "guest": run_guest}[sys.argv[1]](*sys.argv[2:])
