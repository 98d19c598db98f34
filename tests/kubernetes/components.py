"""Configures and starts the programs of Kubernetes. Each `boot_` function is process 1 of a sandbox.

The sandbox of the control plane has a bridge, to which each machine's sandbox is connected. Nothing leads outside.
"""
import hashlib
import io
import json
import os
import pathlib
import secrets
import subprocess
import tarfile

from sandbox import execute, isolate, retry, set_cgroup, shadow

ROOT = pathlib.Path(__file__).resolve().parents[2]
STATE = pathlib.Path(os.environ.get("TESTBED", "/tmp/millrace-testbed")).resolve()
CONTAINERD = ROOT / "build/containerd/usr"
KUBECONFIG = STATE / "kubeconfig"
MACHINES = (1, 2, 3)
MEMORY_BYTES = 8 << 30

NETWORK, PLANE, SERVICES, API_SERVICE = "10.88.0.0/16", "10.88.0.1", "10.88.100.0/24", "10.88.100.1"
API = f"https://{PLANE}:6443"
PAUSE_IMAGE = "localhost/pause:testbed"

# A kubelet refuses to start unless it reads these values. They are global, so it gets files in their place.
KUBELET_SYSCTLS = {"kernel/keys/root_maxbytes": 25000000, "kernel/keys/root_maxkeys": 1000000, "kernel/panic": 10,
                   "kernel/panic_on_oops": 1, "vm/overcommit_memory": 1, "vm/panic_on_oom": 0}

PAUSE_SOURCE = """
#include <signal.h>
int main(void)
{
    sigset_t ending;
    int number;

    signal(SIGCHLD, SIG_IGN);
    sigemptyset(&ending);
    sigaddset(&ending, SIGTERM);
    sigprocmask(SIG_BLOCK, &ending, 0);
    return sigwait(&ending, &number);
}
"""


def machine_address(number):
    return f"10.88.0.{10 + number}"


def pod_network(number):
    return f"10.88.{number}.0/24"


def write(path, content):
    """Anything but a text is written as JSON, which is also YAML."""
    path = pathlib.Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content), "utf-8")


def ip(*commands):
    execute("ip", "-batch", "-", input="".join(f"{command}\n" for command in commands))


def launch(program, flags):
    with open(f"{program}.log", "ab") as log:
        subprocess.Popen([program, *(f"--{name}={value}" for name, value in flags.items())], stdout=log, stderr=log)


def reap_forever():
    while True:
        os.wait()


def prepare_sandbox(host_name):
    isolate(host_name)
    shadow("/etc/resolv.conf", f"nameserver {PLANE}")
    write("/proc/sys/net/ipv4/ip_forward", "1")


def routes_to_pods(numbers):
    return [f"route add {pod_network(number)} via {machine_address(number)}" for number in numbers]


def write_pause_image():
    """Every pod begins with a container that only sleeps. No registry can be reached, so its image is made here."""
    def archive(files):
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w") as tar:
            for name, data in files.items():
                entry = tarfile.TarInfo(name)
                entry.size, entry.mode = len(data), 0o755
                tar.addfile(entry, io.BytesIO(data))
        return buffer.getvalue()

    execute("cc", "-xc", "-static", "-o", STATE / "pause", "-", input=PAUSE_SOURCE)
    layer = archive({"pause": (STATE / "pause").read_bytes()})
    config = {"os": "linux", "architecture": execute("dpkg", "--print-architecture").strip(),
              "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
              "config": {"Entrypoint": ["/pause"]}}
    manifest = [{"RepoTags": [PAUSE_IMAGE], "Config": "config.json", "Layers": ["layer.tar"]}]
    (STATE / "pause.tar").write_bytes(archive({"layer.tar": layer, "config.json": json.dumps(config).encode(),
                                               "manifest.json": json.dumps(manifest).encode()}))


def write_credentials():
    """One administrator's token serves all components and tests."""
    execute("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30", "-subj", "/CN=testbed",
            "-addext", "keyUsage=keyCertSign,digitalSignature",
            "-addext", f"subjectAltName=IP:{PLANE},IP:{API_SERVICE}", "-keyout", "api.key", "-out", "api.crt")
    token = secrets.token_hex()
    write("tokens.csv", f"{token},tester,tester,system:masters\n")
    write(KUBECONFIG, {
        "apiVersion": "v1", "kind": "Config", "current-context": "testbed",
        "clusters": [{"name": "testbed", "cluster": {"server": API,
                                                     "certificate-authority": os.path.abspath("api.crt")}}],
        "users": [{"name": "tester", "user": {"token": token}}],
        "contexts": [{"name": "testbed", "context": {"cluster": "testbed", "user": "tester"}}]})
    KUBECONFIG.chmod(0o600)


def boot_plane():
    prepare_sandbox("plane")
    set_cgroup("memory.limit_in_bytes", MEMORY_BYTES)
    # With the default weight, one busy process outside would get as much time as the whole cluster.
    set_cgroup("cpu.shares", 4096)
    # A bridge whose hardware address is not fixed changes it when a port goes, which stalls all traffic.
    ip("link add lan address 02:88:00:00:00:01 up type bridge", f"address add {PLANE}/24 dev lan",
       *routes_to_pods(MACHINES), f"route add {SERVICES} via {machine_address(1)}")
    write_credentials()

    launch("etcd", {"data-dir": "/run/etcd"})
    launch("kube-apiserver", {
        "etcd-servers": "http://localhost:2379", "advertise-address": PLANE, "service-cluster-ip-range": SERVICES,
        "tls-cert-file": "api.crt", "tls-private-key-file": "api.key", "token-auth-file": "tokens.csv",
        "authorization-mode": "RBAC", "service-account-issuer": "testbed", "service-account-key-file": "api.key",
        "service-account-signing-key-file": "api.key", "kubelet-preferred-address-types": "InternalIP"})
    retry("the API server", lambda: execute("kubectl", "get", "--raw=/readyz"))
    single = {"kubeconfig": KUBECONFIG, "leader-elect": "false", "secure-port": 0}
    launch("kube-scheduler", single)
    launch("kube-controller-manager", single | {"service-account-private-key-file": "api.key",
                                                "root-ca-file": "api.crt", "flex-volume-plugin-dir": "/run/plugins"})
    # The times of kubeadm: an old address, or the absence of a name, is remembered for 30 seconds.
    write("Corefile", f""". {{
    bind {PLANE}
    kubernetes cluster.local in-addr.arpa {{
        kubeconfig {KUBECONFIG} testbed
        ttl 30
    }}
    cache 30
    loadbalance
    errors
}}
""")
    launch("coredns", {"conf": "Corefile"})
    write("booted", "")
    reap_forever()


def start_containerd(number):
    write("cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [{
        "type": "bridge", "bridge": "pods", "isGateway": True, "hairpinMode": True,
        "ipam": {"type": "host-local", "subnet": pod_network(number), "routes": [{"dst": NETWORK}]}}]})
    # The disabled plugins would write to /opt and load a kernel module. Lowering an OOM score needs a capability that
    # root often lacks in a container.
    write("containerd.toml", f"""version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]

[plugins."io.containerd.grpc.v1.cri"]
disable_apparmor = true
restrict_oom_score_adj = true
sandbox_image = "{PAUSE_IMAGE}"

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{CONTAINERD}/lib/cni"
conf_dir = "{os.path.abspath("cni")}"
""")
    launch("containerd", {"config": "containerd.toml"})
    retry("containerd", lambda: execute("ctr", "-n", "k8s.io", "images", "import", STATE / "pause.tar"))


def start_kubelet(number):
    for name, value in KUBELET_SYSCTLS.items():
        shadow(f"/proc/sys/{name}", str(value))
    write("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "clusterDomain": "cluster.local", "clusterDNS": [PLANE],
        "authentication": {"webhook": {"enabled": False}, "anonymous": {"enabled": True}},
        "authorization": {"mode": "AlwaysAllow"},
        # It takes the real machine as it is, and changes nothing there.
        "protectKernelDefaults": True, "oomScoreAdj": 0, "failSwapOn": False, "failCgroupV1": False,
        "cgroupDriver": "cgroupfs", "makeIPTablesUtilChains": False, "volumePluginDir": "/run/plugins",
        # A full real disk must not evict pods, or delete images that cannot be pulled again.
        "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100})
    launch("kubelet", {"config": "kubelet.json", "kubeconfig": KUBECONFIG, "node-ip": machine_address(number),
                       "node-labels": f"topology.kubernetes.io/zone=zone-{number}"})


def boot_machine(number):
    prepare_sandbox(f"machine-{number}")
    for folder in ("lib", "log"):  # the machine's disk, which outlasts a stop
        os.makedirs(folder, exist_ok=True)
        execute("mount", "--bind", folder, f"/var/{folder}")
    execute("mount", "--make-rshared", "/")
    retry("the link to the plane", lambda: execute("ip", "link", "show", "eth0"))
    ip("link set eth0 up", f"address add {machine_address(number)}/24 dev eth0", f"route add {SERVICES} dev eth0",
       *routes_to_pods(other for other in MACHINES if other != number),
       f"link add pods address 02:88:00:00:0{number}:01 up type bridge")
    write("/proc/sys/net/bridge/bridge-nf-call-iptables", "1")
    start_containerd(number)
    start_kubelet(number)
    # The size of the connection table is global, and 0 leaves it alone.
    launch("kube-proxy", {"kubeconfig": KUBECONFIG, "proxy-mode": "nftables", "cluster-cidr": pod_network(number),
                          "conntrack-max-per-core": 0, "oom-score-adj": 0})
    reap_forever()
