"""The Helm chart in namespaces with the `restricted` pod security level. control_plane.py says what is real."""
import contextlib
import json
import os
import shutil
import ssl
import subprocess
import threading
import urllib.error

from control_plane import ControlPlane, Kubelet
from host import GATEWAY, WORK, as_steps, certificate, consume, read, wait_for, write
from pods import Engine

PASSWORD = 'a "quoted" \\ $(HOME) $$ `word`'

engine = Engine(WORK)
plane = ControlPlane(engine)


class Release:
    """The release `kafka` in a namespace of its own."""

    def __init__(self, namespace, values):
        self.namespace = namespace
        self.values = values
        self.bootstrap = f"kafka.{namespace}.svc.cluster.local:9092"
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace, "labels": {
            f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}}})
        self.kubelet = Kubelet(engine, plane, namespace)

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        self.kubelet.close()
        assert not self.kubelet.problems, self.kubelet.problems[0]
        if failure[0]:
            print(self.kubelet.hook_log)

    def secret(self, name, data):
        plane.tool("kubectl", "apply", "-n", self.namespace, "-f", "-", input=json.dumps(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}))

    def apply(self, *settings, check=True, wait=True):
        done = plane.helm("upgrade", "--install", *["--wait"] * wait, "--timeout=5m", "-n", self.namespace,
                          *(f"--set={setting}" for setting in settings), "kafka", values=self.values, check=check)
        assert "PodSecurity" not in done.stderr, done.stderr
        return done

    def millrace(self, *arguments, **options):
        return self.kubelet.pods["kafka-controller-0"]["container"].execute("millrace", *arguments, **options)

    def nodes(self):
        return {node["id"]: node for node in json.loads(self.millrace("node", "ls", "-o", "json").stdout)["nodes"]}

    def wait_until_healthy(self):
        self.millrace("status", "--wait", "--timeout", "120")

    def take_stopped(self):
        """The servers that were stopped since the last call. None may have been stopped while a peer was not ready."""
        stopped, self.kubelet.stopped = self.kubelet.stopped, []
        assert not [entry for entry in stopped if entry[1]], stopped
        return sorted(name for name, _ in stopped)

    def replace_pods(self, *names, erase=()):
        """Deletes pods, by default all, and waits for their successors. The volumes of `erase` are lost meanwhile."""
        old = {name: pod["metadata"]["uid"] for name, pod in list(self.kubelet.pods.items())
               if name in names or not names}
        self.kubelet.lost_claims |= {f"data-{name}" for name in erase}
        plane.tool("kubectl", "delete", "pod", "--wait=false", "-n", self.namespace, *old)

        def is_new(name):
            pod = self.kubelet.pods.get(name)
            log = pod["container"].log() if pod and pod["metadata"]["uid"] != old[name] and pod["reported"] else ""
            return "the server waits" in log or "event=" in log
        wait_for("the new pods", lambda: all(map(is_new, old)), 0.3)

    def waits(self, name):
        log = self.kubelet.pods[name]["container"].log()
        return "the server waits" in log and "event=" not in log

    def restore(self, name, *step, **options):
        return self.kubelet.pods[name]["container"].execute("sh", "/tmp/restore", *step, **options)

    def begin_restore(self, name):
        self.values["restore"] = {"name": name}
        self.apply(wait=False)

    def finish_restore(self):
        for name in [name for name in self.kubelet.pods if "-node-" in name]:
            self.restore(name, "start")
        self.wait_until_healthy()
        self.millrace("config", "unset", "cluster", "log.deletion.paused")
        self.values["restore"]["finished"] = True
        self.apply()
        self.wait_until_healthy()

    def may_evict(self, name):
        try:
            return plane.call("POST", f"{self.kubelet.path}/pods/{name}/eviction?dryRun=All",
                              {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        except urllib.error.HTTPError as error:
            assert error.code == 429
            return False


@contextlib.contextmanager
def load(release, bootstrap, *options):
    """Produces throughout the block with acks=all. Every record must be acknowledged, and then be stored once."""
    release.wait_until_healthy()
    release.millrace("topic", "create", "orders", "--partitions", "12")
    ending = threading.Event()
    sent = []
    with open(f"{plane.folder}/producer.log", "w", encoding="utf-8") as log:
        producer = subprocess.Popen(["kcat", "-P", "-E", "-b", bootstrap, "-t", "orders", "-K", ":", "-X",
                                     "enable.idempotence=true", *options], stdin=subprocess.PIPE, stderr=log, text=True)

    def feed():
        while not ending.wait(0.02):
            sent.extend(f"{n}-{'x' * 200}" for n in range(len(sent), len(sent) + 20))
            producer.stdin.write("".join(f"{line[:8]}:{line}\n" for line in sent[-20:]))
            producer.stdin.flush()
        producer.stdin.close()

    threading.Thread(target=feed, daemon=True).start()
    try:
        yield
        ending.set()
        assert producer.wait(300) == 0 and "Delivery failed" not in read(log.name), read(log.name)
    finally:
        ending.set()
        producer.kill()
    release.wait_until_healthy()
    assert sent and sorted(consume(bootstrap, "orders", *options)) == sorted(sent)
    print(f"        {len(sent)} records acknowledged and read once")


def rolls_and_scales_under_load():
    with Release("plain", {"nodes": {"replicas": 5}}) as release:
        release.apply()
        with load(release, release.bootstrap):
            release.values["config"] = {"log.segment.bytes": 536870912}
            release.apply()
            assert release.take_stopped() == [*(f"kafka-controller-{n}" for n in range(3)),
                                              *(f"kafka-node-{n}" for n in range(5))]
            assert "536870912" in release.millrace("config", "get", "node", "100").stdout
            assert all(node["holds"] > 0 for node in release.nodes().values())

            assert release.apply("nodes.replicas=2", check=False).returncode != 0
            assert "not enough other nodes" in release.kubelet.hook_log and release.take_stopped() == []
            assert not any(node["cordoned"] for node in release.nodes().values())
            assert "fixed at installation" in release.apply("controllers.replicas=5", check=False).stderr

            release.apply("nodes.replicas=3")
            assert {id: node["holds"] for id, node in release.nodes().items()} == {100: 12, 101: 12, 102: 12}
            release.apply("nodes.replicas=4")
            assert not release.nodes()[103]["cordoned"]
        plane.tool("helm", "uninstall", "--wait", "-n", "plain", "kafka")
        wait_for("the pods to stop", lambda: not release.kubelet.pods)
        release.apply("nodes.replicas=4")
        release.wait_until_healthy()
        assert consume(release.bootstrap, "orders", "-c", "1")


def rolls_secured_zones_one_at_a_time():
    zones = [{"name": name, "replicas": 1, "firstId": 100 * n} for n, name in enumerate(["eu-a", "eu-b", "eu-c"], 1)]
    values = {"nodes": {"zones": zones}, "tls": {"secret": "tls"}, "auth": {"secret": "auth"},
              "external": {"type": "NodePort"},
              "config": {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}}
    names = ["*.kafka-pods.secured.svc.cluster.local", "kafka.secured.svc.cluster.local"]
    first, second = engine.folder("first"), engine.folder("second")
    for folder in (first, second):
        certificate(folder, names, os.path.basename(folder))
    write(f"{first}/ca.crt", read(f"{first}/tls.crt") + read(f"{second}/tls.crt"))

    def tls(folder):
        return {key: read(f"{folder}/{key}") for key in ("tls.crt", "tls.key")} | {"ca.crt": read(f"{first}/ca.crt")}

    with Release("secured", values) as release:
        release.secret("tls", tls(first))
        release.secret("auth", {"password": PASSWORD + "\n"})
        release.apply()
        release.wait_until_healthy()
        assert {id: node["rack"] for id, node in release.nodes().items()} == {100: "eu-a", 200: "eu-b", 300: "eu-c"}
        release.millrace("user", "create", "shop", input="secret\n")
        release.millrace("acl", "add", "shop", "Read,Write", "topic:orders")
        with load(release, f"{GATEWAY}:30100", "-Xsecurity.protocol=SASL_SSL", f"-Xssl.ca.location={first}/ca.crt",
                  "-Xssl.endpoint.identification.algorithm=none", "-Xsasl.mechanism=SCRAM-SHA-512",
                  "-Xsasl.username=shop", "-Xsasl.password=secret"):
            release.secret("tls", tls(second))
            wait_for("the new certificate", lambda: ssl.get_server_certificate((GATEWAY, 30200)) ==
                     read(f"{second}/tls.crt"), 1)
            values["nodes"]["config"] = {"num.loops": 1}
            release.apply()
            assert release.take_stopped() == []
            for zone in zones:
                release.apply(f"nodes.updateZone={zone['name']}")
                assert release.take_stopped() == [f"kafka-node-{zone['name']}-0"]

        wait_for("a budget", lambda: release.may_evict("kafka-node-eu-a-0"), 0.5)
        frozen = release.kubelet.pods["kafka-node-eu-b-0"]["container"]
        frozen.execute("sh", "-c", "kill -STOP $(grep -lx millrace-node /proc/[0-9]*/comm | cut -d/ -f3)")
        wait_for("the budget to be spent", lambda: not release.may_evict("kafka-node-eu-a-0"), 0.5)


def restores_from_a_survivor_and_from_a_backup():
    first, second, third = (f"kafka-controller-{n}" for n in range(3))
    records = [f"record {n}" for n in range(100)]

    def check_restored():
        assert release.millrace("consume", "orders", "--exit").stdout.splitlines() == records
        assert release.millrace("quorum", "-o", "json").stdout.count('"follower"') == 2

    folder = engine.folder("restored-tls")
    certificate(folder, ["*.kafka-pods.restored.svc.cluster.local", "kafka.restored.svc.cluster.local"])
    with Release("restored", {"minReadySeconds": 2, "nodes": {"config": {"num.loops": 1}},
                              "tls": {"secret": "tls"}, "auth": {"secret": "auth"}}) as release:
        release.secret("tls", {"tls.key": read(f"{folder}/tls.key")}
                       | dict.fromkeys(("tls.crt", "ca.crt"), read(f"{folder}/tls.crt")))
        release.secret("auth", {"password": PASSWORD})
        release.apply()
        release.wait_until_healthy()
        release.millrace("topic", "create", "orders", "--partitions", "1")
        release.millrace("produce", "orders", input="\n".join(records))
        release.millrace("quorum", "backup", "/tmp/backup")
        backup = f"{plane.folder}/metadata.backup"
        shutil.copy(release.kubelet.pods[first]["container"].mounts["/tmp"] + "/backup", backup)

        release.begin_restore("one")
        release.replace_pods(first, second, third, erase=[first, third])
        assert "a node still runs" in release.restore(second, "recover", "--yes", check=False).stderr
        release.replace_pods()
        assert all(map(release.waits, release.kubelet.pods))
        assert "no controller runs" in release.restore(second, "join", check=False).stderr
        assert "1 topics" in release.restore(second, "recover").stdout
        release.restore(second, "recover", "--yes")
        release.replace_pods(first, second)
        assert release.waits(first) and not release.waits(second)
        for name in (first, third):
            release.restore(name, "join")
        release.finish_restore()
        check_restored()

        release.replace_pods(third, erase=[third])
        wait_for("the emptied controller", lambda: release.kubelet.pods[third]["reported"] == ("Running", True), 0.3)

        release.begin_restore("two")
        release.replace_pods()
        for step, refusal in [(["backup"], "may be newer"), (["set-aside"], ""), (["backup", "--yes"], "")]:
            with open(backup, "rb") as file:
                done = release.restore(first, *step, stdin=file, check=not refusal)
            assert refusal in done.stderr
        wait_for("the restored controller", lambda: "became_active" in release.kubelet.pods[first]["container"].log())
        assert "a controller runs" in release.restore(second, "recover", "--yes", check=False).stderr
        assert release.waits(second) and release.waits(third)
        for name in (second, third):
            release.restore(name, "join")
        release.finish_restore()
        check_restored()


test_all = as_steps(engine, [
    rolls_and_scales_under_load, rolls_secured_zones_one_at_a_time,
    restores_from_a_survivor_and_from_a_backup])
