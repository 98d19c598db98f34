"""Restarts in a release with the default values, under a ledger."""
import pytest
from release import Release, wait_for
from writer import create_topic, ledger

NODES = [f"orders-node-{number}" for number in range(3)]


@pytest.fixture(scope="module")
def release(testbed):
    with Release("restarts") as release:
        release.install()
        create_topic(release, "ledger")
        yield release


def test_a_new_pod_leads_only_when_its_name_resolves(release):
    with ledger(release, "ledger") as writer:
        release.kubectl("delete", "pod", NODES[0])
        wait_for("the new pod", lambda: NODES[0] in release.ready())
        release.millrace("leader", "prefer")
        writer.wait_for_writes()
        with release.one_at_a_time():
            for name in NODES:  # as fast as the disruption budget allows
                wait_for(f"the eviction of {name}", lambda name=name: release.evict(name))
            release.wait_until_healthy()


def test_an_upgrade_stops_no_second_node(release):
    volume = release.volume(NODES[0])
    with ledger(release, "ledger"):
        detached = volume.rename(volume.with_suffix(".detached"))
        try:
            release.kubectl("delete", "pod", NODES[0])
            others = {name: uid for name, uid in release.uids().items() if name in NODES[1:]}
            release.values["nodes"]["config"] = {"log.retention.hours": 72}
            assert release.helm("upgrade", "--timeout=90s", check=False).returncode != 0
            assert not release.replaced_since(others)
        finally:
            detached.rename(volume)
        with release.one_at_a_time():
            release.upgrade()
        assert release.replaced_since(others) == set(others)
        release.wait_until_healthy()
