#!/usr/bin/env python3
"""Parses each source file of the product by itself, with the compiler and the warnings of a build, and emits no code.

    tests/lint/syntax.py BUILD

The quick builds join files, which hides a missing include. BUILD must therefore be one that does not join them, and
its generated headers must be there. Ends with `N passed, N failed`.
"""
import concurrent.futures
import json
import os
import pathlib
import shlex
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ("cli", "common", "controller", "storage-node")


def complaints(entry: dict[str, str]) -> str:
    """What the compiler prints if it rejects the file of this entry of compile_commands.json."""
    done = subprocess.run([*shlex.split(entry["command"]), "-fsyntax-only", "-Wno-unused-command-line-argument"],
                          cwd=entry["directory"], capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else f"FAIL: {entry['file']}\n{done.stderr}"


def main(build: pathlib.Path) -> int:
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    by_file = {entry["file"]: entry for entry in entries
               if any(pathlib.Path(entry["file"]).resolve().is_relative_to(ROOT / folder) for folder in PRODUCT)}
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        failures = list(filter(None, pool.map(complaints, by_file.values())))
    print(*failures, f"{len(by_file) - len(failures)} passed, {len(failures)} failed", sep="\n")
    return 1 if failures or not by_file else 0


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit(main(pathlib.Path(sys.argv[1])))
