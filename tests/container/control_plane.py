"""A real etcd, API server and controller manager, with a stand-in for the scheduler, the kubelet, DNS and kube-proxy.

The real controllers of StatefulSets, Jobs and disruption budgets decide which pods exist. The stand-in runs each pod's
command, environment, volumes and readiness probe under runc, and reports its status.
"""
import base64
import json
import os
import random
import re
import shutil
import ssl
import subprocess
import threading
import time
import traceback
import urllib.error
import urllib.request

from host import GATEWAY, ROOT, certificate, read, run, wait_for, write
from pods import Container, Port

TOOLS = f"{ROOT}/build/kubernetes/bin"
SERVER = "https://localhost:6443"
TOKEN = "test"
MACHINE = "machine"
CHART = f"{ROOT}/deploy/helm/millrace"
BASE = {"clusterId": "4L6g3nShT-eMCtK--X86sw", "image": {"repository": "millrace"}, "minReadySeconds": 6}


class ControlPlane:
    def __init__(self, engine):
        folder = self.folder = engine.folder("control-plane")
        certificate(folder, ["localhost"])
        run("openssl", "genrsa", "-out", f"{folder}/accounts.key", "2048")
        self.context = ssl.create_default_context(cafile=f"{folder}/tls.crt")
        write(f"{folder}/tokens", f"{TOKEN},admin,admin,system:masters\n")
        write(f"{folder}/config", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": f"{folder}/tls.crt"}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), 0o600)
        self.environment = {"PATH": TOOLS, "HOME": folder, "KUBECONFIG": f"{folder}/config"}
        self.processes = []
        self.spawn("etcd", "--data-dir=etcd")
        self.spawn("kube-apiserver", "--etcd-servers=http://localhost:2379", "--tls-cert-file=tls.crt",
                   "--tls-private-key-file=tls.key", "--token-auth-file=tokens", "--service-account-issuer=test",
                   "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
                   f"--advertise-address={GATEWAY}", "--service-cluster-ip-range=10.96.0.0/24")
        wait_for("the API server", self.is_ready, 0.5)
        self.spawn("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0",
                   "--controllers=statefulset,job,disruption,serviceaccount,garbagecollector")

    def spawn(self, program, *arguments):
        """The process ends with the process namespace of the suite."""
        with open(f"{self.folder}/{program}.log", "w", encoding="utf-8") as log:
            self.processes.append(subprocess.Popen([program, *arguments], cwd=self.folder, env=self.environment,
                                                   stdout=log, stderr=log))

    def is_ready(self):
        for process in self.processes:
            assert process.poll() is None, read(f"{self.folder}/{process.args[0]}.log")[-2000:]
        try:
            return self.call("GET", "/api/v1/namespaces/default")
        except OSError:
            return False

    def call(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(SERVER + path, json.dumps(body).encode() if body else None,
                                         {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}, method=method)
        with urllib.request.urlopen(request, context=self.context, timeout=60) as response:
            return json.load(response)

    def tool(self, *command, **options):
        return run(*command, env=self.environment, **options)

    def helm(self, *arguments, values, check=True):
        write(f"{self.folder}/values.json", json.dumps(BASE | values))
        return self.tool("helm", *arguments, CHART, "--values", f"{self.folder}/values.json", check=check, timeout=400)


def expand(text, variables):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)


class Kubelet:
    """For the pods and services of one namespace. A pod gets a new address each time it is created."""

    def __init__(self, engine, plane, namespace):
        self.engine = engine
        self.plane = plane
        self.namespace = namespace
        self.path = f"/api/v1/namespaces/{namespace}"
        self.pods = {}  # by name: the pod as last read, with the keys container and reported
        self.ports = {}
        self.problems = []
        self.stopped = []  # for each server that was told to stop: its name, and its peers that were not ready then
        self.hook_log = ""
        self.lost_claims = set()  # these are empty when the next pod mounts them
        self.ending = False
        self.thread = threading.Thread(target=self.loop, daemon=True)
        self.thread.start()

    def close(self):
        self.ending = True
        self.thread.join()
        for port in self.ports.values():
            port.close()

    def loop(self):
        while not self.ending:
            try:
                self.step()
            except Exception:
                self.problems.append(traceback.format_exc())
            time.sleep(0.3)

    def step(self):
        pods = {pod["metadata"]["name"]: pod for pod in self.plane.call("GET", f"{self.path}/pods")["items"]}
        for name, known in list(self.pods.items()):
            if name not in pods or pods[name]["metadata"]["uid"] != known["metadata"]["uid"]:
                self.pods.pop(name)["container"].remove()
        for name, pod in pods.items():
            try:
                self.reconcile(name, pod)
            except urllib.error.HTTPError as error:
                if error.code not in (404, 409):  # the pod has changed since it was read
                    raise
        self.write_secrets()
        self.route()

    def reconcile(self, name, pod):
        if "nodeName" not in pod["spec"]:
            self.plane.call("POST", f"{self.path}/pods/{name}/binding",
                            {"metadata": {"name": name}, "target": {"kind": "Node", "name": MACHINE}})
            return
        if name not in self.pods and "deletionTimestamp" not in pod["metadata"]:
            self.pods[name] = pod | {"container": self.start(pod), "reported": None, "stopping": False}
        known = self.pods.get(name)
        if known and "deletionTimestamp" in pod["metadata"] and known["container"].runs():
            if not known["stopping"]:
                self.stopped.append((name, self.unready_peers(pod)))
                known["stopping"] = known["container"].signal("TERM")
        elif "deletionTimestamp" in pod["metadata"]:
            if known and known["stopping"] and known["container"].wait() != 0:
                self.problems.append(f"{name} did not stop cleanly:\n{known['container'].log()}")
            self.plane.call("DELETE", f"{self.path}/pods/{name}",
                            {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})
        else:
            self.report(name, known)

    def unready_peers(self, pod):
        key = "app.kubernetes.io/component"
        return [name for name, peer in self.pods.items() if name != pod["metadata"]["name"]
                and peer["metadata"]["labels"].get(key) == pod["metadata"]["labels"].get(key)
                and (peer["stopping"] or peer["reported"] != ("Running", True))]

    def start(self, pod):
        name, spec = pod["metadata"]["name"], pod["spec"]
        (container,) = spec["containers"]
        assert container["securityContext"]["readOnlyRootFilesystem"]
        fields = {"metadata.name": name, "status.hostIP": GATEWAY}
        variables = {}
        for item in container["env"]:
            variables[item["name"]] = (fields[item["valueFrom"]["fieldRef"]["fieldPath"]] if "valueFrom" in item
                                       else expand(item.get("value", ""), variables))
        self.write_secrets()
        folders = {volume["name"]: self.volume(pod, volume) for volume in spec["volumes"]}
        mounts = {mount["mountPath"]: folders[mount["name"]] for mount in container["volumeMounts"]}
        for point in mounts:
            os.makedirs(self.engine.rootfs + point, exist_ok=True)
        command = [expand(word, variables) for word in container["command"] + container.get("args", [])]
        user = (spec["securityContext"]["runAsUser"], spec["securityContext"]["runAsGroup"])
        return Container(self.engine, name, variables, command, mounts, user=user).start()

    def volume(self, pod, volume):
        if "secret" in volume:
            assert volume["secret"]["defaultMode"] == 0o440 and pod["spec"]["securityContext"]["fsGroup"] == 1000
            return self.engine.folder(f"{self.namespace}/secret-{volume['secret']['secretName']}")
        name = volume.get("persistentVolumeClaim", {}).get("claimName") or f"{pod['metadata']['uid']}-{volume['name']}"
        if name in self.lost_claims:
            self.lost_claims.remove(name)
            shutil.rmtree(self.engine.folder(f"{self.namespace}/{name}"))
        path = self.engine.folder(f"{self.namespace}/{name}", 0o2770)
        os.makedirs(f"{path}/lost+found", 0o700, exist_ok=True)
        os.chown(path, 0, pod["spec"]["securityContext"]["fsGroup"])
        return path

    def write_secrets(self):
        for secret in self.plane.call("GET", f"{self.path}/secrets?labelSelector=owner!=helm")["items"]:
            folder = self.engine.folder(f"{self.namespace}/secret-{secret['metadata']['name']}")
            for key, value in secret["data"].items():
                write(f"{folder}/.new", base64.b64decode(value).decode(), 0o440)
                os.chown(f"{folder}/.new", 0, 1000)
                os.rename(f"{folder}/.new", f"{folder}/{key}")

    @staticmethod
    def address(pod, port_name):
        ports = {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0]["ports"]}
        return pod["container"].address, ports[port_name]

    def probe(self, pod, kind):
        target = pod["spec"]["containers"][0][kind]["httpGet"]
        host, port = self.address(pod, target["port"])
        try:
            with urllib.request.urlopen(f"http://{host}:{port}{target['path']}", timeout=2):
                return True
        except OSError:
            return False

    def report(self, name, pod):
        container = pod["container"]
        if container.runs():
            probes = [kind for kind in pod["spec"]["containers"][0] if kind.endswith("Probe")]
            state = ("Running", "readinessProbe" in probes and all(self.probe(pod, kind) for kind in probes))
        elif pod["spec"]["restartPolicy"] == "Always":
            state = ("Running", False)
            self.problems.append(f"{name} has ended by itself:\n{container.log()}")
        else:
            state = ("Failed" if container.wait() else "Succeeded", False)
        if state == pod["reported"]:
            return
        if state[0] != "Running":
            self.hook_log += container.log()
        condition = {"type": "Ready", "status": str(state[1]),
                     "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        self.plane.call("PATCH", f"{self.path}/pods/{name}/status",
                        {"status": {"phase": state[0], "conditions": [condition]}})
        pod["reported"] = state

    def endpoints(self, service):
        return [pod for pod in list(self.pods.values())
                if service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()
                and (service["spec"].get("publishNotReadyAddresses") or pod["reported"] == ("Running", True))]

    def route(self):
        """The name of a pod resolves only some time after its start. Other services are ports of the host."""
        names = []
        for service in self.plane.call("GET", f"{self.path}/services")["items"]:
            name = service["metadata"]["name"]
            domain = f"{name}.{self.namespace}.svc.cluster.local"
            (port,) = service["spec"]["ports"]
            if service["spec"]["clusterIP"] == "None":
                names += [(f"{pod['spec']['hostname']}.{domain}", pod["container"].address)
                          for pod in self.endpoints(service)
                          if pod["spec"].get("subdomain") == name and pod["reported"]]
                continue
            names.append((domain, GATEWAY))
            if name not in self.ports:
                self.ports[name] = Port(port.get("nodePort", port["port"]),
                                        lambda service=service, port=port: self.pick(service, port["targetPort"]))
        self.engine.publish(names)

    def pick(self, service, port_name):
        endpoints = self.endpoints(service)
        if not endpoints:
            raise ConnectionRefusedError
        return self.address(random.choice(endpoints), port_name)
