"""The chart's scaling hooks, against a controller and four nodes that run as plain processes."""
import json

from control_plane import CHART
from host import WORK, Host, Process, as_steps, read, run

IDS = (1, 2, 3, 4)

host = Host(WORK)
host.environment["MILLRACE_BOOTSTRAP"] = "node-1.pods:9001"


def start_cluster():
    host.publish((f"node-{number}.pods", "127.0.0.1") for number in IDS)
    quorum = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "0@localhost:9000"}
    Process(host, "controller", quorum | {"KAFKA_PROCESS_ROLES": "controller", "KAFKA_NODE_ID": "0"})
    nodes = {number: Process(host, f"node-{number}", quorum | {
        "KAFKA_PROCESS_ROLES": "broker", "KAFKA_NODE_ID": str(number), "KAFKA_NUM_LOOPS": "1",
        "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://node-{number}.pods:900{number}"}) for number in IDS}
    for node in nodes.values():
        node.wait_until_ready()
    host.millrace("topic", "create", "orders", "-p", "4", "-r", "2")
    return nodes


def hook(step, ids, pod="node", check=True):
    variables = {"POD_DOMAIN": "pods", "DEADLINE": "3600", "NODE_IDS": " ".join(map(str, ids)),
                 "NODE_PODS": " ".join(f"{number}={pod}-{number}" for number in ids)}
    script = read(f"{CHART}/files/kubernetes.sh") + read(f"{CHART}/files/scale.sh")
    return run("sh", "-euc", script, "sh", step, env=host.environment | variables, check=check)


def cordoned():
    return [node["id"] for node in json.loads(host.millrace("node", "ls", "-o", "json").stdout)["nodes"]
            if node["cordoned"]]


def undrains_only_what_it_has_drained():
    nodes = start_cluster()
    host.millrace("node", "drain", "3")
    hook("drain", [1, 2])
    assert cordoned() == [3, 4]
    nodes[4].remove()
    hook("drain", IDS)
    assert cordoned() == [3]

    host.millrace("config", "set", "node", "4", "cordoned.log.dirs=*")
    hook("drain", IDS)
    hook("remove", IDS)
    assert cordoned() == [3, 4]


def undoes_a_refused_drain_and_says_why():
    start_cluster()
    host.millrace("node", "drain", "2")
    done = hook("drain", [1], check=False)
    assert done.returncode != 0 and "not enough other nodes" in done.stderr.rpartition("cannot drain node")[2]
    assert cordoned() == [2]


def forgets_a_removed_node():
    nodes = start_cluster()
    hook("drain", [1, 2, 3])
    assert "helm" in host.millrace("config", "get", "cluster").stdout
    nodes[4].remove()
    hook("remove", [1, 2, 3])
    assert "helm" not in host.millrace("config", "get", "cluster").stdout and cordoned() == []


def refuses_to_give_an_id_to_another_pod():
    start_cluster()
    done = hook("drain", [1, 2, 3], pod="renamed", check=False)
    assert done.returncode != 0 and "node 1 is the pod node-1" in done.stderr and cordoned() == []


test_all = as_steps(host, [
    undrains_only_what_it_has_drained, undoes_a_refused_drain_and_says_why, forgets_a_removed_node,
    refuses_to_give_an_id_to_another_pod])
