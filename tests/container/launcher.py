"""`millrace server --container` as a plain process, and the command beside it with its default addresses."""
import os

from host import WORK, Host, Process, as_steps, write

host = Host(WORK)


def start(listeners, controller):
    Process(host, "server", {
        "KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "CLUSTER_ID": "any text",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@{controller}",
        "KAFKA_LISTENERS": f"CONTROLLER://{controller},{listeners}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,HOST:PLAINTEXT,DOCKER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "DOCKER"}).wait_until_ready()


def administer():
    host.millrace("topic", "create", "orders")
    assert host.millrace("status", "--wait").stdout.startswith("Healthy")
    assert "Leader 1" in host.millrace("quorum").stdout


def finds_the_controller_if_its_port_has_a_client_listener():
    start("HOST://localhost:9092,DOCKER://localhost:9093", "localhost:9091")
    administer()
    done = host.millrace("status", "--controllers", "localhost:9093", check=False)
    assert "localhost:9093 is a storage node, not a controller" in done.stdout


def finds_the_controller_if_its_port_is_closed():
    start("HOST://localhost:9092,DOCKER://localhost:19092", "localhost:29093")
    administer()


def uses_the_node_if_the_controller_is_out_of_reach():
    host.publish([("inside", "127.0.0.1")])
    start("HOST://localhost:9092,DOCKER://localhost:19092", "inside:29093")
    host.publish([])  # the servers keep their connections, and the command cannot resolve the name
    administer()


def starts_with_the_quorum_settings_of_kafkas_own_file():
    Process(host, "server", {
        "KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "localhost:9093",
        "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"}).wait_until_ready()
    administer()


def leaves_the_directory_of_a_zookeeper_broker_unchanged():
    folder = host.folder("broker")
    write(f"{folder}/meta.properties", "version=0\nbroker.id=1\n")
    done = host.millrace("server", "--container", "--set", f"log.dirs={folder}", check=False)
    assert "holds the data of Apache Kafka" in done.stderr and os.listdir(folder) == ["meta.properties"]


test_all = as_steps(host, [
    finds_the_controller_if_its_port_has_a_client_listener, finds_the_controller_if_its_port_is_closed,
    uses_the_node_if_the_controller_is_out_of_reach, leaves_the_directory_of_a_zookeeper_broker_unchanged,
    starts_with_the_quorum_settings_of_kafkas_own_file])
