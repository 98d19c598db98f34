"""Machines that are drained or lose power. Nothing else may run meanwhile."""
import collections
import contextlib
import json
import re
import urllib.request

import pytest
from components import MACHINES
from release import Release, role_of, run, wait_for
from testbed import SELF, machine
from writer import create_topic, ledger, read_topic

pytestmark = pytest.mark.alone
# If one of three addresses is dead, a request misses it with a chance of 2/3, and 30 requests with 1 in 190,000.
REQUESTS = 30


@pytest.fixture(scope="module")
def release(testbed):
    with Release("machines", {"schemaRegistry": {"enabled": True}}) as release:
        release.install()
        create_topic(release, "ledger")
        yield release


def crowded_machines(release):
    """Those with two controllers or two nodes."""
    places = collections.Counter((pod["spec"].get("nodeName"), role_of(pod)) for pod in release.servers().values())
    return {name for (name, _), count in places.items() if count > 1}


@contextlib.contextmanager
def powered_off(number):
    run(*SELF, "stop", number)
    try:
        yield
    finally:
        run(*SELF, "start", number)


def routed_addresses(release, service):
    """Where machine 1 sends the Service's connections. Its kube-proxy can follow the EndpointSlices a second late."""
    rules = run("nsenter", "--all", f"--target={machine(1).init()}", "nft", "list", "table", "ip", "kube-proxy").stdout
    return set(re.findall(rf"goto endpoint-\w+-{release.namespace}/{service}/tcp/\S*__([\d.]+)/", rules))


def test_a_dead_machine_fails_no_request_once_kubernetes_knows(release):
    notes = release.run("helm", "get", "notes", "orders").stdout
    url, service = re.search(r"http://([\w-]+)\S*:8081", notes).group(0, 1)

    def registry_responds():
        with contextlib.suppress(OSError), urllib.request.urlopen(f"{url}/subjects", timeout=5) as response:
            return json.load(response) == []
        return False

    wait_for("the registry", lambda: all(registry_responds() for _ in range(REQUESTS)))
    victims = {name: pod for name, pod in release.servers().items() if pod["spec"]["nodeName"] == "machine-3"}
    assert sorted(map(role_of, victims.values())) == ["controller", "node"]
    # The tests reach Services through machine 1. A failover is allowed more time than an orderly restart.
    with ledger(release, "ledger", longest_write=60), powered_off(3):
        wait_for("Kubernetes to notice", lambda: not release.ready() & set(victims))
        wait_for("the Service to follow", lambda: len(routed_addresses(release, service)) == 2)
        assert [number for number in range(REQUESTS) if not registry_responds()] == []
        survivor = min(release.ready())
        for _ in range(REQUESTS):
            assert "ledger" in release.millrace("topic", "ls", pod=survivor).stdout
        assert "2 of 3" in release.millrace("status", pod=survivor, check=False).stdout
    release.wait_until_healthy()


def test_clients_find_the_nodes_while_the_quorum_is_lost(release):
    release.millrace("produce", "ledger", input=f"{len(read_topic(release, 'ledger'))}\n")
    records = read_topic(release, "ledger")
    release.kubectl("scale", "statefulset", "orders-controller", "--replicas=1")
    try:
        wait_for("all pods to be unready", lambda: not release.ready())
        assert read_topic(release, "ledger") == records
    finally:
        release.kubectl("scale", "statefulset", "orders-controller", "--replicas=3")
    release.wait_until_healthy()


def test_status_names_a_machine_that_holds_a_majority(release):
    assert not crowded_machines(release) and "machine-" not in release.millrace("status").stdout
    with ledger(release, "ledger"), release.drained(2):
        release.wait_until_healthy()
    assert (crowded := crowded_machines(release))
    wait_for("the notice", lambda: all(f"machine {name} " in release.millrace("status").stdout
                                       for name in crowded))


def test_separate_machines_keeps_an_evicted_pod_from_joining_its_peers(testbed):
    def unschedulable():
        return [pod for pod in release.servers().values()
                if any(each.get("reason") == "Unschedulable" for each in pod["status"].get("conditions", []))]

    with Release("separate", {"separateMachines": True}, name="separate") as release:
        release.install()
        with release.drained(MACHINES[0]):
            wait_for("both pods to wait for their machine", lambda: len(unschedulable()) == 2)
        release.wait_until_healthy()
        assert not crowded_machines(release)
