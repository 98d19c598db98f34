"""A release of the chart on the testbed, and what it did: its pods' logs, and which servers were down together."""
import contextlib
import copy
import json
import os
import secrets
import shlex
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request

import testbed
from components import API, KUBECONFIG, MACHINES, ROOT, STATE, machine_address, write
from harness.servers import REPORT

CHART = "deploy/helm/millrace"
# Replacing one pod takes about a minute, because of the DNS cache.
HANG_SECONDS = 900
TIMEOUT = f"--timeout={HANG_SECONDS}s"
# Every machine claims all real processors, so small requests let several releases run side by side.
SMALL = {"resources": {"requests": {"cpu": "100m"}}}
DEFAULTS = {"clusterId": "dGVzdGJlZC1jbHVzdGVyLQ", "image": {"repository": "millrace", "tag": "new"},
            "controllers": SMALL, "nodes": SMALL}
ZONES = {"nodes": {"zones": [{"name": f"zone-{n}", "replicas": 1, "firstId": 100 * n} for n in MACHINES]}}
SECURITY = {"tls": {"secret": "tls"}, "auth": {"secret": "auth"},
            "config": {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}}
PASSWORD = 'a "quoted" \\ $(HOME) $$ `word`'


def merge(*dictionaries):
    result = {}
    for dictionary in dictionaries:
        for key, value in dictionary.items():
            result[key] = merge(result.get(key, {}), value) if isinstance(value, dict) else copy.deepcopy(value)
    return result


def wait_for(what, condition):
    deadline = time.monotonic() + HANG_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(1)
    return result


def run(*command, check=True, **options):
    """The result's `output` has both streams."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False,
                          timeout=2 * HANG_SECONDS, **options)
    done.output = done.stdout + done.stderr
    assert not check or done.returncode == 0, f"{shlex.join(done.args)}: exit code {done.returncode}\n{done.output}"
    return done


def request(path, body=None):
    """Opens a call of the API server, which costs far less CPU time than kubectl."""
    config = json.loads(KUBECONFIG.read_text("utf-8"))
    headers = {"Authorization": f"Bearer {config['users'][0]['user']['token']}", "Content-Type": "application/json"}
    context = ssl.create_default_context(cafile=config["clusters"][0]["cluster"]["certificate-authority"])
    return urllib.request.urlopen(urllib.request.Request(API + path, body and json.dumps(body).encode(), headers),
                                  context=context)


def api(path, body=None):
    with request(path, body) as response:
        return json.load(response)


def role_of(pod):
    """`controller` or `node`, or None for a pod that is no server."""
    labels = pod["metadata"]["labels"]
    return labels["app.kubernetes.io/component"] if "statefulset.kubernetes.io/pod-name" in labels else None


def is_ready(pod):
    conditions = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


class Release:
    """For a `with`. It has a new namespace, whose pod security level is `restricted`.

    Commands run in `folder`, which has the values in NAME.yaml and a link to deploy/, as the manual assumes."""

    recent = []  # those that the current test may have used; conftest.py removes the others

    def __init__(self, topic, *values, name="orders"):
        self.name = name
        self.namespace = f"{topic}-{secrets.token_hex(2)}"
        self.values = merge(DEFAULTS, *values)
        self.domain = f"{self.namespace}.svc.cluster.local"
        self.client = {"bootstrap.servers": f"{name}.{self.domain}:9092"}  # librdkafka's settings
        self.folder = STATE / "releases" / self.namespace
        self.pods_path = f"/api/v1/namespaces/{self.namespace}/pods"
        self.environment = os.environ | {"KUBECONFIG": str(self.folder / "kubeconfig")}
        self.overlaps = []
        self.observer = None
        self.exists = False

    def __enter__(self):
        (self.folder / "logs").mkdir(parents=True)
        (self.folder / "deploy").symlink_to(ROOT / "deploy")
        config = json.loads(KUBECONFIG.read_text("utf-8"))
        config["contexts"][0]["context"]["namespace"] = self.namespace
        write(self.folder / "kubeconfig", config)
        (self.folder / "kubeconfig").chmod(0o600)
        testbed.supply_volumes()
        api("/api/v1/namespaces", {"metadata": {"name": self.namespace,
                                                "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.exists = True
        self.recent.append(self)
        # Without a version, the API server may end the watch because it cannot prove that its cache is current.
        events = request(f"{self.pods_path}?watch=true&resourceVersion=0&timeoutSeconds=86400")
        self.observer = threading.Thread(target=self.observe, args=(events,), daemon=True)
        self.observer.start()
        if self.values.get("tls"):
            self.issue_certificate()
        if self.values.get("auth"):
            self.secret("auth", {"password": PASSWORD + "\n"})
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.describe()
        self.exists = False
        self.kubectl("delete", "namespace", self.namespace, "--wait=false")

    def observe(self, events):
        down = {"controller": set(), "node": set()}
        for line in events:
            pod = json.loads(line)["object"]
            self.hold_logs()
            if role := role_of(pod):
                name = pod["metadata"]["name"]
                if is_ready(pod):
                    down[role].discard(name)
                elif name not in down[role]:
                    down[role].add(name)
                    if len(down[role]) > 1:
                        self.overlaps.append(sorted(down[role]))

    def hold_logs(self):
        """A kubelet deletes a pod's logs with the pod, but a hard link remains."""
        with contextlib.suppress(FileNotFoundError):
            for log in STATE.glob(f"machine-*/log/pods/{self.namespace}_*/*/*.log"):
                _, pod, uid = log.parts[-3].split("_")
                with contextlib.suppress(FileExistsError, FileNotFoundError):
                    os.link(log, self.folder / "logs" / f"{pod}.{uid[:8]}.{log.parent.name}.{log.name}")

    def take_crashes(self):
        """The logs that have got a crash report since the last call."""
        self.hold_logs()
        logs = [log for log in self.folder.glob("logs/*.log")
                if not log.with_suffix(".crashed").exists() and REPORT.search(log.read_text("utf-8", "replace"))]
        for log in logs:
            log.with_suffix(".crashed").touch()
        return [log.name for log in logs]

    def describe(self):
        """Adds Kubernetes' view to the logs."""
        self.hold_logs()
        write(self.folder / "logs/objects.txt", self.kubectl("describe", "statefulsets,jobs,pods", check=False).output)
        write(self.folder / "logs/events.txt", self.kubectl("events", check=False).output)

    def run(self, *command, **options):
        write(self.folder / f"{self.name}.yaml", self.values)
        with open(self.folder / "logs/commands.txt", "a", encoding="utf-8") as log:
            print(time.strftime("%T", time.gmtime()), *command, file=log, flush=True)
            done = run(*command, cwd=self.folder, env=self.environment, **options)
            log.write(done.output)
        return done

    def kubectl(self, *arguments, **options):
        return self.run("kubectl", *arguments, **options)

    def helm(self, verb, *arguments, chart=CHART, **options):
        return self.run("helm", verb, self.name, chart, f"--values={self.name}.yaml", *arguments, **options)

    def millrace(self, *arguments, pod=None, **options):
        return self.kubectl("exec", *["-i"] * ("input" in options), pod or f"{self.name}-controller-0", "--",
                            "millrace", *arguments, **options)

    def install(self, chart=CHART):
        self.helm("install", "--wait", TIMEOUT, chart=chart)
        self.wait_until_healthy()

    def upgrade(self, values=None, **options):
        self.values = merge(self.values, values or {})
        return self.helm("upgrade", TIMEOUT, **options)

    def rollback(self, *revision, **options):
        return self.run("helm", "rollback", self.name, *revision, "--wait", TIMEOUT, **options)

    def servers(self):
        return {pod["metadata"]["name"]: pod for pod in api(self.pods_path)["items"] if role_of(pod)}

    def uids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.servers().items()}

    def ready(self):
        return {name for name, pod in self.servers().items() if is_ready(pod)}

    def replaced_since(self, uids):
        now = self.servers()
        return {name for name, uid in uids.items() if name not in now or now[name]["metadata"]["uid"] != uid
                or "deletionTimestamp" in now[name]["metadata"]}

    def wait_until_healthy(self):
        sets = api(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets")["items"]
        wait_for("all pods to be ready", lambda: len(self.ready()) == sum(each["spec"]["replicas"] for each in sets))
        self.millrace("status", "--wait", "--timeout", "300")

    def evict(self, name):
        """False if the disruption budget forbids it now."""
        try:
            return api(f"{self.pods_path}/{name}/eviction",
                       {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        except urllib.error.HTTPError as error:
            if error.code != 429:
                raise
            return False

    @contextlib.contextmanager
    def drained(self, number):
        """The machine is drained of this release's pods only, because other tests may be running."""
        try:
            self.kubectl("drain", f"machine-{number}", "--delete-emptydir-data", TIMEOUT,
                         f"--pod-selector=app.kubernetes.io/instance={self.name}")
            yield
        finally:
            self.kubectl("uncordon", f"machine-{number}")

    @contextlib.contextmanager
    def one_at_a_time(self):
        """Within the block, no two controllers and no two nodes may be down together."""
        self.overlaps.clear()
        yield
        assert self.observer.is_alive(), "the watch of the pods has ended"
        assert not self.overlaps, f"these servers were down together: {self.overlaps}"

    def volume(self, pod):
        claim = api(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/data-{pod}")
        return STATE / "volumes" / claim["spec"]["volumeName"]

    def secret(self, name, data):
        """Creates or replaces it."""
        verb = "replace" if self.kubectl("get", "secret", name, check=False).returncode == 0 else "create"
        self.kubectl(verb, "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "Secret",
                                                        "metadata": {"name": name}, "stringData": data}))

    def issue_certificate(self):
        """Puts a new certificate, with the names that the manual asks for, into the Secret. Returns it."""
        new_key = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
        if not (self.folder / "ca.crt").exists():
            self.run(*new_key, "-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.crt",
                     "-addext", "keyUsage=keyCertSign")
        names = [f"DNS:*.{self.name}-pods.{self.domain}", f"DNS:{self.name}.{self.domain}",
                 f"DNS:{self.name}-registry.{self.domain}",
                 *(f"IP:{machine_address(number)}" for number in MACHINES)]
        self.run(*new_key, "-subj", "/CN=server", "-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", "tls.key", "-out",
                 "tls.crt", "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={','.join(names)}")
        files = {name: (self.folder / name).read_text("ascii") for name in ("tls.key", "tls.crt", "ca.crt")}
        self.secret("tls", files)
        return files["tls.crt"]

    def add_user(self, topic):
        """From now on `client` authenticates as an application, which may use this topic."""
        self.millrace("user", "create", "shop", input="shop's secret\n")
        self.millrace("acl", "add", "shop", "Read,Write", f"topic:{topic}")
        self.millrace("acl", "add", "shop", "Read", "group:audit")
        self.client |= {"security.protocol": "SASL_SSL", "ssl.ca.location": str(self.folder / "ca.crt"),
                        "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "shop", "sasl.password": "shop's secret"}
