"""A release with TLS, passwords, zones and access from outside."""
import json
import random
import ssl

import pytest
from components import machine_address
from release import PASSWORD, SECURITY, ZONES, Release, wait_for
from writer import create_topic, ledger


@pytest.fixture(scope="module")
def release(testbed):
    # Node ports are shared by the whole cluster, and a release of an earlier run may still hold some.
    base = random.randrange(30000, 32400)
    with Release("security", SECURITY, ZONES, {"external": {"type": "NodePort", "nodePortBase": base}}) as release:
        release.install()
        create_topic(release, "ledger")
        yield release


def node_port(release, node):
    return release.values["external"]["nodePortBase"] + node


def test_a_zone_is_a_rack(release):
    nodes = json.loads(release.millrace("node", "ls", "-o", "json").stdout)["nodes"]
    assert {node["id"]: node["rack"] for node in nodes} == {100: "zone-1", 200: "zone-2", 300: "zone-3"}


def test_the_members_password_changes_without_an_outage(release):
    def accepts(password):
        return release.millrace("topic", "ls", "-X", f"sasl.password={password}", check=False).returncode == 0

    assert accepts(PASSWORD) and not accepts("another one")
    release.secret("next-auth", {"password": "another one"})
    with ledger(release, "ledger"), release.one_at_a_time():
        for secret, alternate in [("auth", "next-auth"), ("next-auth", "auth"), ("next-auth", "")]:
            release.upgrade({"auth": {"secret": secret, "alternateSecret": alternate}})
        release.wait_until_healthy()
    assert accepts("another one") and not accepts(PASSWORD)


def test_a_client_outside_writes_while_the_certificate_is_renewed(release, monkeypatch):
    monkeypatch.setitem(release.client, "bootstrap.servers", f"{machine_address(1)}:{node_port(release, 100)}")
    before = release.uids()
    with ledger(release, "ledger"):
        certificate = release.issue_certificate()
        wait_for("the new certificate", lambda: all(
            ssl.get_server_certificate((machine_address(2), node_port(release, node))) == certificate
            for node in (100, 200, 300)))
    assert not release.replaced_since(before)
