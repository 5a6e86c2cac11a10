# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""line_buffered.py COMMAND...: runs the command so that it prints each line at once.

The output passes through a terminal.  stdbuf(1) would also change the command's children.
"""

import errno
import os
import signal
import subprocess
import sys
import tty

reader, writer = os.openpty()
tty.setraw(writer)
command = subprocess.Popen(sys.argv[1:], stdout=writer)
os.close(writer)
signal.signal(signal.SIGINT, signal.SIG_IGN)
try:
    for text in iter(lambda: os.read(reader, 4096), b""):
        sys.stdout.buffer.write(text)
        sys.stdout.flush()
except OSError as e:
    if e.errno != errno.EIO:  # the command has closed the terminal
        raise
sys.exit(command.wait())
