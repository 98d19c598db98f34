"""A real etcd, API server and controller manager, on which no pod runs. tests/kubernetes has a complete cluster."""
import json
import ssl
import subprocess
import urllib.request

from host import GATEWAY, ROOT, certificate, read, run, wait_for, write

TOOLS = f"{ROOT}/build/control-plane/bin"
SERVER = "https://localhost:6443"
TOKEN = "test"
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
                   "--controllers=statefulset,job,disruption,serviceaccount,serviceaccount-token,garbagecollector",
                   "--service-account-private-key-file=accounts.key")

    def spawn(self, program, *arguments):
        """The process ends with the process namespace of the suite."""
        with open(f"{self.folder}/{program}.log", "w", encoding="utf-8") as log:
            self.processes.append(subprocess.Popen([program, *arguments], cwd=self.folder, env=self.environment,
                                                   stdout=log, stderr=log))

    def stop(self) -> None:
        """The kernel counts the CPU time only of processes that were waited for."""
        for process in reversed(self.processes):
            process.kill()
            process.wait()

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
