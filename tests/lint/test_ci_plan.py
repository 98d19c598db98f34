#!/usr/bin/env python3
"""Tests of ci_plan.py."""
import fnmatch
import os
import subprocess
import tempfile
import unittest
from unittest import mock

import ci_plan
import tools


class Choice(unittest.TestCase):
    def test_changed_inputs_select_their_parts(self):
        changed = ["cli/server/launcher.c", "docs/installation.md"]
        self.assertEqual(ci_plan.choose(changed, "0"), ["recipe", "debian13", "container"])

    def test_other_changes_rotate_through_all_parts(self):
        changed = ["storage-node/replica/partition.c", "storage-node/replica/CMakeLists.txt"]
        chosen = [ci_plan.choose(changed, f"{number:x}") for number in range(len(ci_plan.INPUTS))]
        self.assertEqual(chosen, [[part] for part in ci_plan.INPUTS])

    def test_the_cheapest_parts_fill_the_budget(self):
        self.assertEqual(ci_plan.affordable(["clang", "upgrade", "s3"]), ["s3", "upgrade"])
        for part in ci_plan.INPUTS:
            self.assertEqual(ci_plan.affordable([part]), [part])

    def test_every_input_exists(self):
        files = list(tools.all_files())
        for patterns in ci_plan.INPUTS.values():
            for pattern in patterns:
                self.assertTrue(fnmatch.filter(files, pattern), pattern)


class Base(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.object(ci_plan, "ROOT", self.root))
        self.enterContext(mock.patch.dict(os.environ, CHECK_BASE=""))
        ci_plan.git("init")

    def commit(self, name, hour):
        with open(os.path.join(self.root, name), "w", encoding="utf-8") as file:
            file.write(name)
        ci_plan.git("add", name)
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", name],
                       cwd=self.root, env={**os.environ, "GIT_COMMITTER_DATE": f"{1700000000 + hour * 3600} +0000"},
                       check=True)
        return ci_plan.git("rev-parse", "HEAD")

    def test_is_before_the_newest_series(self):
        old = self.commit("old", 0)
        self.assertEqual(ci_plan.find_base(), "")
        self.commit("first", 10)
        self.commit("second", 12)
        self.assertEqual(ci_plan.find_base(), old)
        self.assertEqual(ci_plan.changed_files(old), ["first", "second"])

    def test_is_where_the_branch_left_its_upstream(self):
        self.commit("old", 0)
        fork = self.commit("landed", 10)
        ci_plan.git("checkout", "--track", "-b", "work")
        self.commit("new", 11)
        self.assertEqual(ci_plan.find_base(), fork)

    def test_is_where_a_detached_head_left_the_main_branch(self):
        fork = self.commit("landed", 0)
        ci_plan.git("update-ref", "refs/remotes/origin/main", fork)
        ci_plan.git("checkout", "--detach")
        self.commit("early", 1)
        self.commit("late", 10)
        self.assertEqual(ci_plan.find_base(), fork)


if __name__ == "__main__":
    unittest.main()
