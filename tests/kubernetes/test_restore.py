"""The restores of docs/kubernetes.md. The commands are taken from that page."""
import contextlib
import os
import socket
import subprocess

from components import PLANE, ROOT
from release import HANG_SECONDS, SECURITY, Release, wait_for
from writer import create_topic, ledger, read_topic

CONTROLLERS = [f"orders-controller-{number}" for number in range(3)]
NODES = [f"orders-node-{number}" for number in range(3)]
PAGE = (ROOT / "docs/kubernetes.md").read_text("utf-8")


def follow(release, command, replacements=None, **options):
    """Runs a command of the page, with some of its words replaced."""
    assert command in PAGE, f"docs/kubernetes.md no longer has: {command}"
    for old, new in (replacements or {}).items():
        command = command.replace(old, new)
    return release.run("sh", "-c", command, **options)


def waits(release, pod):
    log = release.kubectl("logs", pod, check=False).stdout
    return "the server waits" in log and "event=" not in log


def lose_volumes(release, *pods):
    release.kubectl("delete", "pvc", "--wait=false", *(f"data-{pod}" for pod in pods))
    release.kubectl("delete", "pod", *pods)


def begin(release, name):
    release.values["restore"] = {"name": name, "finished": False}
    follow(release, "helm upgrade orders deploy/helm/millrace -f orders.yaml")


def stop_all(release):
    follow(release, "kubectl delete pod -l app.kubernetes.io/name=millrace,app.kubernetes.io/instance=orders")
    for pod in CONTROLLERS + NODES:
        wait_for(f"{pod} to wait", lambda pod=pod: waits(release, pod))


def start_the_rest(release, restored):
    for pod in CONTROLLERS:
        if pod != restored:
            follow(release, "kubectl exec orders-controller-0 -- sh /tmp/restore join", {CONTROLLERS[0]: pod})
    for pod in NODES:
        follow(release, "kubectl exec orders-node-0 -- sh /tmp/restore start", {NODES[0]: pod})
    release.wait_until_healthy()


def finish(release):
    follow(release, "millrace config unset cluster log.deletion.paused",
           {"millrace": f"kubectl exec {CONTROLLERS[0]} -- millrace"})
    release.upgrade({"restore": {"finished": True}})
    release.wait_until_healthy()
    assert release.millrace("quorum", "-o", "json").stdout.count('"follower"') == 2


@contextlib.contextmanager
def object_store(release):
    """MinIO beside the control plane. Gives the release its values and the Secret."""
    with socket.create_server((PLANE, 0)) as probe:
        port = probe.getsockname()[1]
    (release.folder / "store/streams").mkdir(parents=True)
    (release.folder / "credentials").write_text("aws_access_key_id=tester\naws_secret_access_key=not-a-secret\n")
    variables = {"MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "not-a-secret", "MINIO_BROWSER": "off",
                 "MINIO_UPDATE": "off"}
    with open(release.folder / "logs/minio.txt", "wb") as log, subprocess.Popen(
            ["minio", "server", f"--address={PLANE}:{port}", release.folder / "store"], env=os.environ | variables,
            stdout=log, stderr=log) as process:
        try:
            follow(release, "kubectl create secret generic orders-store --from-file=credentials")
            release.values["store"] = {"url": "s3://streams/orders", "region": "eu-west-1", "secret": "orders-store",
                                       "endpoint": f"http://{PLANE}:{port}"}
            yield
        finally:
            process.kill()


def test_a_lost_cluster_is_restored_from_its_store(testbed):
    with Release("store", SECURITY) as release, object_store(release):
        release.install()
        records = {}
        for topic, setting in [("copied", "remote.backup.enable"), ("tiered", "remote.storage.enable")]:
            create_topic(release, topic, f"--config={setting}=true")
            with ledger(release, topic, HANG_SECONDS) as writer:
                wait_for("records", lambda writer=writer: len(writer.waits) > 100)
            records[topic] = read_topic(release, topic)
        billing = ("consume", "copied", "--group", "billing", "--exit")
        assert len(release.millrace(*billing).stdout.split()) == len(records["copied"])
        release.millrace("store", "backup")

        release.run("helm", "uninstall", "orders")
        release.kubectl("delete", "pvc", "--all")
        old_id = release.values["clusterId"]
        release.values |= {"clusterId": "dGhlLW5leHQtY2x1c3Rlcg", "restore": {"name": "first"}}
        release.helm("install")
        begin(release, "first")
        stop_all(release)
        follow(release, "kubectl exec orders-controller-0 -- sh /tmp/restore store OLD-CLUSTER-ID --yes",
               {"OLD-CLUSTER-ID": old_id})
        start_the_rest(release, CONTROLLERS[0])
        release.millrace("config", "set", "cluster", "remote.old.cluster.gone=true")
        finish(release)

        # The application's user and ACLs are restored too.
        assert {topic: read_topic(release, topic) for topic in records} == records
        assert release.millrace(*billing).stdout == ""
        with ledger(release, "tiered", HANG_SECONDS):
            release.millrace("store", "backup")


def test_the_quorum_is_restored_from_a_survivor_and_from_a_backup(testbed):
    first, second, third = CONTROLLERS

    def step(pod, *words):
        return release.kubectl("exec", pod, "--", "sh", "/tmp/restore", *words, check=False).output

    with Release("quorum", SECURITY) as release:
        release.install()
        create_topic(release, "ledger")
        with ledger(release, "ledger", HANG_SECONDS):
            follow(release, "kubectl exec orders-controller-0 -- sh -c 'millrace quorum backup /tmp/backup >&2 && "
                   "cat /tmp/backup && rm /tmp/backup' > metadata.backup")
        records = read_topic(release, "ledger")

        begin(release, "one")
        lose_volumes(release, first, third)
        release.kubectl("delete", "pod", second)
        wait_for(f"{second} to wait", lambda: waits(release, second))
        assert "a node still runs" in step(second, "recover", "--yes")
        stop_all(release)
        assert "no controller runs" in step(second, "join")
        assert "The metadata is unchanged" in step(second, "recover")
        follow(release, "kubectl exec orders-controller-1 -- sh /tmp/restore recover --yes")
        release.kubectl("delete", "pod", first, second)  # each volume records whether its server may start
        wait_for("the pods", lambda: waits(release, first) and second in release.ready())
        start_the_rest(release, second)
        finish(release)
        assert read_topic(release, "ledger") == records

        lose_volumes(release, third)
        release.wait_until_healthy()

        begin(release, "two")
        stop_all(release)
        from_backup = "kubectl exec -i orders-controller-1 -- sh /tmp/restore backup --yes < metadata.backup"
        assert "may be newer" in follow(release, from_backup, check=False).output
        assert "the old metadata is now in" in step(second, "set-aside")
        follow(release, from_backup)
        wait_for("the restored controller", lambda: second in release.ready())
        assert "a controller runs" in step(first, "recover", "--yes")
        start_the_rest(release, second)
        finish(release)
        assert read_topic(release, "ledger") == records
