#!/usr/bin/env python3
"""What ./start says on a system without apt that lacks tools or libraries. Compiles nothing."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BASICS = ("dirname", "mkdir", "date", "awk", "tail", "df", "grep", "uname", "as", "ld", "cc", "c++", "pkg-config")


class WithoutApt(unittest.TestCase):
    def setUp(self) -> None:
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("start", "CMakeLists.txt", "CMakePresets.json", "common", "deploy"):
            (self.tree / name).symlink_to(ROOT / name)

    def failure(self, *tools: str) -> str:
        """The output of ./start with only these further tools, and only the tree's files for pkg-config."""
        for tool in (*BASICS, *tools):
            # The python3 on the PATH may be a script of a version manager, which needs further tools.
            (self.tree / tool).symlink_to(sys.executable if tool == "python3" else
                                          shutil.which(tool) or self.fail(f"no {tool}"))
        done = subprocess.run([self.tree / "start"], env={"PATH": self.tree, "PKG_CONFIG_LIBDIR": self.tree},
                              capture_output=True, text=True, check=False, timeout=300)
        self.assertEqual((done.returncode, done.stderr), (1, ""), done.stdout)
        return done.stdout

    def test_missing_tools_are_named(self) -> None:
        self.assertIn("failed: tools are missing: cmake ninja\n", self.failure("python3"))

    def test_an_old_cmake_is_named(self) -> None:
        (self.tree / "cmake").write_text("#!/bin/sh\necho CMake 4.4 or higher is required\nexit 1\n", encoding="ascii")
        (self.tree / "cmake").chmod(0o755)
        self.assertIn("deploy/toolchain.sh installs", self.failure("python3", "ninja"))

    def test_missing_and_old_libraries_are_named_together(self) -> None:
        (self.tree / "raft.pc").write_text("Name: raft\nDescription: too old\nVersion: 0.18.1\n", encoding="ascii")
        output = self.failure("python3", "cmake", "ninja")
        for part in ("libssl>=3 (Debian: libssl-dev)", "raft>=0.22", "git clone", "install those listed above"):
            self.assertIn(part, output)
        self.assertNotIn("libsnappy-dev", output)


if __name__ == "__main__":
    unittest.main()
