"""0.7.0 has the present feature levels, and hooks that replace every pod, so the way back is always open."""
import earlier
from earlier import image, tags
from release import SECURITY, ZONES, Release
from writer import create_topic, ledger


def test_an_upgrade_and_its_rollback_replace_all_pods(testbed):
    with Release("latest", SECURITY, ZONES, image("0.7.0"), name="ledger") as release:
        earlier.install(release)
        create_topic(release, "ledger")
        with ledger(release, "ledger"), release.one_at_a_time():
            release.upgrade(image("new"))
            assert tags(release) == {"new"} and len(release.ready()) == 6
            release.wait_until_healthy()

            release.millrace("upgrade")
            release.rollback()
            assert tags(release) == {"0.7.0"} and len(release.ready()) == 6
            release.wait_until_healthy()
