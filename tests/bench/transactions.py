"""W21, what transactions cost beside the same records sent idempotently: producers of librdkafka, 100 records over
three partitions of three replicas, then a commit. Called by run.py.

`flat` commits as often as it can; `paced` sends such hundreds for 100 ms and commits then. Topics have the default
durability, as the log of transactions has."""
import os
import statistics
import subprocess
import sys
import threading
import time

import replicas
import run

PRODUCERS = 4
RECORDS, PARTITIONS, SIZE = 100, 3, 1024
SHAPES = {"W21-flat": 0.0, "W21-paced": 0.1}  # seconds between commits
GOALS = {"W21-flat": None, "W21-paced": 1.3}
PATIENCE_S = 30


# --- the producers: this file again, in a process that has librdkafka ---

def produce(bootstrap, topic, number, transactional, pause, until, counts):
    from confluent_kafka import Producer  # noqa: PLC0415 (only that process has it)

    settings = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 100}
    if transactional:
        settings["transactional.id"] = f"{topic}-{number}"
    producer = Producer(settings)
    value = os.urandom(SIZE)
    if transactional:
        producer.init_transactions(PATIENCE_S)
    while time.monotonic() < until[1]:
        commit_at = time.monotonic() + pause
        sent = 0
        if transactional:
            producer.begin_transaction()
        while sent == 0 or time.monotonic() < commit_at:
            for i in range(RECORDS):
                producer.produce(topic, value, partition=i % PARTITIONS)
            producer.flush(PATIENCE_S)
            sent += 1
        if transactional:
            producer.commit_transaction(PATIENCE_S)
        if time.monotonic() >= until[0]:
            counts[number] += sent


def main(bootstrap, topic, transactional, pause, warmup, seconds):
    """Prints when it begins and ends to count, and how many hundreds were sent between."""
    begin = time.monotonic() + float(warmup)
    counts = [0] * PRODUCERS
    threads = [threading.Thread(target=produce, args=(bootstrap, topic, i, transactional == "1", float(pause),
                                                      (begin, begin + float(seconds)), counts))
               for i in range(PRODUCERS)]
    for thread in threads:
        thread.start()
    time.sleep(max(0, begin - time.monotonic()))
    print("begin", flush=True)
    time.sleep(max(0, begin + float(seconds) - time.monotonic()))
    print("end", flush=True)
    for thread in threads:
        thread.join()
    print(sum(counts))


# --- the measurement ---

def cpu_seconds(processes):
    total = 0
    for process in processes:
        with open(f"/proc/{process.pid}/stat") as file:
            words = file.read().rsplit(")", 1)[1].split()
        total += int(words[11]) + int(words[12])
    return total / os.sysconf("SC_CLK_TCK")


def measure(bench, fleet, python, shape, transactional):
    """Hundreds of records a second, and microseconds of the servers' CPU for each."""
    topic = f"{shape}-{int(transactional)}".lower()
    words = [python, os.path.abspath(__file__), fleet.bootstrap, topic, str(int(transactional)),
             str(SHAPES[shape]), str(bench.options.warmup), str(bench.options.seconds)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as client:
        if client.stdout.readline() != "begin\n":
            raise RuntimeError(f"{shape}: the producers failed")
        before, since = cpu_seconds(fleet.processes), time.monotonic()
        client.stdout.readline()
        cpu, seconds = cpu_seconds(fleet.processes) - before, time.monotonic() - since
        count = int(client.stdout.readline())
    return {"per_s": count / seconds, "cpu_us": cpu / count * 1e6}


def run_shape(bench, fleet, python, shape):
    rows = []
    for transactional in (False, True):
        fleet.create(f"{shape}-{int(transactional)}".lower(), PARTITIONS, run.FSYNC + [f"retention.bytes={run.KEPT}"])
    for pair in range(bench.options.pairs):
        order = (False, True) if pair % 2 == 0 else (True, False)
        found = {transactional: measure(bench, fleet, python, shape, transactional) for transactional in order}
        rows.append((found[False], found[True]))
    result = {side: {key: round(statistics.median(row[i][key] for row in rows), 1) for key in rows[0][i]}
              for i, side in enumerate(("idempotent", "transactions"))}
    ratios = [row[1]["cpu_us"] / row[0]["cpu_us"] for row in rows]
    return {**result, "cpu_ratio": round(statistics.median(ratios), 2), "least": round(min(ratios), 2),
            "most": round(max(ratios), 2), "goal": GOALS[shape]}


def run_all(bench, names):
    python = run.python_with_clients()
    with replicas.Fleet(bench) as fleet:
        return {shape: run_shape(bench, fleet, python, shape) for shape in run.selected(SHAPES, names)}


if __name__ == "__main__":
    main(*sys.argv[1:])
