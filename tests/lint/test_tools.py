#!/usr/bin/env python3
"""Tests of tools.py: each checker sees a fault of its kind, so that none of them passes because it looks at nothing."""
import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tools  # noqa: E402

FAULTS = {
    "a.c": ("clang-tidy-22", "int a(const int *b)\n{\n    return b == 0 ? *b : 1;\n}\n"),
    "a.sh": ("shellcheck", "#!/bin/sh\n# Removes.\nrm -rf $1\n"),
    "a.py": ("ruff", "import os\n"),
    "b.py": ("mypy", "def a(b: int) -> str:\n    return b\n"),
    "a.js": ("tsc", "/** @type {number} */\nexport const a = 'b';\n"),
}


class Checkers(unittest.TestCase):
    def test_each_sees_a_fault(self):
        with tempfile.TemporaryDirectory() as folder:
            for name, (tool, text) in FAULTS.items():
                path = os.path.join(folder, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text)
                commands = [checker.command for checker in tools.checkers(folder, [path])
                            if checker.command[0] == tool and checker.files]
                self.assertEqual(len(commands), 1, tool)
                with self.subTest(tool):
                    self.assertIn(name, tools.run(commands[0], [path]))

    def test_what_is_new(self):
        files = tools.new_files()
        self.assertIn("tests/lint/tools.py", files)
        self.assertNotIn("tests/check.sh", files)
        self.assertTrue(tools.is_shell("check"))
        self.assertFalse(tools.is_shell("LICENSE"))

    def test_a_changed_header_affects_one_includer(self):
        files = ["common/base/arena.c", "common/base/heap.c", "check", "start"]
        self.assertEqual(tools.affected(files, {"common/base/heap.h", "start"}), ["common/base/heap.c", "start"])
        self.assertEqual(tools.affected(files, set()), [])
        self.assertEqual(tools.affected(files, {"common/base/memory.h"}), ["common/base/arena.c"])
        self.assertEqual(tools.affected(files, {"common/base/memory.h", "common/base/heap.c"}), ["common/base/heap.c"])


if __name__ == "__main__":
    unittest.main()
