# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""For admin.sh: stands in for ssh between its machines, for `cluster upgrade`.

With the arguments "FOLDER OPTION... -- HOST COMMAND", it passes the command and its own
standard files to the socket FOLDER/HOST.  Without arguments, it serves such a connection.
"""

import socket
import subprocess
import sys


def serve() -> None:
    peer = socket.socket(fileno=0)
    command, fds, _, _ = socket.recv_fds(peer, 4096, 3)
    status = subprocess.call(command, shell=True, stdin=fds[0], stdout=fds[1], stderr=fds[2])
    peer.sendall(b"%d" % status)


def call(folder: str, host: str, command: str = ":") -> int:
    peer = socket.socket(socket.AF_UNIX)
    if peer.connect_ex(f"{folder}/{host}") != 0:
        return 255
    socket.send_fds(peer, [command.encode()], [0, 1, 2])
    return int(peer.recv(20) or 255)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        sys.exit(call(sys.argv[1], *sys.argv[sys.argv.index("--") + 1:]))
    serve()
