"""Changes that bypass the hooks or cannot work, in a namespace with a quota. The tests share one release."""
import time

import pytest
from release import TIMEOUT, Release, merge, wait_for
from writer import create_topic, ledger

LIMITED = {"resources": {"requests": {"cpu": "100m", "memory": "256Mi"}, "limits": {"cpu": "1", "memory": "512Mi"}}}
DEADLINE_SECONDS = 30
LIMIT_RANGE = """{"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "team"}, "spec": {"limits": [
    {"type": "Container", "min": {"cpu": "100m", "memory": "256Mi"}, "maxLimitRequestRatio": {"memory": "2"}}]}}"""
OUTDATED = "does not run what its deployment describes"


@pytest.fixture(scope="module")
def release(testbed):
    with Release("changes", {"controllers": {"replicas": 1} | LIMITED, "nodes": LIMITED}) as release:
        release.kubectl("create", "quota", "team", "--hard=limits.cpu=20,limits.memory=40Gi")
        release.kubectl("create", "-f", "-", input=LIMIT_RANGE)
        release.install()
        create_topic(release, "ledger")
        yield release


def status(release):
    return release.millrace("status", check=False).stdout


def test_outdated_pods_are_reported_until_the_command_has_restarted_them(release):
    assert OUTDATED not in status(release)
    before = release.uids()
    release.values = merge(release.values, {"nodes": {"config": {"log.retention.hours": 72}}})
    release.helm("upgrade", "--no-hooks")
    wait_for("the notice", lambda: f"node 100, node 101, node 102: the server {OUTDATED}" in status(release))
    assert not release.replaced_since(before)
    with ledger(release, "ledger"), release.one_at_a_time():
        release.kubectl("create", "job", "--from=cronjob/orders-restart", "restart")
        wait_for("a node that waits for DNS", lambda: "until DNS gives its new address" in status(release))
        release.kubectl("wait", "--for=condition=Complete", "job/restart", TIMEOUT)
    assert release.replaced_since(before) == {f"orders-node-{number}" for number in range(3)}
    assert OUTDATED not in status(release)


def test_an_image_that_cannot_start_fails_at_the_deadline_and_is_reverted(release):
    good, before, begin = release.values, release.uids(), time.monotonic()
    failure = release.upgrade({"image": {"tag": "absent", "pullPolicy": "Never"},
                               "hooks": {"deadlineSeconds": {"start": DEADLINE_SECONDS}}}, check=False)
    assert failure.returncode != 0 and "orders-start" in failure.output, failure.output
    assert time.monotonic() - begin >= DEADLINE_SECONDS
    assert "DeadlineExceeded" in release.kubectl("get", "job", "orders-start", "-o", "yaml").stdout
    release.values = good
    release.upgrade()
    assert not release.replaced_since(before)
    release.wait_until_healthy()
