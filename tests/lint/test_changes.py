#!/usr/bin/env python3
"""Tests of changes.py."""
import os
import subprocess
import tempfile
import unittest
from unittest import mock

import changes


class Base(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.object(changes, "ROOT", self.root))
        self.enterContext(mock.patch.dict(os.environ, CHECK_BASE=""))
        changes.git("init")

    def commit(self, name, hour):
        with open(os.path.join(self.root, name), "w", encoding="utf-8") as file:
            file.write(name)
        changes.git("add", name)
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", name],
                       cwd=self.root, env={**os.environ, "GIT_COMMITTER_DATE": f"{1700000000 + hour * 3600} +0000"},
                       check=True)
        return changes.git("rev-parse", "HEAD")

    def test_is_before_the_newest_series(self):
        old = self.commit("old", 0)
        self.assertEqual(changes.find_base(), "")
        self.commit("first", 10)
        self.commit("second", 12)
        self.assertEqual(changes.find_base(), old)
        self.assertEqual(changes.changed_files(old), ["first", "second"])

    def test_is_where_the_branch_left_its_upstream(self):
        self.commit("old", 0)
        fork = self.commit("landed", 10)
        changes.git("checkout", "--track", "-b", "work")
        self.commit("new", 11)
        self.assertEqual(changes.find_base(), fork)

    def test_is_where_a_detached_head_left_the_main_branch(self):
        fork = self.commit("landed", 0)
        changes.git("update-ref", "refs/remotes/origin/main", fork)
        changes.git("checkout", "--detach")
        self.commit("early", 1)
        self.commit("late", 10)
        self.assertEqual(changes.find_base(), fork)


if __name__ == "__main__":
    unittest.main()
