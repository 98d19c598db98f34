"""What the Helm chart renders and refuses, on a real API server. Its StatefulSets create claims, but no pod runs.

The hooks run here as plain processes. The tests report the pods' states, and a script gives the verdicts of millrace.
"""
import base64
import contextlib
import os
import re
import signal
import subprocess
import time

import yaml
from control_plane import BASE, CHART, TOKEN, ControlPlane
from host import ROOT, WORK, Host, as_steps, read, wait_for, write

host = Host(WORK)
plane = ControlPlane(host)
helm = plane.helm
STEPS = ("start", "drain", "roll", "remove")
AUTH = {"auth": {"secret": "auth"}}


def teardown_module() -> None:
    plane.stop()


def zones(**first_ids):
    return {"nodes": {"zones": [{"name": name, "replicas": 2, "firstId": first} for name, first in first_ids.items()]}}


def with_acls(choice):
    return {"auth": AUTH["auth"] | {"acls": choice}}


def render(values):
    """By kind and name."""
    items = filter(None, yaml.safe_load_all(helm("template", "kafka", values=values).stdout))
    return {(item["kind"], item["metadata"]["name"]): item for item in items}


def pod_templates(values):
    return {name: item["spec"]["template"] for (kind, name), item in render(values).items()
            if kind in ("StatefulSet", "Job")}


class Release:
    """The release `kafka` in a namespace of its own."""

    def __init__(self, namespace, values):
        self.namespace = namespace
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        self.apply(values)

    def apply(self, values, check=True):
        return helm("upgrade", "--install", "--no-hooks", "-n", self.namespace, "kafka", values=values, check=check)

    def refuses(self, values, text):
        done = self.apply(values, check=False)
        assert done.returncode != 0 and text in done.stderr, (values, done.stderr)

    def kubectl(self, *arguments):
        return plane.tool("kubectl", "-n", self.namespace, *arguments)

    def wait_for_claims(self, count):
        path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims"
        wait_for("the claims", lambda: len(plane.call("GET", path)["items"]) == count, 0.3)

    def uninstall(self):
        plane.tool("helm", "uninstall", "-n", self.namespace, "kafka")
        path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets"
        wait_for("the StatefulSets to go", lambda: not plane.call("GET", path)["items"], 0.3)

    def delete_claims(self, *selection):
        """No controller runs here that would remove the finalizers."""
        for name in self.kubectl("get", "pvc", "-o", "name", *selection).stdout.split():
            plane.call("PATCH", f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/{name.split('/')[1]}",
                       {"metadata": {"finalizers": None}})
        self.kubectl("delete", "pvc", *(selection or ["--all"]))


class Servers(Release):
    """A release with one controller, and nodes in the zones a and b, whose pods are all reported as ready."""

    CONTROLLER, A, B = "kafka-controller-0", "kafka-node-a-0", "kafka-node-b-0"
    LONG_AGO = "2020-01-01T00:00:00Z"

    def __init__(self, namespace):
        super().__init__(namespace, self.values())
        self.path = f"/api/v1/namespaces/{namespace}/pods"
        self.folder = host.folder(namespace)
        write(f"{self.folder}/token", TOKEN)
        write(f"{self.folder}/ca.crt", read(f"{plane.folder}/tls.crt"))
        write(f"{self.folder}/sleep", "#!/bin/sh\nexec /bin/sleep 0.1\n", 0o755)
        self.respond("")
        wait_for("the pods", lambda: len(self.uids()) == 3)
        self.known = self.uids()
        for pod in self.known:
            self.report(pod)

    @staticmethod
    def values(count=1, **nodes):
        listed = [{"name": name, "replicas": 1, "firstId": first} for name, first in (("a", 100), ("b", 200))]
        listed[1]["replicas"] = count
        return {"controllers": {"replicas": 1}, "nodes": {"zones": listed} | nodes}

    def respond(self, cases):
        """`cases` of the shell for the arguments of millrace. It succeeds for all others."""
        write(f"{self.folder}/new", f'#!/bin/sh\ncase "$*" in {cases} esac\n', 0o755)
        os.replace(f"{self.folder}/new", f"{self.folder}/millrace")

    def uids(self):
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in plane.call("GET", self.path)["items"]}

    def report(self, pod, running=True, ready=True, since=LONG_AGO):
        state = {"running": {"startedAt": since}, "waiting": None} if running else {"running": None, "waiting": {}}
        plane.call("PATCH", f"{self.path}/{pod}/status", {"status": {
            "phase": "Running", "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": since}],
            "containerStatuses": [{"name": "millrace", "state": state}]}})

    def wait_for_replacement(self, pod):
        """No other pod may have been replaced."""
        uids = wait_for(pod, lambda: (now := self.uids()).get(pod, self.known[pod]) != self.known[pod] and now)
        self.known[pod] = uids[pod]
        assert uids == self.known, pod

    @contextlib.contextmanager
    def hook(self, step, values):
        """Runs the command of the Job, and ends it with the block."""
        container = render(values)["Job", f"kafka-{step}"]["spec"]["template"]["spec"]["containers"][0]
        variables = {each["name"]: each["value"] for each in container["env"]} | {
            "NAMESPACE": self.namespace, "HOME": self.folder, "ACCOUNT": self.folder, "PATH": f"{self.folder}:/usr/bin",
            "KUBERNETES_SERVICE_HOST": "localhost", "KUBERNETES_SERVICE_PORT": "6443"}
        with open(f"{self.folder}/log", "w", encoding="utf-8") as log:
            process = subprocess.Popen([word.replace("$$", "$") for word in container["command"]] + container["args"],
                                       env=variables, stdout=log, stderr=log)
        try:
            yield process
        finally:
            process.kill()
            process.wait()
            print(self.log())

    def log(self):
        return read(f"{self.folder}/log")

    def waits_because(self, text):
        wait_for(text, lambda: re.search(f"waiting: .*{text}.*\n$", self.log()))
        assert self.uids() == self.known


def names_the_release_of_the_programs():
    plane.tool("helm", "lint", "--strict", CHART, f"--set=clusterId={BASE['clusterId']},image.repository=millrace")
    version = re.search(r'MILLRACE_VERSION "(.*)"', read(f"{ROOT}/common/base/version.h"))[1]
    assert yaml.safe_load(read(f"{CHART}/Chart.yaml"))["appVersion"] == version


def refuses_values_that_cannot_work():
    overlapping = [{"name": "a", "replicas": 2, "firstId": 100}, {"name": "b", "replicas": 2, "firstId": 101}]
    for values, text in [({"clusterId": ""}, "clusterId"),
                         ({"image": {"repository": ""}}, "image.repository"),
                         ({"controllers": {"replicas": 2}}, "replicas"),
                         ({"node": {"replicas": 2}}, "node"),
                         ({"nodes": {"zones": overlapping}}, "overlap"),
                         (zones(**{"a.b": 100, "a-b": 200}), "share the StatefulSet"),
                         ({"restore": {"finished": True}}, "restore.name"),
                         (AUTH | {"restore": {"name": "one"}}, "set auth.acls"),
                         (AUTH | {"metrics": {"podMonitor": {"enabled": True}},
                                  "extraEnv": [{"name": "KAFKA_HTTP_METRICS_PASSWORD", "value": "x"}]}, "basicAuth"),
                         ({"mirror": {"links": {}}}, "links"),
                         ({"store": {"url": "s3://a", "claim": "b"}}, "two stores"),
                         ({"store": {"secret": "keys"}}, "need store.url"),
                         ({"store": {"url": "file:///tmp"}}, "url"),
                         ({"store": {"url": "s3://a"}, "config": {"remote.storage.url": "s3://b"}}, "remove it"),
                         ({"nodes": {"config": {"remote.storage.url": "s3://b"}}}, "the same store"),
                         ({"nodes": {"config": {"log": {"retention": {"hours": 72}}}}}, "log is not a setting"),
                         ({"nodes": {"updateZone": "a"}}, "updateZone"),
                         ({"auth": {"alternateSecret": "new"}}, "needs auth.secret"),
                         ({"fullnameOverride": "a" * 42}, "52 characters"),
                         ({"external": {"type": "NodePort"}}, "auth.secret"),
                         ({"external": {"type": "NodePort", "allowAnonymous": True,
                                        "loadBalancerSourceRanges": ["10.0.0.0/8"]}}, "would not restrict"),
                         ({"external": {"type": "LoadBalancer", "allowAnonymous": True}}, "external.host")]:
        done = helm("template", "kafka", values=values, check=False)
        assert done.returncode != 0 and text in done.stderr, (values, done.stderr)


def gives_each_node_a_load_balancer():
    external = {"type": "LoadBalancer", "allowAnonymous": True, "host": "n{id}.example.com",
                "annotations": {"name": "n{id}"}, "loadBalancerSourceRanges": ["10.0.0.0/8"]}
    manifests = helm("template", "kafka", values={"external": external}).stdout
    plane.tool("kubectl", "create", "--dry-run=server", "-f", "-", input=manifests)
    assert [item["metadata"]["annotations"]["name"] for item in yaml.safe_load_all(manifests)
            if item and item.get("spec", {}).get("loadBalancerSourceRanges")] == ["n100", "n101", "n102"]


def gives_link_files_to_the_nodes_only():
    def users(values):
        found = {}
        for item in yaml.safe_load_all(helm("template", "kafka", values=values).stdout):
            pod = (item or {}).get("spec", {}).get("template", {}).get("spec", {})
            for volume in pod.get("volumes", []):
                if volume["name"] == "links":
                    mount = next(each for each in pod["containers"][0]["volumeMounts"] if each["name"] == "links")
                    found[item["metadata"]["name"]] = (volume["secret"]["secretName"], mount["mountPath"])
        return found

    assert users({}) == {}
    values = zones(a=100, b=200) | {"mirror": {"secret": "sources"}, "tls": {"secret": "tls"}}
    assert users(values) == dict.fromkeys(["kafka-node-a", "kafka-node-b"], ("sources", "/etc/millrace/links"))


def serves_the_registry_on_the_nodes_only():
    def rendered(values):
        found = {}
        for item in filter(None, yaml.safe_load_all(helm("template", "kafka", values=values).stdout)):
            spec = item.get("spec", {})
            part = spec["template"]["spec"]["containers"][0] if "template" in spec else spec
            for each in part.get("env", []) + part.get("ports", []):
                if each["name"] in ("KAFKA_SCHEMA_REGISTRY_LISTENER", "registry"):
                    value = each.get("value") or each.get("containerPort") or each["port"]
                    found.setdefault(item["metadata"]["name"], []).append(value)
        return found

    on = {"schemaRegistry": {"enabled": True}}
    assert rendered({}) == {}
    assert rendered(on) == {"kafka": [8081], "kafka-registry": [8081], "kafka-node": ["http://:8081", 8081]}
    assert rendered(on | {"tls": {"secret": "tls"}})["kafka-node"] == ["https://:8081", 8081]
    assert "publishNotReadyAddresses" not in render(on)["Service", "kafka-registry"]["spec"]


def names_the_cluster():
    rendered = yaml.safe_load_all(helm("template", "-n", "shop", "kafka", values={}).stdout)
    servers = [item["spec"]["template"]["spec"]["containers"][0] for item in rendered
               if item and item["kind"] == "StatefulSet"]
    assert [each["value"] for server in servers for each in server["env"]
            if each["name"] == "KAFKA_CLUSTER_NAME"] == ["kafka.shop"] * 2


def gives_all_servers_the_same_store():
    def check(store, settings, mounts, account=None):
        manifests = helm("template", "kafka", values={"store": store, "mirror": {"secret": "links"}}).stdout
        plane.tool("kubectl", "create", "--dry-run=server", "-f", "-", input=manifests)
        pods = [item["spec"]["template"]["spec"] for item in yaml.safe_load_all(manifests)
                if item and item["kind"] == "StatefulSet"]
        assert len(pods) == 2
        for pod in pods:
            server = pod["containers"][0]
            volumes = {each["name"]: each.get("secret", {}).get("secretName") or each.get("persistentVolumeClaim")
                       for each in pod["volumes"]}
            assert [each.removeprefix("--set=remote.storage.") for each in server["args"]
                    if "remote." in each] == settings, server["args"]
            assert {each["mountPath"]: volumes[each["name"]] for each in server["volumeMounts"]
                    if "store" in each["name"]} == mounts, pod
            assert pod.get("serviceAccountName") == account

    check(None, [], {})
    check({"claim": "nfs"}, ["url=file:///var/lib/millrace-store"], {"/var/lib/millrace-store": {"claimName": "nfs"}})
    check({"url": "s3://b", "region": "eu-west-1", "serviceAccount": "role"}, ["s3.region=eu-west-1", "url=s3://b"], {},
          "role")
    check({"url": "s3://b/p", "endpoint": "https://minio:9000", "secret": "keys", "caSecret": "authority"},
          ["s3.ca.file=/etc/millrace/store-ca/ca.crt", "s3.credentials.file=/etc/millrace/store/credentials",
           "s3.endpoint=https://minio:9000", "url=s3://b/p"],
          {"/etc/millrace/store": "keys", "/etc/millrace/store-ca": "authority"})


def keeps_each_id_on_its_claim():
    release = Release("plain", {})
    release.kubectl("delete", "configmap", "kafka-volumes")  # as after an installation with an earlier chart
    release.refuses(zones(a=100, b=200), "id 100 has its data on the claim data-kafka-node-0")
    release.refuses(zones(a=102, b=200), "id 102 has its data on the claim data-kafka-node-2")
    release.refuses({"controllers": {"replicas": 5}}, "fixed at installation")
    release.refuses({"fullnameOverride": "events"}, "the claims belong to the name kafka")
    for values in [{"nodes": {"config": {"log.dirs": "/var/lib/kafka/data/new"}}},
                   {"controllers": {"config": {"metadata.log.dir": "/tmp"}}},
                   {"extraEnv": [{"name": "KAFKA_LOG_DIR", "value": "/tmp"}]}]:
        release.refuses(values, "would not find their data")
    release.apply({"nodes": {"replicas": 4, "config": {"num.loops": 1}}})


def frees_the_ids_of_a_zone_only_with_its_claims():
    release = Release("zones", zones(a=100, b=200))
    release.wait_for_claims(7)
    release.refuses(zones(a=100, c=200), "data-kafka-node-b-0")
    release.refuses(zones(a=200, b=100), "firstId of kafka-node-a is fixed")
    release.apply(zones(a=100, c=300))
    release.refuses(zones(a=100, c=300, d=201), "data-kafka-node-b-1")
    release.refuses(zones(a=100, b=400, c=300), "firstId of kafka-node-b is fixed")
    release.delete_claims("-l", "millrace/set=kafka-node-b")
    release.apply(zones(a=100, c=300, d=201))


def guards_the_claims_of_an_uninstalled_release():
    release = Release("again", zones(a=100))
    release.wait_for_claims(5)
    release.uninstall()
    other = {"clusterId": "A" * 22}
    release.refuses({}, "data-kafka-node-a-0")
    release.refuses(zones(a=100) | other, "clusterId is fixed")
    release.refuses(zones(a=100) | {"controllers": {"replicas": 1}}, "controllers.replicas is fixed")
    release.apply(zones(a=100))
    release.uninstall()
    release.delete_claims()
    release.apply(other)


def keeps_the_stages_of_a_restore_in_order():
    begun, finished = ({"restore": {"name": "one", "finished": value}} for value in (False, True))
    release = Release("restore", {})
    release.refuses(finished, "must begin with restore.finished=false")
    release.refuses(begun | {"nodes": {"replicas": 2}}, "cannot be drained during a restore")
    release.apply(begun)
    release.refuses({}, "restore.name must stay one")
    release.apply(finished)
    release.refuses({}, "restore.name must stay one")
    release.refuses(begun, "is finished")


def gives_every_pod_the_values_of_its_role():
    def role(name):
        return {"podLabels": {"role": name, "app.kubernetes.io/name": "ignored"}, "podAnnotations": {"role": name},
                "priorityClassName": name, "serviceAccountName": name, "resources": {"limits": {"memory": "1Gi"}},
                "nodeSelector": {"pool": name}, "extraVolumes": [{"name": name, "emptyDir": {}}],
                "extraVolumeMounts": [{"name": name, "mountPath": "/extra"}]}

    roles = {"controller": "controllers", "node": "nodes"} | dict.fromkeys(STEPS, "hooks")
    values = {name: role(name) for name in roles.values()} | {"commonLabels": {"team": "shop"}, "nameOverride": "mr"}
    items = render(values)
    plane.tool("kubectl", "create", "--dry-run=server", "-f", "-", input=yaml.safe_dump_all(items.values()))
    assert not [kind for kind, _ in items if kind in ("ServiceAccount", "Role", "RoleBinding")]
    for (_, name), item in items.items():
        assert name.startswith("kafka-mr") and item["metadata"]["labels"]["team"] == "shop", name
    for suffix, name in roles.items():
        kind = "Job" if name == "hooks" else "StatefulSet"
        template = items[kind, f"kafka-mr-{suffix}"]["spec"]["template"]
        labels, pod = template["metadata"]["labels"], template["spec"]
        assert labels["team"] == "shop" and labels["app.kubernetes.io/name"].startswith("millrace")
        assert {labels["role"], template["metadata"]["annotations"]["role"], pod["priorityClassName"],
                pod["serviceAccountName"], pod["nodeSelector"]["pool"]} == {name}
        assert {"name": name, "emptyDir": {}} in pod["volumes"]
        assert pod["containers"][0]["resources"]["limits"] == {"memory": "1Gi"}
        assert {"name": name, "mountPath": "/extra"} in pod["containers"][0]["volumeMounts"]


def mounts_the_token_in_servers_only_on_request():
    def mounting(values):
        return {name for name, pod in pod_templates(values).items() if pod["spec"]["automountServiceAccountToken"]}

    assert mounting({}) == {f"kafka-{step}" for step in STEPS}
    assert mounting({"automountServiceAccountToken": True}) - mounting({}) == {"kafka-controller", "kafka-node"}


def gives_the_hooks_the_resources_of_a_controller():
    """A quota or a LimitRange that admits the controllers then admits the hooks."""
    resources = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "2", "memory": "1Gi"}}
    pods = pod_templates({"controllers": {"resources": resources}})
    assert all(pods[f"kafka-{step}"]["spec"]["containers"][0]["resources"] == resources for step in STEPS)


def gives_every_job_a_deadline():
    def deadlines(values):
        items = render(values)
        assert items["CronJob", "kafka-restart"]["spec"]["jobTemplate"]["spec"] == items["Job", "kafka-roll"]["spec"]
        return [items["Job", f"kafka-{step}"]["spec"]["activeDeadlineSeconds"] for step in STEPS]

    assert deadlines({"minReadySeconds": 5}) == [600, 22200, 2640, 780]
    assert deadlines({"nodes": {"replicas": 697}, "minReadySeconds": 665, "hooks": {"deadlineSeconds": {"start": 60}}}
                     ) == [60, 2520600, 700600, 21600]


def checks_after_the_pull_secret_and_before_the_servers():
    """By Argo CD's phases and waves. A Secret of the same application is in wave 0 of the phase Sync."""
    def order(values):
        notes = {key: item["metadata"].get("annotations") or {} for key, item in render(values).items()}
        return [(notes[key].get("argocd.argoproj.io/hook", "Sync"), notes[key].get("argocd.argoproj.io/sync-wave", "0"))
                for key in (("Job", "kafka-start"), ("Job", "kafka-drain"), ("StatefulSet", "kafka-node"),
                            ("ConfigMap", "kafka-nodes"), ("Job", "kafka-roll"))]

    private = {"image": BASE["image"] | {"pullSecrets": [{"name": "registry"}]}}
    assert order(private) == order({"hooks": {"preSync": False}}) == [("Sync", wave) for wave in "01222"]
    assert order({}) == order(private | {"hooks": {"preSync": True}}) == [
        ("PreSync", "-1"), ("PreSync", "0"), *[("Sync", "0")] * 3]
    options = "argocd.argoproj.io/sync-options"
    external = {"type": "NodePort", "allowAnonymous": True, "annotations": {options: "Delete=false"}}
    service = render(private | {"external": external})["Service", "kafka-external-100"]
    assert service["metadata"]["annotations"][options] == "Delete=false,PruneLast=true"


def names_the_revision_that_each_pod_should_have():
    def revisions(values):
        items = render(values)
        data = items["ConfigMap", "kafka-nodes"]["data"]
        wanted = {key.removeprefix("revision-"): value for key, value in data.items() if key != "addresses"}
        for name, revision in wanted.items():
            variables = items["StatefulSet", name]["spec"]["template"]["spec"]["containers"][0]["env"]
            assert {"name": "REVISION", "value": revision} in variables
        return wanted

    before, after = revisions({}), revisions({"nodes": {"config": {"num.loops": 1}}})
    assert before["kafka-controller"] == after["kafka-controller"] and before["kafka-node"] != after["kafka-node"]
    assert set(revisions(Servers.values(updateZone="a"))) == {"kafka-controller", "kafka-node-a"}


def scaling_changes_no_pod():
    before, after = (pod_templates({"nodes": {"replicas": count}}) for count in (3, 70))
    assert all(before[name] == after[name] for name in ("kafka-controller", "kafka-node"))
    assert render({"nodes": {"replicas": 70}})["ConfigMap", "kafka-nodes"]["data"]["addresses"].count(":9092") == 63


def keeps_the_nodes_of_a_servers_profile_current():
    pod = pod_templates({})["kafka-node"]["spec"]
    volume = next(each["name"] for each in pod["volumes"] if each.get("configMap", {}).get("name") == "kafka-nodes")
    container = pod["containers"][0]
    mount = next(each["mountPath"] for each in container["volumeMounts"] if each["name"] == volume)
    folder = host.folder("profile")
    write(f"{folder}/addresses", "a:9092")
    write(f"{folder}/sleep", "#!/bin/sh\nexec /bin/sleep 0.1\n", 0o755)
    script = container["command"][2].replace("$$", "$").replace("/tmp/", f"{folder}/").replace(mount, folder)
    variables = {each["name"]: each.get("value", "0") for each in container["env"]} | {
        "HOME": folder, "PATH": f"{folder}:/usr/bin", "NODE_ADDRESSES": "a:9092,b:9092", "BOOTSTRAP": "service:9092"}
    server = subprocess.Popen(["sh", "-c", script.replace("/etc/kafka/docker/run", "/bin/sleep 600")], env=variables,
                              start_new_session=True)
    profile = f"{folder}/.config/millrace/profile"
    try:
        wait_for("the profile", lambda: os.path.exists(profile) and "bootstrap=a:9092,service:9092\n" in read(profile))
        assert "controllers=" in read(profile) and os.stat(profile).st_mode & 0o077 == 0
        for revision, outdated in (("other", True), (variables["REVISION"], False)):
            write(f"{folder}/revision-{variables['POD_NAME']}", revision)
            wait_for("the notice", lambda outdated=outdated: os.path.exists(f"{folder}/outdated") == outdated)
    finally:
        os.killpg(server.pid, signal.SIGKILL)
        server.wait()


def leaves_replication_to_the_servers():
    arguments = pod_templates({"nodes": {"replicas": 1}})["kafka-controller"]["spec"]["containers"][0]["args"]
    assert not [word for word in arguments if "replication.factor" in word or "min.insync.replicas" in word]


def separates_the_machines_of_all_zones():
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    own = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "database"}}}
    values = zones(a=100, b=200) | {"separateMachines": True}
    values["nodes"]["affinity"] = {"podAntiAffinity": {required: [own]}}
    pods = pod_templates(values)
    first, second = pods["kafka-node-a"]["spec"]["affinity"]["podAntiAffinity"][required]
    assert first == own and second["topologyKey"] == "kubernetes.io/hostname"
    assert [name for name, pod in pods.items()
            if second["labelSelector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()] == [
                "kafka-node-a", "kafka-node-b"]
    assert len(pods["kafka-controller"]["spec"]["affinity"]["podAntiAffinity"][required]) == 1


def has_the_alerts_of_the_programs():
    on = {"enabled": True, "labels": {"release": "prometheus"}}
    items = render({"metrics": {"rules": on, "podMonitor": on | {"partitions": True, "endpoint": {"interval": "5s"}}}})
    assert items["PrometheusRule", "kafka"]["spec"] == yaml.safe_load(host.millrace("generate", "alerts").stdout), (
        "run: millrace generate alerts > deploy/helm/millrace/files/alerts.yml")
    monitor = items["PodMonitor", "kafka"]
    assert monitor["metadata"]["labels"]["release"] == "prometheus"
    assert [(each["path"], each["interval"]) for each in monitor["spec"]["podMetricsEndpoints"]] == [
        ("/metrics", "5s"), ("/metrics/partitions", "5s")]


def gives_prometheus_a_login_that_outlasts_upgrades():
    def endpoint(values):
        return render(values)["PodMonitor", "kafka"]["spec"]["podMetricsEndpoints"][0]

    def secret():
        return plane.call("GET", "/api/v1/namespaces/scraped/secrets/kafka-metrics")["data"]

    monitored = {"metrics": {"podMonitor": {"enabled": True}}}
    values = monitored | AUTH | {"tls": {"secret": "tls"}}
    items = render(values)
    assert render(values) == items  # Argo CD renders again and again.
    login, relabeling = endpoint(values)["basicAuth"], endpoint(values)["relabelings"][-1]
    assert (relabeling["targetLabel"], relabeling["sourceLabels"]) == (
        "__scheme__", ["__meta_kubernetes_pod_label_millrace_metrics_scheme"])
    for name in ("kafka-controller", "kafka-node"):
        pod = items["StatefulSet", name]["spec"]["template"]
        assert pod["metadata"]["labels"]["millrace/metrics-scheme"] == "https"
        assert "millrace/metrics-scheme" not in items["StatefulSet", name]["spec"]["selector"]["matchLabels"]
        assert {"name": "KAFKA_HTTP_METRICS_PASSWORD", "valueFrom": {"secretKeyRef": login["password"]}} in (
            pod["spec"]["containers"][0]["env"])

    # This API server knows no PodMonitor.
    release = Release("scraped", {})
    objects = yaml.safe_dump_all(items[kind, login["password"]["name"]] for kind in ("ServiceAccount", "Secret"))
    plane.tool("kubectl", "-n", release.namespace, "apply", "-f", "-", input=objects)
    password = wait_for("the password", lambda: secret().get(login["password"]["key"]))
    plane.tool("kubectl", "-n", release.namespace, "apply", "-f", "-", input=objects)
    assert secret()[login["password"]["key"]] == password
    assert base64.b64decode(secret()[login["username"]["key"]]) == b"prometheus"

    assert not {"basicAuth", "tlsConfig"} & endpoint(monitored).keys()
    own = {"scheme": "https", "tlsConfig": {"serverName": "a"}, "basicAuth": {"password": {"name": "b", "key": "c"}}}
    values["metrics"] = {"podMonitor": {"enabled": True, "endpoint": own}}
    assert own.items() <= endpoint(values).items() and ("Secret", "kafka-metrics") not in render(values)


def turns_acls_on_for_a_new_release_only():
    def has_acls(values):
        release.apply(values)
        found = {"StandardAuthorizer" in release.kubectl("get", "statefulset", name, "-o", "yaml").stdout
                 for name in ("kafka-controller", "kafka-node")}
        assert len(found) == 1
        return found.pop()

    release = Release("acls", AUTH)
    release.wait_for_claims(6)
    assert has_acls(AUTH)
    release.uninstall()
    assert has_acls(AUTH)
    assert not has_acls(with_acls(False))  # These are the pods of a release from before auth.acls.
    assert not has_acls(AUTH)
    release.uninstall()
    assert not has_acls(AUTH)
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    assert has_acls(AUTH | {"config": {"authorizer.class.name": authorizer}})
    assert has_acls(AUTH)
    assert not has_acls({})
    assert has_acls(AUTH)
    release.uninstall()
    release.kubectl("delete", "configmap", "kafka-volumes")  # As with claims that were provisioned by hand.
    release.refuses(AUTH, "set auth.acls")
    assert has_acls(with_acls(True))


def refuses_acls_that_a_rendering_without_the_cluster_has_assumed():
    def passes(values):
        with release.hook("drain", release.values() | values) as hook:
            return hook.wait(60) == 0

    release = Servers("assumed")
    assert passes(AUTH)
    release.apply(release.values() | with_acls(False))
    assert not passes(AUTH) and "auth.acls=false" in release.log()
    assert passes(with_acls(False)) and passes(with_acls(True))
    release.apply(release.values() | with_acls(True))
    assert passes(AUTH)


def renders_without_the_values_that_are_newer_than_0_6():
    """--reuse-values takes the defaults of the installed chart. A null removes a default likewise."""
    newer = dict.fromkeys(["podLabels", "priorityClassName", "serviceAccountName", "extraVolumes", "extraVolumeMounts"])
    values = dict.fromkeys(["nameOverride", "fullnameOverride", "commonLabels", "dnsCacheSeconds", "separateMachines",
                            "hooks", "metrics", "automountServiceAccountToken"])
    values |= {"controllers": newer, "nodes": newer}
    assert render(values | {"auth": {"alternateSecret": None}}) == render({})


def rolls_only_what_the_cluster_can_spare():
    release = Servers("roll")
    values = release.values(config={"num.loops": 1})
    release.apply(values)
    release.respond("*restart-check*) echo 2 partitions need it; exit 3 ;;")
    with release.hook("roll", values) as hook:
        release.waits_because("2 partitions need it")
        # As when a drain has taken the budget, but its pod still counts as ready.
        budget = "/apis/policy/v1/namespaces/roll/poddisruptionbudgets/kafka-node"
        plane.call("PATCH", budget, {"spec": {"maxUnavailable": 0}})
        release.respond("")
        release.waits_because("disruption budget")
        plane.call("PATCH", budget, {"spec": {"maxUnavailable": 1}})
        release.wait_for_replacement(release.A)
        release.waits_because(f"{release.A} is down")
        release.report(release.A, since=time.strftime("%FT%TZ", time.gmtime()))
        release.waits_because(f"{release.A} is fresh")
        release.report(release.A)
        release.wait_for_replacement(release.B)
        release.report(release.B)
        assert hook.wait(60) == 0


def repairs_broken_pods_in_any_zone():
    release = Servers("repair")
    release.report(release.A, running=False, ready=False)
    release.report(release.B, ready=False)
    values = release.values(config={"num.loops": 1}, updateZone="b")
    release.apply(values)
    release.respond("*restart-check*) echo 2 partitions need it; exit 3 ;;")
    with release.hook("roll", values) as hook:
        release.wait_for_replacement(release.A)
        release.waits_because("2 partitions need it")
        release.respond("")
        release.wait_for_replacement(release.B)
        release.report(release.A)
        release.report(release.B)
        assert hook.wait(60) == 0

    values = release.values(config={"num.loops": 2}, updateZone="b")
    release.apply(values)
    with release.hook("roll", values) as hook:
        release.wait_for_replacement(release.B)
        release.report(release.B)
        assert hook.wait(60) == 0 and release.uids() == release.known


def stops_at_an_unreachable_pod_and_rolls_it_back():
    release = Servers("unreachable")
    bad = release.values(config={"num.loops": 1})
    release.apply(bad)
    release.respond("'api kafka-node-'*) exit 1 ;;")
    with release.hook("roll", bad):
        release.waits_because(f"{release.A} is unreachable, {release.B} is unreachable")
        release.respond("")
        release.wait_for_replacement(release.A)
        release.respond(f"'api {release.A}.'*:9092*) exit 1 ;;")
        release.waits_because(f"{release.A} is down")
        release.report(release.A)
        release.waits_because(f"{release.A} is unreachable")

    # The followers of the unreachable node are not ready, and it holds the last replicas that are in sync.
    release.report(release.B, ready=False)
    release.respond(f"'api {release.A}.'*) exit 1 ;; *restart-check*) exit 3 ;;")
    release.apply(release.values())
    with release.hook("roll", release.values()) as hook:
        release.wait_for_replacement(release.A)
        release.report(release.A)
        release.report(release.B)
        assert hook.wait(60) == 0 and release.uids() == release.known


def keeps_a_pod_that_has_worked_while_the_change_does_not():
    release = Servers("spread")
    values = release.values(config={"num.loops": 1})
    release.apply(values)
    with release.hook("roll", values):
        release.wait_for_replacement(release.A)
        release.report(release.B, running=False, ready=False)
        release.waits_because(f"{release.A} is down, {release.B} is down")
        release.report(release.A, ready=False)
        release.report(release.B, ready=False)
        release.waits_because(f"{release.A} is stuck, {release.B} is stuck")
        release.report(release.A)
        release.wait_for_replacement(release.B)


def repairs_a_cluster_whose_pods_need_each_other():
    release = Servers("outage")
    for pod in release.known:
        release.report(pod, running=False, ready=False)
    values = release.values() | {"config": {"log.retention.hours": 1}}
    release.apply(values)
    release.respond("*) exit 1 ;;")
    with release.hook("roll", values):
        wait_for("all pods to go", lambda: not set(release.uids().values()) & set(release.known.values()))


def gives_up_before_the_deadline_and_says_why():
    release = Servers("deadline")
    release.report(release.A, running=False, ready=False)
    with release.hook("roll", release.values() | {"hooks": {"deadlineSeconds": {"roll": 2}}}) as hook:
        assert hook.wait(60) == 1 and release.log().endswith(f"roll is 2): {release.A} is down\n")


def checks_the_cluster_before_a_change():
    def refusal(values):
        with release.hook("drain", values) as hook:
            return release.log() if hook.wait(60) else None

    release = Servers("check")
    same = release.values()
    assert refusal(same) is None
    assert "fixed at installation" in refusal(same | {"controllers": {"replicas": 3}})
    release.respond("'upgrade --check'*) echo this release cannot read it; exit 3 ;;")
    assert "cannot read it" in refusal(same)

    release.respond("*) exit 1 ;;")
    assert "auth.alternateSecret" in refusal(same)
    for pod in (release.A, release.B):
        release.report(pod, running=False, ready=False)
    assert refusal(same) is None
    assert "remove no node" in refusal(release.values(count=0))
    release.uninstall()
    assert refusal(release.values(count=0)) is None
    write(f"{release.folder}/token", "expired")
    assert "Unauthorized" in refusal(same)


test_all = as_steps(host, [
    names_the_release_of_the_programs, refuses_values_that_cannot_work, gives_each_node_a_load_balancer,
    gives_link_files_to_the_nodes_only, gives_all_servers_the_same_store, keeps_each_id_on_its_claim,
    frees_the_ids_of_a_zone_only_with_its_claims, serves_the_registry_on_the_nodes_only,
    guards_the_claims_of_an_uninstalled_release, keeps_the_stages_of_a_restore_in_order,
    names_the_cluster, gives_every_pod_the_values_of_its_role, scaling_changes_no_pod,
    leaves_replication_to_the_servers, separates_the_machines_of_all_zones,
    has_the_alerts_of_the_programs, renders_without_the_values_that_are_newer_than_0_6,
    mounts_the_token_in_servers_only_on_request, rolls_only_what_the_cluster_can_spare, repairs_broken_pods_in_any_zone,
    stops_at_an_unreachable_pod_and_rolls_it_back, keeps_a_pod_that_has_worked_while_the_change_does_not,
    repairs_a_cluster_whose_pods_need_each_other, checks_the_cluster_before_a_change,
    keeps_the_nodes_of_a_servers_profile_current, gives_the_hooks_the_resources_of_a_controller,
    gives_every_job_a_deadline, checks_after_the_pull_secret_and_before_the_servers,
    names_the_revision_that_each_pod_should_have, gives_up_before_the_deadline_and_says_why,
    gives_prometheus_a_login_that_outlasts_upgrades, turns_acls_on_for_a_new_release_only,
    refuses_acls_that_a_rendering_without_the_cluster_has_assumed])
