"""Apache Kafka on loopback, in the shape of replicas.Fleet. Each JVM is a broker and a controller."""
import importlib
import signal
import sys

import replicas
import run

sys.path.append(run.CONFORMANCE)  # last: it has files with the names of ours
clients = importlib.import_module("clients")

# The options and the heap that kafka-server-start.sh sets.
JVM_OPTIONS = ["-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"]
HEAP = ["-Xms1g", "-Xmx1g"]
# By default the files of a deleted topic stay for a minute, in which later runs would pay for writing them back.
SETTINGS = ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"]


def java():
    """The first words of a JVM with Kafka's jars, which are fetched once, as for the conformance tests."""
    return [clients.needs("java", "default-jre-headless"), "-cp", clients.java_class_path("tools")]


def version():
    return clients.jar("tools", "kafka-server").removesuffix(".jar").rsplit("-", 1)[1]


class KafkaFleet(replicas.Fleet):
    name = "kafka"
    start_timeout_s = 180

    def __init__(self, bench, brokers=replicas.NODES, keystore=None):
        super().__init__(bench, [*SETTINGS, f"offsets.topic.replication.factor={brokers}"], brokers, brokers, keystore)
        self.voters = []
        self.tools = None

    def start(self):
        self.tools = clients.ToolRunner()
        try:
            super().start()
        finally:
            self.tools.stop()

    def spawn(self, program, name, lines):
        """Keeps the settings of each controller for the JVM of a broker."""
        settings = dict(line.split("=", 1) for line in lines)
        if program == "millrace-controller":
            self.voters.append(settings)
            return
        voter = self.voters.pop(0)
        settings |= {"node.id": voter["node.id"], "process.roles": "broker,controller",
                     "listeners": f"{settings['listeners']},{voter['listeners']}"}
        super().spawn(program, name, [f"{key}={value}" for key, value in settings.items()])

    def command(self, _program, properties):
        """Formats the server's directory first, as Kafka requires."""
        code, output = self.tools.run("kafka.tools.StorageTool", "format", "--cluster-id", replicas.CLUSTER_ID,
                                      "--config", properties)
        if code != 0:
            raise RuntimeError(f"Kafka cannot format the directory of {properties}: {output}")
        return [*java(), *JVM_OPTIONS, *HEAP, "kafka.Kafka", properties]

    def stop(self):
        """A clean shutdown takes long, and the data is deleted anyway."""
        for process in self.processes:
            run.stop(process, signal.SIGKILL)
        super().stop()
