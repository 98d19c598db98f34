"""A cluster that is secured in any documented way shows a stranger no name of a topic, group or user, and no secret.

The servers are plain processes. Their standard error stands for a journal or an engine's log, and is not searched.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import ssl

import yaml
from control_plane import BASE, CHART, TOOLS
from harness.servers import ServerProcess
from host import GATEWAY, ROOT, WORK, Host, Process, as_steps, certificate, read, run, wait_for, write
from stranger import PROBES, ask_listener, http_ask, listeners, read_files

host = Host(WORK)
os.umask(0o022)

TOPIC, GROUP, USER, RECORD = "merger-plans", "lawyers", "gwendolyn", "buy-initech"
PASSWORD, MEMBER_PASSWORD, METRICS_PASSWORD = "hidden-user-4f1a", "hidden-member-77c0", "hidden-metrics-90be"
MEMBER = ("member", MEMBER_PASSWORD)
LOGIN = (
    "org.apache.kafka.common.security.scram.ScramLoginModule required "
    f'username="member" password="{MEMBER_PASSWORD}";'
)
NODE_HTTP, CONTROLLER_HTTP = f"{GATEWAY}:9644", f"{GATEWAY}:9645"


def private_file(name, text):
    """A file that the operator, not Millrace, has to protect."""
    path = f"{host.folder('private', 0o700)}/{name}"
    write(path, text, 0o600)
    return path


def new_keys(*names):
    """The folder of tls.key, tls.crt, and server.pem with both."""
    folder = f"{host.folder('private', 0o700)}/tls"
    certificate(folder, names)
    write(f"{folder}/server.pem", read(f"{folder}/tls.key") + read(f"{folder}/tls.crt"), 0o600)
    return folder


def as_member(protocol, *lines):
    text = "\n".join(
        [f"security.protocol={protocol}", "sasl.mechanism=SCRAM-SHA-512", f"sasl.jaas.config={LOGIN}", *lines]
    )
    return "-X", "@" + private_file("member.conf", text)


def fill(*client):
    """Gives the cluster something to hide. `client` has the options of an administrator."""
    host.millrace(*client, "status", "--wait", "--timeout", "120")
    host.millrace(*client, "user", "create", USER, input=PASSWORD)
    host.millrace(*client, "topic", "create", TOPIC)
    host.millrace(*client, "acl", "add", USER, "producer", f"topic:{TOPIC}")
    host.millrace(*client, "produce", TOPIC, input=RECORD)
    host.millrace(*client, "consume", TOPIC, "--group", GROUP, "--from", "beginning", "--count", "1")


def wait_for_names(address, tls, login, names=(TOPIC,)):
    """Shows that the metrics have the names which a stranger must not get."""
    wait_for(
        f"the names at {address}",
        lambda: all(name in http_ask(address, tls, "/metrics", login=login)[1] for name in names),
        0.2,
    )


def expect_no_leak(folder, listener_count, *secrets):
    write(f"{folder}/public", "anybody may read this")
    seen = read_files(folder)
    assert seen[f"{folder}/public"]
    addresses = listeners()
    assert len(addresses) == listener_count, addresses
    for address in addresses:
        seen |= ask_listener(address)
    hidden = (TOPIC, GROUP, USER, RECORD, PASSWORD, MEMBER_PASSWORD, METRICS_PASSWORD, "PRIVATE KEY", *secrets)
    leaks = {place: words for place, text in seen.items() if (words := [word for word in hidden if word in text])}
    assert not leaks, "\n".join(f"{place}: {words}" for place, words in leaks.items())


def expect_metrics_in_bundle(*client):
    lines = [json.loads(line) for line in host.millrace(*client, "bundle", "-f", "-").stdout.splitlines()]
    assert sum(line.get("part") == "metrics" for line in lines) == 2, [line for line in lines if "what" in line]


def expect_open_probes():
    for address in (NODE_HTTP, CONTROLLER_HTTP):
        for tls in (False, True):
            for probe in PROBES:
                wait_for(f"{probe} at {address}", lambda a=address, t=tls, p=probe: http_ask(a, t, p)[0] == 200)


@contextlib.contextmanager
def server(name, words, environment):
    """Its process group ends with it, because the chart's script leaves loops in the background."""
    with open(private_file(f"{name}.log", ""), "w", encoding="utf-8") as log:
        process = ServerProcess(words, env=environment, stderr=log, start_new_session=True)
    try:
        yield
    finally:
        process.stop()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def local_cluster():
    folder = host.folder("dev")
    place = ("--dir", f"{folder}/cluster")
    host.millrace("dev", "up", "--secure", "--registry", "--tiered", "--controllers", "1", "--nodes", "1", *place)
    try:
        fill("-X", f"@{folder}/cluster/client.properties")
        member, client = re.search(
            r'password="([^"]+)" user_client="([^"]+)"', read(f"{folder}/cluster/node-1.properties")
        ).groups()
        wait_for_names("127.0.0.1:9644", False, ("client", client), (TOPIC, GROUP))
        expect_no_leak(folder, 5, member, client)
        expect_metrics_in_bundle("-X", f"@{folder}/cluster/client.properties", "-b", "127.0.0.1", "-C", "127.0.0.1")
    finally:
        host.millrace("dev", "down", *place)


def generated_cluster():
    folder = host.folder("generated")
    host.publish([("m1.example", GATEWAY)])
    host.millrace("generate", "cluster", "m1.example:a", "--dir", f"{folder}/cluster", "--registry", "--audit-log")
    run("git", "init", "--quiet", folder)
    assert not run("git", "-C", folder, "status", "--porcelain").stdout
    shutil.rmtree(f"{folder}/.git")
    passwords = {user: read(f"{folder}/cluster/{user}.password").strip() for user in ("member", "admin", "prometheus")}
    scraper = ("prometheus", read(f"{folder}/cluster/prometheus/millrace-password").strip())

    def start(role):
        text = read(f"{folder}/cluster/hosts/m1.example/{role}.properties")
        text = re.sub("/var/(lib|log)/millrace", folder, text).replace(
            "/etc/millrace", f"{folder}/cluster/hosts/m1.example"
        )
        return server(
            role, [f"millrace-{role}", "--config", private_file(f"{role}.properties", text)], host.environment
        )

    with start("controller"), start("node"):
        fill("-X", f"@{folder}/cluster/member.conf")
        wait_for_names(NODE_HTTP, True, scraper, (TOPIC, GROUP))
        wait_for_names(CONTROLLER_HTTP, True, scraper)
        expect_no_leak(folder, 5, *passwords.values())
        expect_metrics_in_bundle("-X", f"@{folder}/cluster/member.conf", "-b", "m1.example", "-C", "m1.example")
        # The password of Prometheus opens nothing else.
        assert http_ask(CONTROLLER_HTTP, True, "/api/v1/topics", login=scraper)[0] == 401
        assert http_ask(f"{GATEWAY}:8081", True, "/subjects", login=scraper)[0] == 401
    with start("node"):
        wait_for("metrics without a controller", lambda: http_ask(NODE_HTTP, True, "/metrics", login=scraper)[0] == 200)


def image_variables(protocols):
    return {
        "KAFKA_LISTENERS": "CLIENTS://:9092,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "CLIENTS://localhost:9092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": protocols,
        "KAFKA_SASL_JAAS_CONFIG": LOGIN,
        "KAFKA_HTTP_PORT": "9644",
        "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    }


def image():
    folder, keys = host.folder("image"), new_keys("localhost")
    Process(
        host,
        "server",
        image_variables("CONTROLLER:SASL_SSL,CLIENTS:SASL_SSL")
        | {
            "KAFKA_SSL_KEYSTORE_LOCATION": f"{keys}/server.pem",
            "KAFKA_SSL_TRUSTSTORE_LOCATION": f"{keys}/tls.crt",
            "KAFKA_SCHEMA_REGISTRY_LISTENER": "https://:8081",
            "KAFKA_LOG_DIRS": host.folder("image/data"),
        },
    ).wait_until_ready()
    client = as_member("SASL_SSL", f"ssl.ca.location={keys}/tls.crt")
    fill(*client)
    wait_for_names(NODE_HTTP, True, MEMBER, (TOPIC, GROUP))
    expect_open_probes()
    assert http_ask(NODE_HTTP, False, "/metrics", login=MEMBER)[0] == 400
    expect_no_leak(folder, 5)


def controller_with_an_open_listener():
    """Its metrics name the topics, which the nodes hide. The node has a key only for its one listener."""
    keys = new_keys("localhost")
    variables = image_variables("CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL") | {
        "KAFKA_LISTENERS": "CLIENTS://:9092,CONTROLLER://localhost:9093",
        "KAFKA_HTTP_METRICS_PASSWORD": METRICS_PASSWORD,
        "KAFKA_LISTENER_NAME_CLIENTS_SSL_KEYSTORE_LOCATION": f"{keys}/server.pem",
        "KAFKA_SSL_TRUSTSTORE_LOCATION": f"{keys}/tls.crt",
    }
    client = as_member("SASL_SSL", f"ssl.ca.location={keys}/tls.crt")
    Process(host, "server", variables).wait_until_ready()
    fill(*client)
    for address in (NODE_HTTP, CONTROLLER_HTTP):
        wait_for_names(address, True, ("prometheus", METRICS_PASSWORD))
        status, text = http_ask(address, True, "/metrics")
        assert status == 401 and TOPIC not in text
    described = host.millrace(*client, "config", "get", "node", "1", "--all").stdout
    assert re.search(r"http\.authentication +\w+ +basic", described) and re.search(
        r"http\.ssl\.enable +\w+ +true", described
    )
    assert METRICS_PASSWORD not in described
    generated = host.millrace(*client, "generate", "prometheus").stdout
    assert "basic_auth" in generated and "scheme: https" in generated
    host.clear()

    Process(
        host, "server", variables | {"KAFKA_HTTP_AUTHENTICATION": "none", "KAFKA_HTTP_SSL_ENABLE": "false"}
    ).wait_until_ready()
    assert [http_ask(address, False, "/metrics")[0] for address in (NODE_HTTP, CONTROLLER_HTTP)] == [200, 200]
    assert http_ask(CONTROLLER_HTTP, False, "/api/v1/topics")[0] == 401


def pod(statefulset, folder, mounts):
    """Runs the first pod's command with its rendered arguments and variables."""
    name = statefulset["metadata"]["name"] + "-0"
    container = statefulset["spec"]["template"]["spec"]["containers"][0]
    home = host.folder(f"chart/{name}")
    script = (
        container["command"][2]
        .replace("$$", "$")
        .replace("/tmp/", f"{home}/")
        .replace("/etc/millrace", mounts)
        .replace("/etc/kafka/docker/run", f"sh {ROOT}/deploy/container/run")
    )
    given = {
        "POD_NAME": name,
        "POD_IP": GATEWAY,
        "KAFKA_MACHINE_NAME": "m1",
        "NODE_ADDRESSES": "",
        "KAFKA_HTTP_METRICS_PASSWORD": METRICS_PASSWORD,
    }
    variables = {each["name"]: each["value"] if "value" in each else given[each["name"]] for each in container["env"]}
    return server(
        name,
        ["sh", "-c", script, "sh", *container["args"]],
        host.environment
        | variables
        | {"HOME": home, "KAFKA_LOG_DIRS": host.folder(f"{os.path.basename(folder)}/{name}/data")},
    )


def chart():
    folder, domain = host.folder("chart"), "kafka-pods.default.svc.cluster.local"
    mounts = os.path.dirname(new_keys(f"*.{domain}"))
    shutil.copy(f"{mounts}/tls/tls.crt", f"{mounts}/tls/ca.crt")
    write(f"{mounts}/auth/password", MEMBER_PASSWORD + '\\n"${env:HOME}')  # The scripts must escape these.
    host.publish([(f"kafka-{role}-0.{domain}", GATEWAY) for role in ("controller", "node")])
    values = BASE | {
        "tls": {"secret": "tls"},
        "auth": {"secret": "auth"},
        "schemaRegistry": {"enabled": True},
        "metrics": {"podMonitor": {"enabled": True}},
        "controllers": {"replicas": 1},
        "nodes": {"replicas": 1},
        "dnsCacheSeconds": 0,
    }
    rendered = run(
        f"{TOOLS}/helm", "template", "kafka", CHART, "--values", "-", input=json.dumps(values), env=host.environment
    ).stdout
    items = {(item["kind"], item["metadata"]["name"]): item for item in yaml.safe_load_all(rendered) if item}
    with (
        pod(items["StatefulSet", "kafka-controller"], folder, mounts),
        pod(items["StatefulSet", "kafka-node"], folder, mounts),
    ):
        node = f"kafka-node-0.{domain}"
        profile = f"{folder}/kafka-node-0/.config/millrace/profile"
        wait_for("the pod's profile", lambda: os.path.exists(profile) and "sasl.password" in read(profile))
        fill("-b", f"{node}:9092", "-X", f"@{profile}")
        scraper = ("prometheus", METRICS_PASSWORD)
        wait_for_names(NODE_HTTP, True, scraper, (TOPIC, GROUP))
        name = items["PodMonitor", "kafka"]["spec"]["podMetricsEndpoints"][0]["tlsConfig"]["serverName"]
        trust = ssl.create_default_context(cafile=f"{mounts}/tls/ca.crt")
        assert http_ask(f"{name}:9644", True, "/metrics", login=scraper, context=trust)[0] == 200
        assert http_ask(NODE_HTTP, True, "/metrics", login=(USER, PASSWORD))[0] == 403  # ACLs are on
        expect_open_probes()
        expect_no_leak(folder, 5)


test_all = as_steps(host, [local_cluster, generated_cluster, image, chart, controller_with_an_open_listener])
