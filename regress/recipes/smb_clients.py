# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""smb_clients.py FIRST SECOND FOLDER

A client of the server FIRST holds a file.  Prints which requests of a client of
SECOND are refused, and which of this process in FOLDER, the share's path.
"""

import fcntl
import os
import signal
import struct
import sys
import time
from typing import Callable

from impacket import nt_errors, smb3, smb3structs, smbconnection

SHARE_NONE: int = 0
SHARE_ALL: int = 7
LOCK: int = 0x12  # exclusive, and without waiting
UNLOCK: int = 0x04
CONFLICTS: tuple[int, ...] = (
    nt_errors.STATUS_SHARING_VIOLATION,
    nt_errors.STATUS_LOCK_NOT_GRANTED,
    nt_errors.STATUS_FILE_LOCK_CONFLICT,
)


class Client:
    def __init__(self, server: str) -> None:
        self.smb = smbconnection.SMBConnection(
            server, server, preferredDialect=smb3structs.SMB2_DIALECT_21
        )
        self.smb.login("client", "secret")
        self.tree: int = self.smb.connectTree("share")
        self.file: bytes = b""

    def open(self, name: str, share: int) -> None:
        self.file = self.smb.createFile(
            self.tree,
            name,
            shareMode=share,
            creationDisposition=smb3structs.FILE_OPEN_IF,
        )

    def lock(self, start: int, flags: int = LOCK) -> None:
        """Locks or unlocks ten bytes; impacket's own lock() needs Python 2."""
        server = self.smb.getSMBServer()
        packet = server.SMB_PACKET()
        packet["Command"] = smb3structs.SMB2_LOCK
        packet["TreeID"] = self.tree
        packet["Data"] = struct.pack(
            "<HHI16sQQII", 48, 1, 0, self.file, start, 10, flags, 0
        )
        server.recvSMB(server.sendSMB(packet)).isValidAnswer(0)

    def read(self, start: int) -> None:
        self.smb.getSMBServer().read(self.tree, self.file, start, 10)


def attempt(name: str, request: Callable[[], object]) -> str:
    try:
        request()
        return f"{name}=granted"
    except smbconnection.SessionError as error:
        if error.getErrorCode() not in CONFLICTS:
            raise
    except smb3.SessionError as error:
        if error.get_error_code() not in CONFLICTS:
            raise
    except BlockingIOError:
        pass
    return f"{name}=refused"


def share_team_file(first: Client, second: Client) -> None:
    """The user may enter this directory only through a supplementary group."""
    name = f"team/{os.getpid()}"
    first.open(name, SHARE_ALL)
    first.smb.writeFile(first.tree, first.file, bytes(10))
    second.open(name, SHARE_ALL)
    second.read(0)


def outlive_holder(server: str, other: Client) -> list[str]:
    """A client opens a file exclusively, and is killed."""
    holder = os.fork()
    if holder == 0:
        client = Client(server)
        client.open("orphan", SHARE_NONE)
        os.kill(os.getpid(), signal.SIGSTOP)
        os._exit(1)
    os.waitpid(holder, os.WUNTRACED)
    alive = attempt("alive", lambda: other.open("orphan", SHARE_ALL))
    os.kill(holder, signal.SIGKILL)
    deadline = time.monotonic() + 60
    while True:
        dead = attempt("dead", lambda: other.open("orphan", SHARE_ALL))
        if dead == "dead=granted" or time.monotonic() > deadline:
            return [alive, dead]
        time.sleep(0.2)


def main() -> None:
    first, second = Client(sys.argv[1]), Client(sys.argv[2])
    first.open("exclusive", SHARE_NONE)
    results = [attempt("open", lambda: second.open("exclusive", SHARE_ALL))]

    first.open("ranges", SHARE_ALL)
    first.smb.writeFile(first.tree, first.file, bytes(100))
    second.open("ranges", SHARE_ALL)
    first.lock(0)
    results.append(attempt("overlap", lambda: second.lock(5)))
    results.append(attempt("beside", lambda: second.lock(20)))
    with open(f"{sys.argv[3]}/ranges", "r+b") as local:
        now = fcntl.LOCK_EX | fcntl.LOCK_NB
        results.append(attempt("fcntl", lambda: fcntl.lockf(local, now, 1, 0)))
        fcntl.lockf(local, now, 10, 50)
        results.append(attempt("read", lambda: first.read(50)))
    first.lock(0, UNLOCK)
    results.append(attempt("released", lambda: second.lock(0)))
    results.append(attempt("team", lambda: share_team_file(first, second)))
    print(*results, *outlive_holder(sys.argv[1], second))
    first.smb.close()
    second.smb.close()


main()
