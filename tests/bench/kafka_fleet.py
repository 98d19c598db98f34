"""Apache Kafka on loopback, in the shape of replicas.Fleet. Each JVM is a broker and a controller."""
import signal
import subprocess

import kafka_tools
import replicas
import run

# The options and the heap that kafka-server-start.sh sets.
JVM_OPTIONS = ["-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"]
HEAP = ["-Xms1g", "-Xmx1g"]
# By default the files of a deleted topic stay for a minute, in which later runs would pay for writing them back.
SETTINGS = ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"]


class KafkaFleet(replicas.Fleet):
    name = "kafka"
    start_timeout_s = 180

    def __init__(self, bench, brokers=replicas.NODES, keystore=None, settings=()):
        super().__init__(bench, [*SETTINGS, f"offsets.topic.replication.factor={brokers}", *settings], brokers, brokers,
                         keystore)
        self.voters = []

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
        subprocess.run([*kafka_tools.java(), "kafka.tools.StorageTool", "format", "--cluster-id", replicas.CLUSTER_ID,
                        "--config", properties], stdout=subprocess.DEVNULL, check=True)
        return [*kafka_tools.java(), *JVM_OPTIONS, *HEAP, "kafka.Kafka", properties]

    def stop(self):
        """A clean shutdown takes long, and the data is deleted anyway."""
        for process in self.processes:
            run.stop(process, signal.SIGKILL)
        super().stop()
