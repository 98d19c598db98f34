#!/usr/bin/env python3
"""Compiler warnings stop the project's own builds, but not a user's, whose compiler may be newer. Compiles nothing."""
import json
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def uses_werror(*arguments):
    """Configures a new build directory; returns the set of results for its source files."""
    with tempfile.TemporaryDirectory() as build:
        subprocess.run(["cmake", "-B", build, *arguments], cwd=ROOT, stdout=subprocess.DEVNULL, check=True, timeout=300)
        commands = json.loads(pathlib.Path(build, "compile_commands.json").read_text(encoding="utf-8"))
    return {"-Werror" in entry["command"].split() for entry in commands}


class WarningsAsErrors(unittest.TestCase):
    def test_not_in_the_build_of_the_readme(self):
        self.assertEqual(uses_werror(), {False})

    def test_not_in_the_build_of_start(self):
        self.assertEqual(uses_werror("--preset", "release"), {False})

    def test_in_the_build_of_check(self):
        self.assertEqual(uses_werror("--preset", "debug"), {True})


if __name__ == "__main__":
    unittest.main()
