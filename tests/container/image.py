"""The image in Docker and Podman, with kcat as the client: by itself, under Compose and under Testcontainers."""
import glob
import json
import os
import re
import subprocess
import urllib.request

import published
from engines import Compose, Container, Engines
from host import HANG_SECONDS, ROOT, WORK, as_steps, certificate, consume, produce, read, run, wait_for, write

PACKED_BYTES_MAX = 60_000_000
DATA = "/var/lib/kafka/data"
LINES = [f"record {n}" for n in range(100)]
MANUAL = read(f"{ROOT}/docs/containers.md")

host = Engines(WORK)


def printed(start):
    """The line of the manual that begins with this text."""
    (line,) = (line for line in MANUAL.splitlines() if line.startswith(start))
    return line


def round_trip(bootstrap, *options):
    # This creates the topic. A producer of librdkafka would wait a second before it asks for a new topic again.
    wait_for("the topic", lambda: "leader" in run("kcat", "-L", "-b", bootstrap, "-t", "orders", *options).stdout)
    produce(bootstrap, "orders", LINES, *options)
    assert sorted(consume(bootstrap, "orders", *options)) == sorted(LINES)


def administer(container):
    """Commands need no addresses, whether they talk to controllers, to leaders or to every node."""
    assert container.execute("millrace", "status", "--wait").stdout.startswith("Healthy")
    records = container.execute("millrace", "consume", "orders", "--from", "beginning", "--exit").stdout
    assert sorted(records.splitlines()) == sorted(LINES)


def start(*options, environment=None):
    variables = [f"--env={name}={value}" for name, value in (environment or {}).items()]
    return Container(run("docker", "run", "--detach", "--publish=9092:9092", "--read-only", "--cap-drop=ALL",
                         *variables, *options, "millrace").stdout.strip())


def start_published(services):
    """Returns the project once its nodes serve clients."""
    path = f"{host.folder('published')}/compose.json"
    write(path, json.dumps({"services": {name: service | {"image": "millrace"} for name, service in services.items()},
                            "volumes": {"bitnami": {}}}))
    project = Compose(path).up()
    for name, service in services.items():
        container = project.container(name)
        if service["environment"].get("KAFKA_PROCESS_ROLES") != "controller":
            container.wait_until_ready()
        assert "match no setting" not in container.log()
    return project


def is_small_and_has_no_root():
    size = sum(os.path.getsize(blob) for blob in glob.glob(f"{host.work}/image/blobs/*/*"))
    print(f"        packed: {size / 1e6:.1f} MB")
    assert 1_000_000 < size <= PACKED_BYTES_MAX
    assert run("docker", "run", "--rm", "millrace", "id", "-u").stdout == "1000\n"


def run_the_manuals_line(engine):
    process = subprocess.Popen([engine, *printed("docker run").split()[1:]], stdout=subprocess.DEVNULL,
                               stderr=subprocess.PIPE, text=True)
    wait_for("the container", lambda: process.poll() is not None or run(engine, "ps", "--quiet").stdout, 0.2)
    assert process.poll() is None, process.stderr.read()
    container = Container(run(engine, "ps", "--quiet").stdout.strip(), engine).wait_until_ready()
    round_trip("localhost:9092")
    administer(container)
    assert container.execute("cat", "/proc/1/comm").stdout == "millrace\n"
    for port in (9644, 9645):
        with urllib.request.urlopen(f"http://{container.inspect('NetworkSettings.IPAddress')}:{port}/readyz") as page:
            assert page.status == 200
    process.terminate()
    log = process.communicate(timeout=HANG_SECONDS)[1]
    assert process.returncode == 0
    assert re.findall(r"event=(node|controller)_stopped", log) == ["node", "controller"]


def runs_the_manuals_line_in_docker():
    run_the_manuals_line("docker")


def runs_the_manuals_line_in_podman():
    run_the_manuals_line("podman")


def keeps_records_on_its_volume_with_any_user_id():
    for number, signal in enumerate(["KILL", "TERM", "INT"]):
        container = start(f"--volume=kept:{DATA}", f"--user={1000680000 + number}:0").wait_until_ready()
        produce("localhost:9092", "orders", [signal])
        assert consume("localhost:9092", "orders") == ["KILL", "TERM", "INT"][:number + 1]
        assert container.stop(signal) == (137 if signal == "KILL" else 0)
        container.remove()


def ends_when_either_process_dies():
    for program in ("millrace-node", "millrace-contro"):
        container = start().wait_until_ready()
        found = container.execute("sh", "-c", f"grep -lx {program} /proc/[0-9]*/comm", check=False).stdout
        container.execute("sh", "-c", f"kill -9 {int(found.split('/')[2])}", check=False)
        assert container.wait() == 137
        assert "was killed by signal 9" in container.log()
        container.remove()


def refuses_what_it_cannot_do_and_changes_nothing():
    volume = host.folder("refused", 0o777)
    os.mkdir(f"{volume}/__cluster_metadata-0")
    for environment, code, text in [({}, 1, "holds the data of Apache Kafka"),
                                    ({"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"}, 2, "ZooKeeper is not supported"),
                                    ({"KAFKA_SASL_KERBEROS_SERVICE_NAME": "kafka"}, 2, "Kerberos")]:
        container = start(f"--volume={volume}:{DATA}", environment=environment)
        assert container.wait() == code and text in container.log()
        container.remove()
    assert os.listdir(volume) == ["__cluster_metadata-0"]


def reads_a_mounted_file_and_a_jaas_file():
    folder = host.folder("mounted")
    write(f"{folder}/server.properties", "num.partitions=4\nsasl.enabled.mechanisms=PLAIN\n")
    write(f"{folder}/jaas.conf", "KafkaServer {\n org.apache.kafka.common.security.plain.PlainLoginModule required\n"
          ' username="admin" password="a}b" user_admin="a}b";\n};\n')
    container = start(f"--volume={folder}:/mnt/shared/config", environment={
        "KAFKA_ADVERTISED_LISTENERS": "SASL_PLAINTEXT://localhost:9092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_OPTS": "-Xmx1g -Djava.security.auth.login.config=/mnt/shared/config/jaas.conf"}).wait_until_ready()
    login = ["-Xsecurity.protocol=SASL_PLAINTEXT", "-Xsasl.mechanism=PLAIN", "-Xsasl.username=admin",
             "-Xsasl.password=a}b"]
    round_trip("localhost:9092", *login)
    assert "with 4 partitions" in run("kcat", "-L", "-b", "localhost:9092", "-t", "orders", *login).stdout
    settings = container.execute("/etc/kafka/docker/run", "--check-config").stdout
    assert len(re.findall(r"^num.partitions=4 ", settings, re.MULTILINE)) == 2 and "a}b" not in settings


def runs_in_testcontainers_for_java():
    folder = host.folder("java")
    write(f"{folder}/Modules.java",
          read(f"{ROOT}/tests/container/Modules.java").replace("FROM_THE_MANUAL", printed("new org.testcontainers")))
    done = run("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Duser.home={folder}", "-cp",
               f"{ROOT}/build/conformance/java/testcontainers/*", f"{folder}/Modules.java")
    assert done.stdout.splitlines() == ["a record", "Healthy"] * 2, done.stdout + done.stderr


def runs_apaches_single_node():
    project = start_published(published.APACHE_SINGLE)
    round_trip("localhost:9092")
    administer(project.container("broker"))


def runs_apaches_single_node_with_tls():
    folder = host.folder("published")
    certificate(folder, ["localhost", "broker"])
    for store, options in [("kafka01.keystore.jks", ["-inkey", "tls.key"]), ("kafka.truststore.jks", ["-nokeys"])]:
        run("openssl", "pkcs12", "-export", "-in", "tls.crt", *options, "-passout", "pass:a b c", "-out", store,
            cwd=folder)
        os.chmod(f"{folder}/{store}", 0o644)
    for name in ("kafka_keystore_creds", "kafka_ssl_key_creds", "kafka_truststore_creds"):
        write(f"{folder}/{name}", "a b c\n")
    start_published(published.APACHE_SSL)
    round_trip("localhost:9093", "-Xsecurity.protocol=SSL", f"-Xssl.ca.location={folder}/tls.crt",
               f"-Xssl.certificate.location={folder}/tls.crt", f"-Xssl.key.location={folder}/tls.key")


def runs_apaches_combined_cluster():
    project = start_published(published.APACHE_COMBINED)
    round_trip("localhost:39092")
    administer(project.container("kafka-1"))


def runs_apaches_isolated_cluster():
    project = start_published(published.APACHE_ISOLATED)
    round_trip("localhost:49092")
    administer(project.container("kafka-1"))
    administer(project.container("controller-1"))


def runs_confluents_broker():
    project = start_published(published.CONFLUENT)
    round_trip("localhost:9092")
    administer(project.container("broker"))


def keeps_records_on_bitnamis_volume():
    project = start_published(published.BITNAMI)
    round_trip("localhost:9092")
    project.run("down")
    administer(start_published(published.BITNAMI).container("kafka"))


def console_lists(topic):
    try:
        with urllib.request.urlopen("http://localhost:9645/api/v1/topics") as response:
            return topic in response.read().decode()
    except urllib.error.HTTPError as error:
        assert error.code == 503
        return False


def runs_our_single_container():
    project = Compose(f"{ROOT}/deploy/compose/single.yaml").up()
    round_trip("localhost:9092")
    wait_for("the console", lambda: console_lists("orders"))
    project.run("down")
    administer(project.up().container("millrace"))
    assert run("docker", "run", "--network=millrace_default", "millrace", "millrace", "consume", "orders", "--exit",
               "--from=beginning", "--bootstrap=millrace:19092").stdout.splitlines() == LINES


def runs_our_cluster_through_failures_and_restarts():
    project = Compose(f"{ROOT}/deploy/compose/cluster.yaml").up()
    round_trip("localhost:9092")
    wait_for("the console", lambda: console_lists("orders"))
    for name in ("node-1", "node-2", "controller-102"):
        administer(project.container(name))
    folder = host.folder("clone")
    os.symlink(f"{ROOT}/deploy", f"{folder}/deploy")
    write(f"{folder}/old.properties", "bootstrap.servers=old:9092\n")
    run("sh", "-c", printed("docker compose -f deploy/compose/cluster.yaml exec"), cwd=folder)
    assert "old:9092" in project.container("node-3").execute("cat", "/etc/millrace/links/old.properties").stdout

    project.run("stop", "controller-101")
    project.run("kill", "node-1")
    produce("localhost:10092", "orders", ["after"])
    survivor = project.container("node-2")
    wait_for("two controllers and two nodes",
             lambda: survivor.execute("millrace", "status", check=False).stdout.count("2 of 3 online") == 2)
    project.up().container("node-1").execute("millrace", "status", "--wait")
    project.run("down")
    project.up().container("node-3").execute("millrace", "status", "--wait")
    assert consume("localhost:11092", "orders") == [*LINES, "after"]


def serves_the_health_checks_and_topic_creation_of_other_images():
    for style in "apache", "confluent", "bitnami":
        project = Compose(f"{ROOT}/tests/container/swapped/{style}.yaml")
        project.run("up", "--detach")
        assert project.container("setup").wait() == 0, style
        project.run("up", "--wait", "broker")
        broker = project.container("broker")
        tool = ("kafka-topics", "--bootstrap-server", "broker:29092" if style == "confluent" else "localhost:9092")
        assert broker.execute(*tool, "--list", "--exclude-internal").stdout == "orders\nusers\n"
        assert re.findall(r"PartitionCount: (\d+)", broker.execute(*tool, "--describe").stdout) == ["6", "2"]
        assert "compact" in broker.execute("millrace", "config", "get", "topic", "users").stdout
        for action, topic, text in (("--create", "users", "exists"), ("--describe", "user", "does not exist"),
                                    ("--delete", "users", "millrace topic --help")):
            done = broker.execute(*tool, action, "--topic", topic, check=False)
            assert done.returncode != 0 and text in done.stderr, done.stderr
        project.run("down", "--volumes")
    refused = start(environment={"KAFKA_CREATE_TOPICS": "orders:many"})
    assert refused.wait() == 2 and "orders:many is not" in refused.log()


test_all = as_steps(host, [
    serves_the_health_checks_and_topic_creation_of_other_images,
    is_small_and_has_no_root, runs_the_manuals_line_in_docker, runs_the_manuals_line_in_podman,
    keeps_records_on_its_volume_with_any_user_id, ends_when_either_process_dies,
    refuses_what_it_cannot_do_and_changes_nothing, reads_a_mounted_file_and_a_jaas_file,
    runs_in_testcontainers_for_java, runs_apaches_single_node, runs_apaches_single_node_with_tls,
    runs_apaches_combined_cluster, runs_apaches_isolated_cluster, runs_confluents_broker,
    keeps_records_on_bitnamis_volume, runs_our_single_container, runs_our_cluster_through_failures_and_restarts,
])
