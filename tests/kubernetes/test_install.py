"""Other ways to install the chart, and the repair of a mistake."""
import pytest
import yaml
from release import ZONES, Release, api, merge, wait_for

ONE_CONTROLLER = {"controllers": {"replicas": 1}}
ARGO_PHASES = {"pre-install": "PreSync", "pre-upgrade": "PreSync", "post-install": "PostSync",
               "post-upgrade": "PostSync"}


def argo_phases(item):
    """Argo CD's own annotation takes precedence. It cannot tell Helm's hooks for an installation from the others."""
    annotations = item["metadata"].get("annotations") or {}
    if own := annotations.get("argocd.argoproj.io/hook"):
        return own.split(",")
    if hooks := annotations.get("helm.sh/hook"):
        return [ARGO_PHASES.get(hook) for hook in hooks.split(",")]
    return ["Sync"]


def argo_wave(item):
    annotations = item["metadata"].get("annotations") or {}
    return int(annotations.get("argocd.argoproj.io/sync-wave", annotations.get("helm.sh/hook-weight", 0)))


def wait_for_job(release, name):
    def outcome():
        status = api(f"/apis/batch/v1/namespaces/{release.namespace}/jobs/{name}")["status"]
        return {condition["type"] for condition in status.get("conditions", [])} & {"Complete", "Failed"}

    assert wait_for(f"the Job {name}", outcome) == {"Complete"}, release.kubectl("logs", f"job/{name}").output


def argo_sync(release):
    """Applies the rendered objects by phase and wave. The Jobs of one wave must succeed before the next begins."""
    items = list(filter(None, yaml.safe_load_all(release.helm("template").stdout)))
    for phase in ("PreSync", "Sync", "PostSync"):
        due = [item for item in items if phase in argo_phases(item)]
        for number in sorted(set(map(argo_wave, due))):
            wave = [item for item in due if argo_wave(item) == number]
            jobs = [item["metadata"]["name"] for item in wave if item["kind"] == "Job"]
            if jobs:
                release.kubectl("delete", "job", "--ignore-not-found", *jobs)
            release.kubectl("apply", "-f", "-", input=yaml.safe_dump_all(wave))
            for job in jobs:
                wait_for_job(release, job)
        if phase == "Sync":
            release.wait_until_healthy()


def test_argo_cd_installs_and_updates(testbed):
    with Release("argo", {"image": {"pullSecrets": [{"name": "registry"}]}}) as release:
        argo_sync(release)
        before = release.uids()
        assert len(before) == 6
        argo_sync(release)
        assert not release.replaced_since(before)
        release.values["nodes"]["config"] = {"log.retention.hours": 72}
        with release.one_at_a_time():
            argo_sync(release)
        assert release.replaced_since(before) == {f"orders-node-{number}" for number in range(3)}


def test_a_rollback_with_zones_repairs_a_broken_node(testbed):
    with Release("repair", ZONES, ONE_CONTROLLER) as release:
        release.install()
        release.values = merge(release.values, {"nodes": {"resources": {"requests": {"memory": "1Pi"}}}})
        with release.one_at_a_time():
            assert release.helm("upgrade", "--timeout=60s", check=False).returncode != 0
            wait_for("a pod that fits on no machine", lambda: any(
                pod["status"]["phase"] == "Pending" for pod in release.servers().values()))
            release.rollback()
        assert len(release.ready()) == 4
        release.wait_until_healthy()


@pytest.fixture(scope="module")
def small(testbed):
    memory = {"resources": {"requests": {"memory": "256Mi"}, "limits": {"memory": "256Mi"}}}
    with Release("small", ONE_CONTROLLER, {"nodes": {"replicas": 1} | memory}) as release:
        release.install()
        yield release


def test_a_release_with_one_node_takes_a_topic(small):
    small.millrace("topic", "create", "orders")
    small.millrace("produce", "orders", input="first\n")
    assert small.millrace("consume", "orders", "--group", "billing", "--exit").stdout == "first\n"


def test_a_node_bounds_its_requests_by_the_memory_of_its_container(small):
    shown = small.millrace("config", "get", "node", "100", "queued.max.request.bytes").stdout
    assert str((256 << 20) // 8) in shown
