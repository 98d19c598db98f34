"""The life of a release of 0.8.0 with TLS, passwords and zones, under a ledger. The tests share it, in this order."""
import earlier
import pytest
from components import MACHINES
from earlier import image, tags
from release import SECURITY, ZONES, Release
from writer import create_topic, ledger

OLD, NEW = image("0.8.0"), image("new")
FIRST_REVISION, UPGRADED_REVISION = 1, 2


@pytest.fixture(scope="module")
def release(testbed):
    with Release("upgrade", SECURITY, ZONES, OLD, name="ledger") as release:
        earlier.install(release)
        create_topic(release, "ledger")
        yield release


@pytest.fixture
def upgraded(release):
    if release.values["image"]["tag"] != "new":
        release.upgrade(NEW)
        release.wait_until_healthy()
    return release


def test_one_upgrade_replaces_all_pods_of_the_previous_chart(release):
    with ledger(release, "ledger"), release.one_at_a_time():
        release.upgrade(NEW)
        assert tags(release) == {"new"} and len(release.ready()) == 6
        release.wait_until_healthy()


def test_each_machine_is_drained_in_turn(upgraded):
    with ledger(upgraded, "ledger") as writer, upgraded.one_at_a_time():
        for number in MACHINES:
            with upgraded.drained(number):
                assert f"machine-{number}" not in {pod["spec"].get("nodeName") for pod in upgraded.servers().values()}
                writer.wait_for_writes()
        upgraded.wait_until_healthy()


def test_one_rollback_replaces_all_pods_unless_they_could_not_read_the_data(upgraded):
    with ledger(upgraded, "ledger"), upgraded.one_at_a_time():
        upgraded.rollback(FIRST_REVISION)
        assert tags(upgraded) == {"0.8.0"}
        upgraded.rollback(UPGRADED_REVISION)
        assert tags(upgraded) == {"new"} and len(upgraded.ready()) == 6
        upgraded.wait_until_healthy()

        upgraded.millrace("upgrade")
        before = upgraded.uids()
        refusal = upgraded.rollback(check=False)
        assert refusal.returncode != 0 and "cannot read" in refusal.output, refusal.output
        assert not upgraded.replaced_since(before)
