#!/usr/bin/env python3
"""Prints the commit from which continuous integration counts changes, or nothing if the history has none.

The base is CHECK_BASE; or the commit where HEAD left its upstream branch or origin/main; or, if HEAD has no commits of
its own, the last commit before the newest SERIES_HOURS of its history.
"""
import os
import subprocess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SERIES_HOURS = 4


def git(*words):
    """The output, or an empty text if git fails."""
    done = subprocess.run(["git", "-C", ROOT, *words], capture_output=True, text=True, check=False)
    return done.stdout.strip() if done.returncode == 0 else ""


def find_base():
    if os.environ.get("CHECK_BASE"):
        return git("rev-parse", "--verify", os.environ["CHECK_BASE"] + "^{commit}")
    fork = git("merge-base", "HEAD", "@{upstream}") or git("merge-base", "HEAD", "origin/main")
    if fork and fork != git("rev-parse", "HEAD"):
        return fork
    newest = git("log", "-1", "--format=%ct")
    return newest and git("rev-list", "-1", f"--before={int(newest) - SERIES_HOURS * 3600}", "HEAD")


def changed_files(base):
    """Paths that differ between `base` and the work tree, including files that git does not track yet."""
    names = git("diff", "--name-only", "--no-renames", "-z", base) + git("ls-files", "-z", "-o", "--exclude-standard")
    return [name for name in names.split("\0") if name]


if __name__ == "__main__":
    print(find_base())
