#!/usr/bin/env python3
"""Chooses which occasional parts of ./check a run of continuous integration includes.

    tests/lint/ci_plan.py          prints the base commit (`-` if there is none), then the chosen parts, on one line
    tests/lint/ci_plan.py --all    prints all occasional parts

A part is due if one of its inputs differs from the base. If none is, the hash of HEAD selects one. Without a base, as
in a shallow clone, all are due. The cheapest of them run, up to BUDGET_SECONDS, and standard error names the others.

The base is CHECK_BASE; or the commit where HEAD left its upstream branch or origin/main; or, if HEAD has no commits of
its own, the last commit before the newest SERIES_HOURS of its history.
"""
import fnmatch
import itertools
import os
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SERIES_HOURS = 4
BUILD = ("CMakeLists.txt", "deploy/libraries.cmake", "deploy/packages.sh")
# Patterns of paths from the root; `*` also matches a slash.
INPUTS = {
    "tools": (".clang-tidy", "ruff.toml", "tests/lint/requirements.txt", "tests/lint/tools*"),
    "clang": ("CMakePresets.json",),
    "release": ("CMakePresets.json", "deploy/quick_build.cmake", "deploy/unity.py"),
    "sweeps": ("tests/support/*_disk.c", "tests/unit/log/test_faults.c", "tests/unit/log/test_wal_sweeps.c"),
    "tsan": ("CMakePresets.json", "common/crash/*", "common/http/*", "common/runtime/*", "controller/console/sample/*",
             "storage-node/log/wal/*", "storage-node/server/shard/*", "tests/smoke/*"),
    "install": (*BUILD, "deploy/CMakeLists.txt", "deploy/deb*", "deploy/manual/*", "deploy/python/*",
                "deploy/systemd/*", "deploy/config/*", "deploy/units.cmake", "tests/install/*", "cli/main.c"),
    "archive": (*BUILD, "deploy/CMakeLists.txt", "deploy/release/archive.sh", "deploy/release/bundle.sh",
                "common/tls/system_trust.*", "common/runtime/libcurl.*", "tests/install/archive.*"),
    "recipe": ("docs/installation.md", "deploy/systemd/*", "cli/diagnose/production*", "*/self_report.*",
               "cli/setup/*", "cli/tools/generate_prometheus.c", "tests/install/recipe.*", "tests/install/boot.sh",
               "tests/install/*machines.*"),
    "runbooks": ("docs/runbooks/*", "tests/runbooks/*", "cli/setup/*", "tests/install/*machines.*"),
    "debian13": (*BUILD, "docs/installation.md", "docs/local-cluster.md", "tests/install/fresh.sh"),
    "arm64": (*BUILD, "tests/install/arm64.sh", "deploy/release/cross_build.sh"),
    "container": ("deploy/container/*", "deploy/compose/*", "cli/server/*", "tests/container/*",
                  "cli/client/servers.c", "docs/containers.md", "tests/conformance/java/testcontainers/*"),
    "libraries": ("deploy/libraries.cmake", "*.cc", "*.hh", "common/tls/*", "common/runtime/libcurl.*",
                  "tests/install/libraries.sh"),
    "upgrade": ("common/wire/schema/*_records.kmsg", "controller/state/feature_table.*", "controller/quorum/edge*",
                "controller/quorum/wal_record.*", "common/metadata/snapshot.*", "storage-node/log/*/checkpoint.*",
                "storage-node/log/*/producer_snapshot.*", "storage-node/log/wal/wal_format.*",
                "docs/on-disk-format.md", "tests/conformance/upgrade.py"),
    "mirroring": ("storage-node/mirror/*", "common/mirror/*", "common/client/*", "cli/mirror/*", "*/mirror_table.*",
                  "docs/migration.md", "tests/conformance/mirror_*", "tests/conformance/kafka_broker.py",
                  "tests/conformance/java/kafka-*"),
    "alerts": ("cli/tools/*alert*", "cli/tools/generate_files.c", "common/rpc/problem_table.*",
               "tests/ordinary/prometheus.py", "tests/ordinary/troubles.py", "tests/ordinary/rule_tests.py",
               "tests/ordinary/agreement.py"),
    "s3": ("common/store/*", "common/runtime/store*", "*/store_config.*", "tests/conformance/stores.py",
           "tests/conformance/tier*", "deploy/conda_forge.sh"),
}
# Rough seconds of CPU time that each part adds to a run, and how many all occasional parts may add together.
COST_SECONDS = {"recipe": 30, "archive": 60, "s3": 60, "libraries": 100, "upgrade": 150, "container": 200,
                "mirroring": 200, "arm64": 250, "debian13": 250, "sweeps": 250, "tools": 300, "install": 350,
                "release": 450, "clang": 500, "alerts": 60, "tsan": 450, "runbooks": 200}
BUDGET_SECONDS = 350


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


def choose(changed, commit):
    """The parts for these changed paths at the commit with this hash."""
    parts = [part for part, patterns in INPUTS.items() if any(fnmatch.filter(changed, one) for one in patterns)]
    return parts or [list(INPUTS)[int(commit, 16) % len(INPUTS)]]


def affordable(parts: list[str]) -> list[str]:
    """The cheapest of the parts that fit into the budget together, and at least one."""
    ordered = sorted(parts, key=COST_SECONDS.__getitem__)
    totals = itertools.accumulate(COST_SECONDS[part] for part in ordered)
    return [part for part, total in zip(ordered, totals, strict=True) if total <= BUDGET_SECONDS] or ordered[:1]


def main(arguments):
    if arguments == ["--all"]:
        print(*INPUTS)
    elif arguments:
        sys.exit(__doc__)
    else:
        base = find_base()
        due = choose(changed_files(base), git("rev-parse", "HEAD")) if base else list(INPUTS)
        chosen = affordable(due)
        print(base or "-", *chosen)
        if left := [part for part in due if part not in chosen]:
            print("due, but over the time budget; run them yourself: ./check", *left, file=sys.stderr)


if __name__ == "__main__":
    main(sys.argv[1:])
