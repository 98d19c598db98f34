"""Follows docs/installation.md on three machines with systemd, and tries doctor --production. recipe.sh starts it.

This process is the operator's machine, and runs MinIO and Prometheus. Only addresses and keys are edited,
and `ssh` enters a machine's namespaces."""
import concurrent.futures
import contextlib
import json
import os
import re
import ssl
import subprocess
import threading
import urllib.request
from collections.abc import Iterator

import stores
from harness.servers import ServerProcess
from host import GATEWAY, HANG_SECONDS, ROOT, as_steps, read, wait_for, write
from systemd_machines import HOME, HOST, Machine, shell

PROMETHEUS = "127.0.0.1:9090"
BATCH = 50
COMMANDS_MAX = 12


def doctor(*words: str) -> dict[str, dict[str, str]]:
    """The subjects of the findings by severity and check. Asserts that the exit code agrees with them."""
    done = HOST.millrace("doctor", "--production", "-o", "json", *words, check=False)
    found: dict[str, dict[str, str]] = {name: {} for name in ("ok", "accepted", "unchecked", "warning", "error")}
    for finding in json.loads(done.stdout)["findings"]:
        checks = found[finding["severity"]]
        checks[finding["check"]] = f"{checks.get(finding['check'], '')}{finding['subject']};"
    found["unchecked"].pop("integrity", None)
    assert done.returncode == bool(found["error"] or found["unchecked"]), done.stdout
    return found


def wait_until_ready(command: str) -> None:
    """Backups and scrapes are periodic. If the wait times out, `command` shows why."""
    try:
        wait_for("doctor to pass", lambda: HOST.millrace("doctor", "--production", check=False).returncode == 0, 2)
    finally:
        shell(command)


@contextlib.contextmanager
def prometheus(command: str) -> Iterator[None]:
    program, *options = command.split()
    with subprocess.Popen([f"{ROOT}/build/prometheus/bin/{program}", *options,
                           f"--web.listen-address={PROMETHEUS}", "--log.level=warn"], cwd=HOME, env={}) as process:
        try:
            yield
        finally:
            process.kill()


def download(url: str) -> str:
    trust = ssl.create_default_context(cafile=f"{HOME}/cluster/authority.pem")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
    with opener.open(urllib.request.Request(url, headers={"Accept": "text/html"}), timeout=HANG_SECONDS) as response:
        return response.read().decode(errors="replace")


def ask_prometheus(path: str) -> dict:
    return json.loads(download(f"http://{PROMETHEUS}/api/v1/{path}"))["data"]


def keep_writing(acknowledged: list[str], stop: threading.Event) -> None:
    """The keys of each batch reach all partitions. Every batch must succeed."""
    while not stop.wait(0.05):
        batch = [str(len(acknowledged) + i) for i in range(BATCH)]
        HOST.millrace("produce", "orders", "-K", ":", input="".join(f"{key}:{key}\n" for key in batch))
        acknowledged += batch


def lose_under_writes(machine: Machine) -> None:
    acknowledged: list[str] = []
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(keep_writing, acknowledged, stop)
        try:
            wait_for("writes", lambda: writer.done() or len(acknowledged) >= 5 * BATCH)
            machine.remove()
            wanted = len(acknowledged) + 3 * BATCH
            wait_for("writes without the machine", lambda: writer.done() or len(acknowledged) >= wanted)
        finally:
            stop.set()
        writer.result()
    records = HOST.millrace("consume", "orders", "--from", "beginning", "--exit", "-f", "%s ").stdout.split()
    assert sorted(records, key=int) == acknowledged


def missing_rights_are_no_pass() -> None:
    HOST.millrace("user", "create", "prometheus", "--password-file", f"{HOME}/cluster/prometheus.password")
    HOST.millrace("acl", "add", "prometheus", "Describe", "cluster")
    user = ("-X", "sasl.username=prometheus", "-X", f"sasl.password={read(f'{HOME}/cluster/prometheus.password')[:-1]}")
    wait_for("the new user", lambda: HOST.millrace(*user, "quorum", check=False).returncode == 0)
    found = doctor(*user)
    assert not found["error"] and {"tls", "acls", "backup", "replicas"} <= set(found["unchecked"]), found
    HOST.millrace("acl", "add", "prometheus", "DescribeConfigs", "cluster")
    wait_for("the new right", lambda: "tls" in doctor(*user)["ok"])
    assert doctor(*user)["unchecked"]["production"] == "topics;"


def leftovers_are_no_pass() -> None:
    """Of turning ACLs on, of a drain, and of a restore."""
    shell("millrace acl add '*' All cluster; millrace acl add '*' Delete 'topic:*' --deny\n"
          "millrace config set node 2 'cordoned.log.dirs=*'; millrace config set cluster log.deletion.paused=true")
    wait_for("node 2 to learn of its cordon", lambda: doctor()["error"].get("racks") == "node 2;")
    errors = doctor()["error"]
    assert errors["acls"] == "All on cluster;" and "server_problem" in errors, errors
    shell("millrace acl rm '*' All cluster --yes; millrace config unset cluster log.deletion.paused\n"
          "millrace node undrain 2")


def renew_certificates(machine: Machine) -> None:
    def served() -> str:
        return ssl.get_server_certificate((machine.name, 9092), ca_certs=f"{HOME}/cluster/authority.pem")

    before = served()
    shell(re.search(r"(?s)```sh\n(.*?)```", read(f"{ROOT}/docs/tls.md"))[1])
    wait_for("the new certificate", lambda: served() != before, 0.5)


def a_restore_as_root_names_the_remedy() -> None:
    """Also for a directory that does not exist yet. The first machine's services must be stopped."""
    command = "/usr/local/bin/millrace-controller --config /etc/millrace/controller.properties"
    for prefix, options, warns in (("setpriv --reuid=millrace --regid=millrace --clear-groups", "--recover", False),
                                   ("", "--recover", True),
                                   ("", "--recover --set metadata.log.dir=/var/lib/millrace/new/controller", True)):
        shell(f"ssh root@m1.example {prefix} {command} {options} >output 2>&1 || true")
        output = read(f"{HOME}/output")
        assert ("is not a controller" if "new" in options else "metadata is unchanged") in output, output
        assert ("chown -R" in output) == warns, output


def add_a_machine(machine: Machine) -> None:
    shell(re.search(r"(?s)## Adding or replacing.*?```sh\n(.*?)```", read(f"{ROOT}/docs/installation.md"))[1])
    wait_for("the new node", lambda: machine.name in HOST.millrace("node", "ls").stdout)


def the_recipe_passes_and_survives_a_machine() -> None:
    page = re.search(r"(?s)## Setting up a cluster.*## Starting and stopping.*?\n## ",
                     read(f"{ROOT}/docs/installation.md"))[0]
    credentials, setup, start, monitor, check = re.findall(r"(?s)```\w*\n(.*?)```", page)
    commands = re.findall(r"(?m)^(?!done)\S", setup + start + monitor + check)
    assert 1 + len(commands) <= COMMANDS_MAX  # with the one that installs the packages
    machines = [Machine(f"m{number}.example") for number in (1, 2, 3, 4)]
    HOST.publish([(machine.name, machine.address) for machine in machines])
    for machine in machines:
        machine.boot()
    stores.HOST = GATEWAY
    with stores.Minio(HOST.work, tls=True) as store:
        for machine in machines:  # in place of a public CA
            shell(f"ssh root@{machine.name} 'cat >>/etc/ssl/certs/ca-certificates.crt' <{store.home}/ca.pem")
        write(f"{HOME}/s3.credentials",
              credentials.replace("=KEY", f"={stores.ACCESS_KEY}").replace("=SECRET", f"={stores.SECRET_KEY}"))
        setup = setup.replace("--store ", f"--store-endpoint {store.endpoint} --store ")
        shell(setup.replace(machines[1].name, machines[1].address) + start)
        assert "scrapes" in doctor()["error"]
        with prometheus(monitor):
            wait_until_ready(check)
            shell(re.search(r"Create\s+a\s+topic\s+with\s+`(.*?)`", page)[1])
            HOST.millrace("consume", "orders", "--group", "readers", "--exit")  # creates an internal topic
            assert "<html" in download(re.search(r"console\s+is\s+at\s+`(.*?)`", page)[1])
            HOST.millrace("quorum", "--controllers", "m1.example:9093")
            HOST.millrace("quorum", "--controllers", "m1.example:9093", "--profile", "prod")
            unlisted = ("quorum", "--controllers", f"{machines[0].address}:9093")
            assert "--profile prod" in HOST.millrace(*unlisted, check=False).stderr
            wait_until_ready(check)
            wait_for("six targets", lambda: len(ask_prometheus("query?query=up%3D%3D1")["result"]) == 6, 1)
            assert ask_prometheus("rules")["groups"]
            missing_rights_are_no_pass()
            leftovers_are_no_pass()
            renew_certificates(machines[2])

            active = json.loads(HOST.millrace("quorum", "-o", "json").stdout)["leader"]
            lose_under_writes(machines[active - 1])
            found = doctor()
            assert "topic orders" in found["error"]["in_sync"], found
            assert f"node {active}, controller {active}" in found["unchecked"]["production"], found
            assert "tls" not in found["ok"], found

            machines[active - 1].boot()
            wait_until_ready(check)
            add_a_machine(machines[3])
            shell("ssh root@m1.example systemctl stop millrace-node millrace-controller\n"
                  "! ssh root@m1.example systemctl is-failed millrace-node millrace-controller")
            a_restore_as_root_names_the_remedy()


@contextlib.contextmanager
def local_cluster(*options: str) -> Iterator[None]:
    HOST.millrace("dev", "up", *options)
    try:
        yield
    finally:
        HOST.millrace("dev", "down", "--purge", "--yes")


def a_local_cluster_fails() -> None:
    with local_cluster("--set-controller", "unclean.leader.election.enable=true",
                       "--set", "transaction.state.log.min.isr=3"):
        HOST.millrace("topic", "create", "single", "--replicas", "1", "--config", "durability=memory")
        HOST.millrace("topic", "create", "strict", "--config", "min.insync.replicas=3")
        errors = doctor()["error"]
        assert set(errors) - {"journal"} == {  # that check depends on the file system of the test's machine
            "controllers", "replicas", "min_isr", "durability", "unclean_election", "racks", "tls", "authentication",
            "acls", "backup", "topic_backup", "metrics", "scrapes"}, errors
        assert errors["replicas"] == errors["durability"] == "topic single;", errors
        assert errors["min_isr"] == "node 1, node 2, node 3;topic strict;", errors
        assert errors["unclean_election"] == "controller 101, controller 102, controller 103;", errors
        found = doctor(*(f"--accept={check}" for check in errors))
        assert (found["accepted"], found["error"], found["unchecked"]) == (errors, {}, {}), found
        for words in (("--production", "--accept=everything"), ("--accept=tls",)):
            assert HOST.millrace("doctor", *words, check=False).returncode == 2
        assert HOST.millrace("generate", "prometheus").stderr.count("loopback only") == 6


def a_store_without_https_or_with_two_addresses_fails() -> None:
    """Whichever controller is active, another one differs from it."""
    with stores.Minio(HOST.work) as store:
        settings = (f"--set{role}={key}={value}" for key, value in store.settings.items()
                    for role in ("", "-controller"))
        with local_cluster("--nodes=1", *settings):
            wait_for("a backup", lambda: "backup" in doctor()["ok"], 0.5)
            assert doctor("--accept=tls:store")["accepted"]["tls"].startswith("node 1, controller 101")
            shell("millrace dev down; sed -i '/^remote.storage.url/s/$/-old/' .local/controller-103.properties\n"
                  "millrace dev up")
            assert "controller" in doctor("--accept=backup:store")["accepted"]["backup"]


def ipv6_targets_have_brackets() -> None:
    with ServerProcess(["millrace", "server", "--set=log.dirs=ipv6", "--set=listeners=PLAINTEXT://[::1]:9092"],
                       env=HOST.environment, cwd=HOME) as server:
        try:
            HOST.millrace("-b", "[::1]", "status", "--wait", "--timeout", str(HANG_SECONDS))
            for options in ((), ("-o", "json")):
                assert "[::1]:9644" in HOST.millrace("-b", "[::1]", "generate", "prometheus", *options).stdout
        finally:
            server.terminate()


def unconfirmed_backups() -> list[int]:
    """For each server of a local cluster, the gauge that the alert for failing backups reads."""
    rule = re.search(r"MillraceStoreBackupFailing\n(.*)", HOST.millrace("generate", "alerts").stdout)[1]
    names = "|".join(re.findall(r"millrace_store_\w+", rule))
    targets = re.findall(r"targets: \['(.*)'", HOST.millrace("generate", "prometheus").stdout)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    pages = "".join(opener.open(f"http://{target}/metrics", timeout=HANG_SECONDS).read().decode() for target in targets)
    return [int(value) for value in re.findall(rf"(?m)^(?:{names}) (\d+)", pages)]


def a_backup_that_is_only_configured_fails() -> None:
    store = HOST.folder("store")
    with local_cluster("--controllers=1", "--nodes=1", "--store", store, "--set=remote.backup.topic.interval.ms=400"):
        HOST.millrace("topic", "create", "tiered", "--config", "remote.storage.enable=true",
                      "--config", "remote.copy.lag.ms=60000", "--config", "remote.copy.lag.bytes=0")  # no delay
        HOST.millrace("topic", "create", "copied", "--config", "remote.backup.retention.ms=0")
        wait_for("too brief a retention", lambda: doctor()["error"].get("topic_backup") == "topic copied;", 0.5)
        HOST.millrace("config", "unset", "topic", "copied", "remote.backup.retention.ms")
        wait_for("backups", lambda: {"backup", "topic_backup"} <= set(doctor()["ok"]), 0.5)
        assert unconfirmed_backups() == [0, 0]
        os.rename(store, f"{store}.unmounted")
        HOST.millrace("topic", "create", "late", "--config", "remote.backup.enable=true")
        wait_for("a failed copy",
                 lambda: "store_copy_failed" in HOST.millrace("status", "-o", "json", check=False).stdout)
        assert doctor()["error"]["topic_backup"] == "node 1;"
        shell("millrace dev down; millrace dev up")  # resets the ages and the counts of failures
        wait_for("the cause of an alert", lambda: unconfirmed_backups() == [2, 1], 0.5)


test_all = as_steps(HOST, [
    a_local_cluster_fails, a_backup_that_is_only_configured_fails, ipv6_targets_have_brackets,
    a_store_without_https_or_with_two_addresses_fails, the_recipe_passes_and_survives_a_machine])
