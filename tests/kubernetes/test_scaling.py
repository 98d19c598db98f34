"""Adding and removing nodes under a ledger, and the claims that outlast a release."""
import json

from release import Release, wait_for
from writer import create_topic, ledger, read_topic


def nodes(release):
    return {node["id"]: node for node in json.loads(release.millrace("node", "ls", "-o", "json").stdout)["nodes"]}


def test_nodes_are_emptied_before_they_go(testbed):
    with Release("scaling", {"nodes": {"replicas": 5}}) as release:
        release.install()
        create_topic(release, "ledger")
        assert all(node["holds"] > 0 for node in nodes(release).values())
        with ledger(release, "ledger"):
            before = release.uids()
            refusal = release.upgrade({"nodes": {"replicas": 2}}, check=False)
            assert refusal.returncode != 0 and "not enough other nodes" in refusal.output, refusal.output
            assert not release.replaced_since(before)
            assert not any(node["cordoned"] for node in nodes(release).values())

            release.upgrade({"nodes": {"replicas": 3}})
            assert set(nodes(release)) == {100, 101, 102}
            assert len({node["holds"] for node in nodes(release).values()}) == 1  # each has every partition
            release.upgrade({"nodes": {"replicas": 4}})
            assert not nodes(release)[103]["cordoned"]
            assert release.replaced_since(before) == {"orders-node-3", "orders-node-4"}

        records = read_topic(release, "ledger")
        release.run("helm", "uninstall", "orders")
        wait_for("the pods to end", lambda: not release.servers())
        release.install()
        assert read_topic(release, "ledger") == records
