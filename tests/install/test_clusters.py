"""What the Python package promises to the tests of applications. Run by wheel.sh, which has installed the wheel from a
file; the clients are kcat and the package's own command."""
import json
import os
import signal
import subprocess
import sys
import time

import millrace
import pytest

HOLDER = """
import os, sys, time, millrace
cluster = millrace.Cluster(nodes=2)
child = os.fork() # goes on when its parent is dead, and holds nothing
if child:
    print(child, cluster.bootstrap, cluster.directory, flush=True)
time.sleep(60)
"""


def kcat(cluster, *arguments, text=""):
    return subprocess.run(["kcat", "-q", "-b", cluster.bootstrap, *arguments], input=text, text=True, check=True,
                          capture_output=True, timeout=60).stdout


def servers(directory):
    """Process ids of the servers whose settings are in `directory`."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                if f"{directory}/".encode() in file.read():
                    found.append(int(pid))
        except OSError:
            pass
    return found


@pytest.mark.parametrize("number", range(50))
def test_each_has_its_own(millrace_cluster, number):
    assert "orders" not in millrace_cluster.run("topic", "ls")
    kcat(millrace_cluster, "-P", "-t", "orders", text=f"order {number}\n")
    assert kcat(millrace_cluster, "-C", "-t", "orders", "-o", "beginning", "-e") == f"order {number}\n"


@pytest.mark.millrace(nodes=3, settings={"min.insync.replicas": 2})
def test_a_node_may_die(millrace_cluster):
    millrace_cluster.create_topic("orders", partitions=3, replicas=3, retention_ms=3600000)
    kcat(millrace_cluster, "-P", "-t", "orders", text="first\n")
    millrace_cluster.kill(node=2)
    kcat(millrace_cluster, "-P", "-t", "orders", "-X", "acks=all", text="second\n")
    millrace_cluster.restart(node=2)
    read = kcat(millrace_cluster, "-C", "-t", "orders", "-o", "beginning", "-e")
    assert sorted(read.split()) == ["first", "second"]


@pytest.mark.millrace(secure=True)
def test_a_password_is_wanted(millrace_cluster):
    millrace_cluster.create_topic("orders")
    settings = [word for name, value in millrace_cluster.client.items() for word in ("-X", f"{name}={value}")]
    kcat(millrace_cluster, "-P", "-t", "orders", *settings, text="secret\n")
    assert millrace_cluster.run("consume", "orders", "--exit", "--quiet") == "secret\n"
    wrong = [word.replace("sasl.password=", "sasl.password=not-") for word in settings]
    with pytest.raises(subprocess.CalledProcessError):
        kcat(millrace_cluster, "-L", "-m", "5", *wrong)


def test_a_group_reads(millrace_cluster):
    kcat(millrace_cluster, "-P", "-t", "orders", text="one\n")
    assert kcat(millrace_cluster, "-G", "readers", "-c", "1", "-X", "auto.offset.reset=earliest", "orders") == "one\n"


def test_nothing_is_left():
    with millrace.Cluster() as cluster:
        directory = cluster.directory
        assert len(servers(directory)) == 2
    assert not directory.exists()
    assert servers(directory) == []
    cluster.close()


def wait_until_gone(directory):
    deadline = time.monotonic() + 120
    while (servers(directory) or os.path.exists(directory)) and time.monotonic() < deadline:
        time.sleep(0.01)
    assert servers(directory) == []
    assert not os.path.exists(directory)


def test_nothing_is_left_by_a_killed_test():
    holder = subprocess.Popen([sys.executable, "-c", HOLDER], stdout=subprocess.PIPE, text=True)
    child, _, directory = holder.stdout.readline().split()
    assert len(servers(directory)) == 3
    holder.kill()
    holder.wait()
    wait_until_gone(directory)
    os.kill(int(child), signal.SIGKILL)
    holder.stdout.close()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM, signal.SIGINT])
def test_nothing_is_left_by_a_killed_command(number):
    command = subprocess.Popen([millrace.program(), "dev", "run", "--output", "json"], stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, start_new_session=True)
    directory = json.loads(command.stdout.readline())["directory"]
    assert len(servers(directory)) == 2
    os.killpg(command.pid, number)
    assert command.wait(20) == (-number if number == signal.SIGKILL else 0)
    command.stdout.close()
    wait_until_gone(directory)


def test_a_wrong_setting_is_named():
    with pytest.raises(millrace.ClusterError, match="num.partitions"):
        millrace.Cluster(settings={"num.partition": 3})


def test_other_clusters_are_left_alone(monkeypatch):
    monkeypatch.setenv("MILLRACE_BOOTSTRAP", "127.0.0.1:1")
    monkeypatch.setenv("MILLRACE_LOG_DIRS", "/nonexistent")
    with millrace.Cluster() as cluster:
        cluster.create_topic("orders")
        cluster.run("produce", "orders", input="a\n")
        assert cluster.run("consume", "orders", "--exit", "--quiet") == "a\n"
