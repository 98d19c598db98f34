"""Apache Kafka's jars, and its performance tools. A run of a tool counts only if it has moved every record."""
import functools
import hashlib
import importlib
import os
import pathlib
import re
import shutil
import tempfile
import threading
import urllib.request

import run

REPOSITORY = os.environ.get("MAVEN_REPOSITORY", "https://repo.maven.apache.org/maven2")
FETCH_TIMEOUT_S, RUN_TIMEOUT_S = 120, 300
JARS = pathlib.Path(run.ROOT, "build", "bench", "kafka")
COMMON_OPTIONS = ["-Duser.language=en", "-Duser.country=US", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]
# The heap is that of kafka-producer-perf-test.sh. The producer logs a retry as a warning.
TOOL_OPTIONS = ["-Xmx512m", "-Dorg.slf4j.simpleLogger.log.org.apache.kafka.clients.producer.internals.Sender=warn"]


class BrokenRun(Exception):
    """A tool has reported an error, or records are missing."""


def listed_jars():
    """Pairs of a digest and a path in the repository."""
    text = pathlib.Path(__file__).with_name("kafka_jars.txt").read_text(encoding="ascii")
    return re.findall(r"(?m)^([0-9a-f]{64})\s+(\S+)", text)


def fetch_jar(digest, path):
    file = JARS / path.rpartition("/")[2]
    if file.exists() and hashlib.sha256(file.read_bytes()).hexdigest() == digest:
        return str(file)
    run.say(f"fetching {file.name}")
    try:
        with urllib.request.urlopen(f"{REPOSITORY}/{path}", timeout=FETCH_TIMEOUT_S) as response:
            data = response.read()
    except (OSError, ValueError) as error:
        raise SystemExit(f"cannot fetch {REPOSITORY}/{path}: {error}; MAVEN_REPOSITORY may name a mirror") from None
    if hashlib.sha256(data).hexdigest() != digest:
        raise SystemExit(f"{REPOSITORY}/{path} does not have the digest in kafka_jars.txt")
    JARS.mkdir(parents=True, exist_ok=True)
    file.write_bytes(data)
    return str(file)


@functools.cache
def java():
    """The first words of a JVM with Kafka's jars, which logs only errors."""
    if not shutil.which("javac") or not shutil.which("java"):
        raise SystemExit("Kafka needs Java 25: see deploy/toolchain.sh")
    return ["java", *COMMON_OPTIONS, "-cp", ":".join(fetch_jar(*jar) for jar in listed_jars())]


def version():
    return next(path.split("/")[-2] for _, path in listed_jars() if "/kafka-server/" in path)


def start_runner():
    """One JVM for all runs, so that both systems meet tools that are warm."""
    source = os.path.join(run.CONFORMANCE, "java", "ToolRunner.java")
    return importlib.import_module("clients").ToolRunner([*java(), *TOOL_OPTIONS, source])


class Tools:
    """The tools, for one listener. `runner` is from start_runner, `settings` are the clients' KEY=VALUE, and
    `servers` the processes that must keep running."""

    def __init__(self, runner, bootstrap, settings=(), servers=()):
        self.runner, self.bootstrap, self.settings, self.servers = runner, bootstrap, settings, servers

    def watch(self, ended, reasons):
        """Without a server, ProducerPerformance would wait a minute for each record."""
        for _ in range(RUN_TIMEOUT_S):
            if ended.wait(1):
                return
            if any(server.poll() is not None for server in self.servers):
                reasons.append("has lost its server, which has exited")
                break
        else:
            reasons.append(f"has not ended within {RUN_TIMEOUT_S} s")
        self.runner.process.kill()

    def call(self, tool, result, *words):
        """Returns the matches of the expression `result` in the output."""
        ended, reasons = threading.Event(), ["has crashed"]
        threading.Thread(target=self.watch, args=(ended, reasons), daemon=True).start()
        try:
            code, output = self.runner.run(f"org.apache.kafka.tools.{tool}", "--bootstrap-server", self.bootstrap,
                                           *map(str, words))
        except (importlib.import_module("suite").Failure, BrokenPipeError):
            raise RuntimeError(f"{tool} {reasons[-1]}") from None
        finally:
            ended.set()
        found = re.findall(result, output, re.MULTILINE)
        # The tools exit with 0 after most errors.
        if code != 0 or not found or re.search(r"Exception|ERROR|WARN", output):
            raise BrokenRun(f"{tool} has failed:\n{output[:2000]}")
        return found

    def call_with_settings(self, settings, *words):
        with tempfile.NamedTemporaryFile("w", suffix=".properties") as file:
            print(*self.settings, *settings, sep="\n", file=file, flush=True)
            return self.call(*words, "--command-config", file.name)[-1]

    def produce(self, topic, records, words, settings):
        """Returns the records per second."""
        sent, rate = self.call_with_settings(
            settings, "ProducerPerformance", r"^(\d+) records sent, ([\d.]+) records/sec.* 99\.9th", "--topic", topic,
            "--num-records", records, "--throughput", -1, *words)
        expect_records("ProducerPerformance has sent", int(sent), records)
        return float(rate)

    def consume(self, topic, group, records):
        """Returns the records per second, without the time in which the consumer joins its group."""
        row = self.call_with_settings((), "ConsumerPerformance", r"^\d{4}-.*,.*", "--topic", topic, "--group", group,
                                      "--num-records", records).split(", ")
        expect_records("ConsumerPerformance has read", int(row[4]), records)
        return float(row[9])

    def round_trips(self, topic, records, size, acks):
        """Returns the mean in ms. The tool rounds its percentiles down to whole milliseconds."""
        return float(self.call("EndToEndLatency", r"^Avg latency: ([\d.]+) ms", "--topic", topic, "--num-records",
                               records, "--record-size", size, "--producer-acks", acks)[0])

    def stored(self, topic):
        return sum(map(int, self.call("GetOffsetShell", r"^[^:\s]+:\d+:(\d+)$", "--topic", topic)))


def expect_records(what, found, expected):
    if found != expected:
        raise BrokenRun(f"{what} {found} records instead of {expected}")
