# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""The HTTP client of metrics_test, for a server on loopback or a Unix socket.

get WHERE [open]        the page, for Prometheus or as OpenMetrics
until WHERE SERIES VALUE  the page, as soon as the series has that value
raw WHERE TEXT...       the status of the answer to each TEXT, with \\r\\n as in Python
drip WHERE              one byte a second, until the server ends that
check plain|open        standard input by the rules of that format
twice WHERE PROCESS     the page again, while that process is stopped
"""

import os
import re
import signal
import socket
import sys
import time

NAME = r"[a-zA-Z_:][a-zA-Z0-9_:]*"
LABEL = r'[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*"'
SAMPLE = re.compile(rf"({NAME})((?:\{{{LABEL}(?:,{LABEL})*\}})?) (-?[0-9.]+)")


def connect(where: str) -> socket.socket:
    if where.startswith("/"):
        s = socket.socket(socket.AF_UNIX)
        s.settimeout(30)
        s.connect(where)
        return s
    host, port = where.rsplit(":", 1)
    return socket.create_connection((host.strip("[]"), int(port)), 30)


def ask(where: str, text: str) -> str:
    with connect(where) as s:
        s.sendall(text.encode("latin-1"))
        answer = b""
        while True:
            try:
                more = s.recv(65536)
            except ConnectionResetError:
                more = b""
            if not more:
                return answer.decode()
            answer += more


def get(where: str, accept: str = "*/*") -> str:
    answer = ask(where, f"GET /metrics HTTP/1.1\r\nHost: x\r\nAccept: {accept}\r\n\r\n")
    head, _, body = answer.partition("\r\n\r\n")
    if " 200 " not in head.split("\r\n")[0]:
        sys.exit(head or "no answer")
    return body


def until(where: str, series: str, value: str) -> None:
    end = time.monotonic() + 60
    page = ""
    while f"\n{series} {value}\n" not in page:
        if time.monotonic() > end:
            sys.stdout.write(page)
            sys.exit(f"{series} is not {value}")
        time.sleep(0.1)
        try:
            page = get(where)
        except OSError:
            page = ""
    sys.stdout.write(page)


def twice(where: str, process: int) -> None:
    get(where)
    os.kill(process, signal.SIGSTOP)
    try:
        sys.stdout.write(get(where))
    finally:
        os.kill(process, signal.SIGCONT)


def drip(where: str) -> None:
    with connect(where) as s:
        s.sendall(b"GET /metrics HTTP/1.1\r\nX: ")
        while True:
            try:
                s.sendall(b"x")
            except (BrokenPipeError, ConnectionResetError):
                return
            time.sleep(1)


def check(lines: list[str], is_open: bool) -> None:
    """Exits with a list of all format errors, if there are any."""
    kinds: dict[str, str] = {}
    series: set[str] = set()
    family, bad = "", []
    if is_open and (not lines or lines.pop() != "# EOF"):
        bad.append("the last line is not # EOF")
    for line in lines:
        words = line.split(" ", 3)
        if line.startswith("# HELP ") and len(words) == 4:
            family = words[2]
            if family in kinds:
                bad.append(f"{family}: a second time")
            kinds[family] = ""
        elif line.startswith("# TYPE ") and len(words) == 4:
            if words[2] != family or words[3] not in ("gauge", "counter", "histogram"):
                bad.append(f"not the type of {family}: {line}")
            kinds[family] = words[3]
        elif not (found := SAMPLE.fullmatch(line)):
            bad.append(f"neither a comment nor a sample: {line}")
        else:
            name = found[1].removesuffix("_total") if is_open else found[1]
            if kinds.get(family) == "histogram":
                name = re.sub(r"_(bucket|count|sum)$", "", name)
            counter = found[1].endswith("_total")
            if name != family or counter != (kinds.get(family) == "counter"):
                bad.append(f"not of {family}, {kinds.get(family)}: {line}")
            if found[1] + found[2] in series:
                bad.append(f"twice: {line}")
            series.add(found[1] + found[2])
            float(found[3])
            if re.search(r"_([mu]s(_|$)|milli|micro|percent|minutes)", name):
                bad.append(f"no base unit: {name}")
    if not series:
        bad.append("nothing is there")
    if bad:
        sys.exit("\n".join(bad))


def main() -> None:
    what, *rest = sys.argv[1:]
    if what == "get":
        accept = "application/openmetrics-text" if rest[1:] else "*/*"
        sys.stdout.write(get(rest[0], accept))
    elif what == "until":
        until(rest[0], rest[1], rest[2])
    elif what == "raw":
        for text in rest[1:]:
            answer = ask(rest[0], text.encode().decode("unicode_escape"))
            print((answer.split() + ["", "none"])[1])
    elif what == "drip":
        drip(rest[0])
    elif what == "check":
        check(sys.stdin.read().removesuffix("\n").split("\n"), rest[0] == "open")
    elif what == "twice":
        twice(rest[0], int(rest[1]))
    else:
        sys.exit(__doc__)


main()
