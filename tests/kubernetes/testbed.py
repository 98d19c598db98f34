#!/usr/bin/env -S python3 -B
"""A complete Kubernetes with three machines, in sandboxes on this one. README.md describes it.

  testbed.py check             fails, and says why, if this machine cannot run it
  testbed.py up [IMAGE...]     starts it; each IMAGE is an archive as from `docker save`
  testbed.py load IMAGE...     gives every machine more images
  testbed.py run COMMAND...    runs a command where kubectl, helm and the cluster's names work
  testbed.py stop N            cuts the power of machine N
  testbed.py start N           boots it again
  testbed.py down              ends all its processes and deletes its files

Its files are in the folder $TESTBED, by default /tmp/millrace-testbed. It needs `deploy/packages.sh kubernetes`.
"""
import json
import os
import secrets
import shutil
import subprocess
import sys

import components
from components import CONTAINERD, KUBECONFIG, MACHINES, ROOT, STATE
from sandbox import NAMESPACES, Error, Sandbox, execute, mount_point, own_cgroups, retry

SELF = [sys.executable, "-B", os.path.abspath(__file__)]
PATH = f"{ROOT}/build/kubernetes/bin:{CONTAINERD}/bin:/usr/sbin:/usr/bin:/sbin:/bin"
ENVIRONMENT = {"PATH": PATH, "HOME": f"{STATE}/home", "KUBECONFIG": str(KUBECONFIG), "TESTBED": str(STATE),
               "TESTBED_INSIDE": "1"}
FREE_VOLUMES = 40

plane = Sandbox(STATE / "plane", ENVIRONMENT)


def machine(number):
    if str(number) not in map(str, MACHINES):
        raise Error(f"there is no machine {number}")
    return Sandbox(STATE / f"machine-{number}", ENVIRONMENT)


def check():
    if os.geteuid() != 0:
        raise Error("it needs root")
    if not {"cpu", "memory"} <= {name for hierarchy in own_cgroups() for name in hierarchy.split(",")}:
        raise Error("it needs control groups of version 1")
    if not all(os.access(mount_point(hierarchy) / group, os.W_OK) for hierarchy, group in own_cgroups().items()):
        raise Error("it needs writable control groups")
    if not os.path.exists("/proc/sys/net/bridge/bridge-nf-call-iptables"):
        raise Error("it needs the kernel module br_netfilter")
    if "overlay" not in execute("cat", "/proc/filesystems").split():
        raise Error("it needs the kernel module overlay")
    if subprocess.call(["unshare", *NAMESPACES, "--fork", "true"], stderr=subprocess.DEVNULL) != 0:
        raise Error("it needs the right to create namespaces")


def up(*images):
    check()
    for program in ("kubelet", "coredns", "containerd", "runc", "nft", "ip", "cc", "openssl"):
        if not shutil.which(program, path=PATH):
            raise Error(f"{program} is missing: run deploy/packages.sh kubernetes")
    if STATE.exists():
        raise Error(f"{STATE} exists: run `testbed.py down`, or set TESTBED to another folder")
    plane.folder.mkdir(parents=True)
    (STATE / "testbed").touch()
    components.write_pause_image()
    plane.start([*SELF, "boot-plane"])
    retry("the control plane", lambda: (plane.folder / "booted").exists() or not plane.init())
    return plane.run([*SELF, "populate", *images])


def down():
    if not STATE.exists():
        return
    if not (STATE / "testbed").exists():
        raise Error(f"{STATE} is not the folder of a testbed")
    plane.kill()
    execute("rm", "-rf", "--one-file-system", STATE)


def create(*objects):
    execute("kubectl", "create", "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))


def supply_volumes():
    """Replaces the volumes that have been claimed. A volume is a folder, so it follows its pod to any machine."""
    phases = execute("kubectl", "get", "pv", "-o", "jsonpath={.items[*].status.phase}").split()
    names = [f"folder-{secrets.token_hex(4)}" for _ in range(FREE_VOLUMES - phases.count("Available"))]
    anywhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}
    for name in names:
        (STATE / "volumes" / name / "lost+found").mkdir(parents=True)  # as on a new file system
    if names:
        create(*({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
                  "spec": {"storageClassName": "folder", "accessModes": ["ReadWriteOnce"],
                           "capacity": {"storage": "1Ti"}, "local": {"path": f"{STATE}/volumes/{name}"},
                           "nodeAffinity": {"required": anywhere}}} for name in names))


def populate(*images):
    for number in MACHINES:
        start(number)
    create({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "metadata": {"name": "folder", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "volumeBindingMode": "WaitForFirstConsumer"})
    supply_volumes()
    nodes = [f"node/machine-{number}" for number in MACHINES]
    retry("the machines", lambda: execute("kubectl", "wait", "--for=condition=Ready", *nodes))
    retry("DNS", lambda: execute("getent", "hosts", "kubernetes.default.svc.cluster.local"))
    retry("the controller manager", lambda: execute("kubectl", "get", "serviceaccount/default"))
    load(*images)


def load(*images):
    for image in images:
        for number in MACHINES:
            with open(image, "rb") as archive:
                if machine(number).run(["ctr", "-n", "k8s.io", "images", "import", "-"], stdin=archive,
                                       stdout=subprocess.DEVNULL) != 0:
                    raise Error(f"machine {number} cannot import {image}")


def start(number):
    machine(number).start([*SELF, "boot-machine", str(number)])
    components.ip(f"link add port{number} master lan up type veth peer name eth0 address 02:88:00:00:00:1{number} "
                  f"netns {machine(number).require_running()}")


def stop(number):
    """The link goes first, so that no peer sees a connection being closed."""
    machine(number).require_running()
    components.ip(f"link delete port{number}")
    machine(number).kill()


def main(arguments):
    inside = "TESTBED_INSIDE" in os.environ
    match arguments:
        case ["check"]:
            return check()
        case ["up", *images] if not inside:
            return up(*images)
        case ["down"] if not inside:
            return down()
        case ["run", _, *_]:
            return subprocess.call(arguments[1:]) if inside else plane.run(arguments[1:])
        case ["load", _, *_] | ["stop" | "start", _] if not inside:
            return plane.run([*SELF, *arguments])
        case ["load" | "populate" | "stop" | "start" as command, *rest] if inside:
            return {"load": load, "populate": populate, "stop": stop, "start": start}[command](*rest)
        case ["boot-plane"] if inside:
            return components.boot_plane()
        case ["boot-machine", number] if inside:
            return components.boot_machine(int(number))
    print(__doc__, end="", file=sys.stderr)
    return 2


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (Error, OSError) as error:
        sys.exit(f"testbed: {error}")
