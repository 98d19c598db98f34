"""What the Helm chart renders and refuses, on a real API server. Its StatefulSets create claims, but no pod runs."""
import re

import yaml
from control_plane import BASE, CHART, ControlPlane
from host import ROOT, WORK, Host, as_steps, read, wait_for

host = Host(WORK)
plane = ControlPlane(host)
helm = plane.helm


def zones(**first_ids):
    return {"nodes": {"zones": [{"name": name, "replicas": 2, "firstId": first} for name, first in first_ids.items()]}}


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
                         ({"mirror": {"links": {}}}, "links"),
                         ({"store": {"url": "s3://a", "claim": "b"}}, "two stores"),
                         ({"store": {"secret": "keys"}}, "need store.url"),
                         ({"store": {"url": "file:///tmp"}}, "url"),
                         ({"store": {"url": "s3://a"}, "config": {"remote.storage.url": "s3://b"}}, "remove it"),
                         ({"nodes": {"config": {"remote.storage.url": "s3://b"}}}, "the same store"),
                         ({"nodes": {"updateZone": "a"}}, "updateZone"),
                         ({"external": {"type": "NodePort"}}, "auth.secret"),
                         ({"external": {"type": "LoadBalancer", "allowAnonymous": True}}, "external.host")]:
        done = helm("template", "kafka", values=values, check=False)
        assert done.returncode != 0 and text in done.stderr, (values, done.stderr)


def gives_each_node_a_load_balancer():
    external = {"type": "LoadBalancer", "allowAnonymous": True, "host": "n{id}.example.com",
                "annotations": {"name": "n{id}"}}
    manifests = helm("template", "kafka", values={"external": external}).stdout
    plane.tool("kubectl", "create", "--dry-run=server", "-f", "-", input=manifests)
    assert [item["metadata"]["annotations"]["name"] for item in yaml.safe_load_all(manifests)
            if item and item.get("spec", {}).get("type") == "LoadBalancer"] == ["n100", "n101", "n102"]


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
    assert rendered(on) == {"kafka": [8081], "kafka-node": ["http://:8081", 8081]}
    assert rendered(on | {"tls": {"secret": "tls"}})["kafka-node"] == ["https://:8081", 8081]


def names_the_cluster_in_a_way_that_older_images_ignore():
    rendered = yaml.safe_load_all(helm("template", "-n", "shop", "kafka", values={}).stdout)
    servers = [item["spec"]["template"]["spec"]["containers"][0] for item in rendered
               if item and item["kind"] == "StatefulSet"]
    assert [each["value"] for server in servers for each in server["env"]
            if each["name"] == "KAFKA_CLUSTER_NAME"] == ["kafka.shop"] * 2
    assert not [word for server in servers for word in server["args"] if "cluster.name" in word]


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


test_all = as_steps(host, [
    names_the_release_of_the_programs, refuses_values_that_cannot_work, gives_each_node_a_load_balancer,
    gives_link_files_to_the_nodes_only, gives_all_servers_the_same_store, keeps_each_id_on_its_claim,
    frees_the_ids_of_a_zone_only_with_its_claims, serves_the_registry_on_the_nodes_only,
    guards_the_claims_of_an_uninstalled_release, keeps_the_stages_of_a_restore_in_order,
    names_the_cluster_in_a_way_that_older_images_ignore])
