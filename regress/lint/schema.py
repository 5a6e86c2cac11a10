# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
"""schema.py samples|unknown|spellings SCHEMA CONFCHECK FILE...

Compares the JSON Schema with clusterd's own parser.  The samples are those FILEs, and
those examples in manuals and README, that CONFCHECK accepts.

samples    the schema marks no sample
unknown    in each map, it marks an added key exactly if clusterd calls that key unknown
spellings  it marks no other spelling of a value that clusterd accepts

Prints each disagreement, and a count on the standard error.
"""

import copy
import functools
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterator

import jsonschema
import yaml

Place = tuple[Any, ...]

SCHEMA = json.loads(Path(sys.argv[2]).read_text())
VALIDATOR = jsonschema.Draft7Validator(SCHEMA)
KEYS = set(re.findall(r'"(\w+)":', json.dumps(SCHEMA)))
SPELLINGS = ["", "~", "null", '""', "[]", "{}", "True", "FALSE", "yes", "No", "on", "oFF", "y", "N",
             '"true"', '"no"', "0", "1", '"1"', "010", "1.5", "None"]


class Loader(yaml.SafeLoader):
    """Reads YAML 1.1, but a date as a text: JSON has no dates."""


Loader.add_constructor("tag:yaml.org,2002:timestamp", Loader.construct_yaml_str)


@functools.cache
def load(text: bytes | str) -> Any:
    return json.loads(json.dumps(yaml.load(text, Loader)))


def run_parser(text: bytes) -> subprocess.CompletedProcess[bytes]:
    Path("sample.yaml").write_bytes(text)
    return subprocess.run([sys.argv[3], "sample.yaml"], capture_output=True, check=False)


def read_examples(text: bytes) -> Iterator[bytes]:
    """Adds the required sections to an example that shows only others."""
    nodes = b"".join(b"\n  %s: {id: %d, links: [10.0.0.%d]}" % (name, i, i)
                     for i, name in enumerate([b"alpha", b"beta", b"gamma"], 1))
    for block in re.findall(rb"(?ms)^(?:\.Bd -literal[^\n]*|```\w*)\n(.*?)^(?:\.Ed|```)", text):
        first = re.match(rb"(\w+):", block)
        if first is None or first[1].decode() not in SCHEMA["properties"]:
            continue
        for key, value in (b"cluster", b" demo"), (b"nodes", nodes), (b"fencing", b" manual"):
            if not re.search(b"(?m)^" + key + b":", block):
                block += key + b":" + value + b"\n"
        yield block.replace(b"\\&", b"").replace(b"\\e", b"\\")


def read_samples() -> Iterator[tuple[str, bytes]]:
    for name in sys.argv[4:]:
        whole = Path(name).read_bytes()
        for text in read_examples(whole) if re.search(r"\.(md|\d)$", name) else [whole]:
            if run_parser(text).returncode == 0:
                yield name, text


def walk(value: Any, place: Place = ()) -> Iterator[tuple[Place, Any]]:
    yield place, value
    if isinstance(value, (dict, list)):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield from walk(value[key], place + (key,))


def find_places() -> Iterator[tuple[Any, Place, Any]]:
    """Yields each key of the format once for each type of its value, in the shortest sample."""
    seen = set()
    for data in sorted((load(text) for _, text in read_samples()), key=lambda d: len(str(d))):
        if run_parser(json.dumps(data).encode()).returncode != 0:
            continue  # YAML 1.1 has changed a name
        for place, value in walk(data):
            kind = tuple(key if key in KEYS else "*" for key in place), type(value)
            if kind not in seen and not (place and place[0].startswith("x-")):
                seen.add(kind)
                yield data, place, value


def replace(data: Any, place: Place, value: Any) -> Any:
    if not place:
        return value
    data = copy.copy(data)
    data[place[0]] = replace(data[place[0]], place[1:], value)
    return data


def isolate(place: Place, value: Any) -> Any:
    """Returns a document with only that value, which is much faster to validate."""
    for key in reversed(place):
        value = [value] if isinstance(key, int) else {key: value}
    return value


def check_samples() -> int:
    samples = list(read_samples())
    for name, text in samples:
        # BaseLoader gives texts only, as YAML 1.2 does for yes and no, and merges nothing.
        as_texts = {key: None if value in ("", "~", "null") else value
                    for key, value in yaml.load(text, yaml.BaseLoader).items()}
        for data in load(text), as_texts:
            for error in VALIDATOR.iter_errors(data):
                print(f"{name}: {error.json_path}: {error.message}")
    return len(samples)


def check_unknown() -> int:
    closed = {place for place, value in walk(SCHEMA) if place[-1:] == ("additionalProperties",) and not value}
    used: set[Place] = set()
    for data, place, value in find_places():
        if not isinstance(value, dict):
            continue
        for key in "colour", "x-colour":
            # In a map of names, the new name gets the value of its neighbour.
            changed = replace(data, place, {**value, key: next(iter(value.values()), 1)})
            unknown = re.search(rb'unknown key "[^"]*colour"', run_parser(json.dumps(changed).encode()).stderr)
            rules = {tuple(error.absolute_schema_path) for error in VALIDATOR.iter_errors(changed)
                     if error.validator == "additionalProperties"}
            used |= rules
            if bool(unknown) != bool(rules):
                print(f"{place}: {key} is unknown only to {'clusterd' if unknown else 'the schema'}")
    for place in closed - used:
        print(f"no sample in regress/conf/golden has the map {place}")
    return len(used)


def spell(value: Any) -> list[str]:
    text = json.dumps(value)
    if isinstance(value, (dict, list)):
        return [f"[{text}]"] + [json.dumps(item) for item in value][:1]
    plain = text.strip('"')
    spaced = re.sub(r"^(\d+)", r"\1 ", plain)
    return [f"[{text}]"] + [f'"{s}"' for s in (plain, plain.upper(), plain.title(), spaced, spaced.upper())]


def check_spellings() -> int:
    count = 0
    for data, place, value in find_places():
        pattern = json.dumps(replace(data, place, "@VALUE@"))
        for spelling in SPELLINGS + spell(value):
            count += 1
            if not VALIDATOR.is_valid(isolate(place, load(spelling))) and \
                    run_parser(pattern.replace('"@VALUE@"', spelling).encode()).returncode == 0:
                print(f"{place}: clusterd accepts {spelling!r}, and the schema marks it")
    return count


jsonschema.Draft7Validator.check_schema(SCHEMA)
CHECKS = {"samples": check_samples, "unknown": check_unknown, "spellings": check_spellings}
print(CHECKS[sys.argv[1]](), file=sys.stderr)
