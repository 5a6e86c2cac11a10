# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""links.py FOLDER: prints each local link of its web pages whose file or anchor is missing."""

import re
import sys
from pathlib import Path

texts = {path.name: path.read_text() for path in Path(sys.argv[1]).iterdir()}
anchors = {name: {"", *re.findall(r'\sid="([^"]*)"', text)} for name, text in texts.items()}
for name, text in texts.items():
    for link in re.findall(r'\shref="(?!https:)([^"]*)"', text):
        page, _, anchor = link.partition("#")
        if anchor not in anchors.get(page or name, ()):
            print(f"{name}: {link}")
