"""`millrace server --container` as a plain process, and the command beside it with its default addresses."""
import os
import re

from host import WORK, Host, Process, as_steps, read, write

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


PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
MEMBER, SHOP = "m-7Qx", "s-4Lm"


def fills_in_placeholders_from_its_own_files_only():
    folder = host.folder("secrets")
    write(f"{folder}/member", f"{MEMBER}\n")
    write(f"{folder}/users.properties", f"shop={SHOP}\n")
    write(f"{folder}/jaas.conf", f"""KafkaServer {{
        {PLAIN} username="member" password="${{directory:{folder}:member}}"
            // user_gone="${{gone.password}}"
            user_shop="${{env:SHOP_PASSWORD}}";
        org.apache.kafka.common.security.scram.ScramLoginModule required;
    }};""")
    server = Process(host, "server", {
        "KAFKA_OPTS": f"-Djava.security.auth.login.config={folder}/jaas.conf", "SHOP_PASSWORD": SHOP,
        "KAFKA_LISTENERS": "SASL_PLAINTEXT://localhost:9092", "KAFKA_INTER_BROKER_LISTENER_NAME": "SASL_PLAINTEXT",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-512"})
    server.wait_until_ready()

    def as_shop(password, *words):
        write(f"{folder}/client", "bootstrap.servers=localhost:9092\nsecurity.protocol=SASL_PLAINTEXT\n"
                                  f'sasl.jaas.config={PLAIN} username="shop" password="{password}";\n')
        return host.millrace("-X", f"@{folder}/client", *words, check=False)

    from_file = f"${{file:{folder}/users.properties:shop}}"
    assert "invalid user name or password" in as_shop("${$}{env:SHOP_PASSWORD}", "topic", "ls").stderr
    assert "line 3: sasl.jaas.config: cannot fill in ${env:SHOP_PASSWORD}" in as_shop(
        "${env:SHOP_PASSWORD}", "topic", "ls").stderr
    assert as_shop(from_file, "profile", "add", "shop").returncode == 0
    assert from_file in read(f"{host.environment['HOME']}/.config/millrace/profiles/shop")
    host.millrace("--profile", "shop", "topic", "create", "orders")
    sent = host.millrace("--profile", "shop", "topic", "set", "orders", "cleanup.policy=${env:SHOP_PASSWORD}", "--yes",
                         check=False)
    assert '"${env:SHOP_PASSWORD}" is not one of' in sent.stderr
    assert MEMBER not in server.log() and SHOP not in server.log()


def lists_every_problem_of_a_file_with_its_line():
    path = f"{host.folder('problems')}/server.properties"
    write(path, "num.partitions=1\nvendor.a=1\nnum.partitions=6\nvendor.b=1\nssl.key.password=${env:MISSING}\n")
    done = host.millrace("server", "--config", path, "--check-config", check=False)
    assert done.returncode == 2
    for line, name in ((2, "vendor.a"), (4, "vendor.b"), (5, "ssl.key.password")):
        assert len(re.findall(f"{re.escape(path)}: line {line}: .*{name}", done.stderr)) == 1, done.stderr
    write(path, "num.partitions=1\n\nnum.partitions=6\n")
    assert re.search(r"\nnum.partitions=6 +# file, line 3\n",
                     host.millrace("server", "--config", path, "--check-config").stdout)


test_all = as_steps(host, [
    fills_in_placeholders_from_its_own_files_only, lists_every_problem_of_a_file_with_its_line,
    finds_the_controller_if_its_port_has_a_client_listener, finds_the_controller_if_its_port_is_closed,
    uses_the_node_if_the_controller_is_out_of_reach, leaves_the_directory_of_a_zookeeper_broker_unchanged,
    starts_with_the_quorum_settings_of_kafkas_own_file])
