# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""guest_client.py ADDRESS COMMAND...: prints a client's longest wait in seconds.

The client sends a byte to the echo port every 10 ms, over one TCP connection,
while the command runs and for two seconds more.
"""

import socket
import subprocess
import sys
import time


def time_echo(connection: socket.socket) -> float:
    time.sleep(0.01)
    start = time.monotonic()
    connection.sendall(b"x")
    if connection.recv(1) != b"x":
        sys.exit("the guest has closed the connection")
    return time.monotonic() - start


def main() -> int:
    with socket.create_connection((sys.argv[1], 7), 300) as connection:
        time_echo(connection)
        command = subprocess.Popen(sys.argv[2:], stdout=sys.stderr)
        waits = []
        while command.poll() is None:
            waits.append(time_echo(connection))
        waits += [time_echo(connection) for _ in range(200)]
    print(f"{max(waits):.2f}")
    return command.returncode


if __name__ == "__main__":
    sys.exit(main())
