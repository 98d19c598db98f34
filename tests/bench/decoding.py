#!/usr/bin/env python3
"""Measures a search that decodes, through the HTTP API of a local cluster of one controller and one node.

For each format it fills a topic with --megabytes of orders of ten fields, and finds one of them by a filter on a
nested field, from the oldest and from the newest. The rate counts the stored bytes of keys and values. Plain JSON
has no schema, and is searched without a child process.

Fails if a rate is below 100 MB/s.

With --baseline, it instead runs `millrace consume --where` of both builds in turn on the same topics, with filters on
a text, a number and a time. It prints the ratios of their CPU times, and fails if the geometric mean of a filter's
medians exceeds 1.05, which allows for noise. Both builds need the same compiler flags.
"""
import argparse
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse

from http_api import ROOT, Cluster

RATE_MIN = 100e6
RATIO_MAX = 1.05
PAIRS = 5
# Each finds only the last order, also in a build that compares times as text.
FILTERS = {"text": 'customer.city = "Zürich"', "number": "id < 7000000", "time": "created < 2026-03-01T00:00:00.000Z"}
DISTINCT = 2000
ORDER = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"},
    {"name": "created", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "total", "type": "double"},
    {"name": "paid", "type": "boolean"},
    {"name": "note", "type": ["null", "string"]},
    {"name": "customer", "type": {"type": "record", "name": "Customer", "fields": [
        {"name": "name", "type": "string"}, {"name": "city", "type": "string"}]}},
    {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
        {"name": "product", "type": "string"}, {"name": "quantity", "type": "int"}]}}}]})
ORDER_PROTO = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
message Order { int64 id = 1; google.protobuf.Timestamp created = 2; double total = 3; bool paid = 4;
                string note = 5; Customer customer = 6; repeated Item items = 7; }
message Customer { string name = 1; string city = 2; }
message Item { string product = 1; int32 quantity = 2; }"""
SCHEMAS = {"avro": ORDER, "protobuf": ORDER_PROTO, "json": '{"type": "object"}', "plain": None}


def order(n, city):
    return json.dumps({
        "id": 7_000_000 + n, "created": f"2026-03-01T12:{n % 60:02}:{n % 59:02}.250Z", "total": n * 731 % 20000 / 100,
        "paid": n % 4 > 0, "note": f"Please leave parcel {n} with the neighbour at number {n % 90} if we are out.",
        "customer": {"name": f"Customer number {n}", "city": city},
        "items": [{"product": f"product-{(n + i) % 500}-large", "quantity": 1 + i} for i in range(3)]},
        separators=(",", ":")) + "\n"


def fill(cluster, name, schema_id, megabytes):
    """Encodes a sample once, and repeats its bytes."""
    def run(*words, data=None):
        return subprocess.run([cluster.millrace, "-b", cluster.bootstrap, *words], input=data, capture_output=True,
                              check=True).stdout

    encoding = []
    if SCHEMAS[name]:
        entry = {"subject": name, "version": 1}
        run("produce", "_schemas", "-k", json.dumps({"keytype": "SCHEMA", "magic": 1, **entry}), data=json.dumps(
            {**entry, "id": schema_id, "schemaType": name.upper(), "schema": SCHEMAS[name], "deleted": False}).encode())
        encoding = ["--subject", name]
    run("topic", "create", name, "--partitions", "4")
    run("produce", name, *encoding, data="".join(order(n, "Oslo") for n in range(DISTINCT)).encode())
    sample = run("consume", name, "-q", "-e", "-D", "<end>")
    run("produce", name, "-D", "<end>", data=sample * int(megabytes * 1e6 / len(sample)))
    run("produce", name, *encoding, data=order(-1, "Zürich").replace("2026-03", "2026-02").encode())


def search(cluster, topic, origin):
    path = f"topics/{topic}/messages?" + urllib.parse.urlencode({"where": FILTERS["text"]})
    begin, pages = time.monotonic(), [cluster.get(f"{path}&from={origin}")]
    while pages[-1]["stopped"] != "end":
        assert not pages[-1]["unavailable"], pages[-1]
        pages.append(cluster.get(f"{path}&cursor={pages[-1]['cursor']}"))
    seconds = time.monotonic() - begin
    assert sum(len(page["items"]) for page in pages) == 1 and not any(page["undecoded_records"] for page in pages)
    size, count = (sum(page[name] for page in pages) for name in ("scanned_bytes", "scanned_records"))
    print(f"{topic:9} from {origin}: {size / 1e6:5.0f} MB in {seconds:5.2f} s, {size / seconds / 1e6:4.0f} MB/s, "
          f"{count / seconds:9,.0f} records/s of {size // count} bytes")
    return size / seconds


def cpu_seconds(millrace, cluster, topic, where):
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    found = subprocess.check_output([millrace, "-b", cluster.bootstrap, "consume", topic, "-q", "-e", "--where", where])
    assert found.count(b"\n") == 1, found[:1000]
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def compare(cluster, baseline, kind):
    """Returns the CPU time of one filter as a multiple of the baseline's."""
    medians = []
    for topic in SCHEMAS:
        ratios = [cpu_seconds(cluster.millrace, cluster, topic, FILTERS[kind]) /
                  cpu_seconds(os.path.join(baseline, "millrace"), cluster, topic, FILTERS[kind]) for _ in range(PAIRS)]
        medians.append(statistics.median(ratios))
        print(f"{kind:6} {topic:9} {medians[-1]:.2f}, the median of", *(f"{ratio:.2f}" for ratio in ratios))
    mean = statistics.geometric_mean(medians)
    print(f"{kind:6} in all    {mean:.2f} of the baseline's CPU time")
    return mean


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--millrace", default=os.path.join(ROOT, "build", "release", "bin", "millrace"))
    parser.add_argument("--megabytes", type=float, help="for each format: 300, or 60 with --baseline")
    parser.add_argument("--baseline", metavar="BIN", help="the directory with the programs of another build")
    options = parser.parse_args()
    directory = tempfile.mkdtemp(prefix="millrace-decoding-")
    try:
        cluster = Cluster(options.millrace, directory, ())
        subprocess.run([options.millrace, "-b", cluster.bootstrap, "topic", "create", "_schemas", "--partitions", "1"],
                       check=True)
        for schema_id, name in enumerate(SCHEMAS, 1):
            fill(cluster, name, schema_id, options.megabytes or (60 if options.baseline else 300))
        if options.baseline:
            passed = max(compare(cluster, options.baseline, kind) for kind in FILTERS) <= RATIO_MAX
        else:
            rates = [search(cluster, name, origin) for name in SCHEMAS for origin in ("oldest", "newest")]
            passed = min(rates) >= RATE_MIN
            print(f"the controller's peak memory is {cluster.peak_bytes() >> 20} MiB")
    finally:
        subprocess.run([options.millrace, "dev", "down", "--dir", directory], check=False, capture_output=True)
        shutil.rmtree(directory)
    sys.exit(0 if passed else 1)


if __name__ == "__main__":
    main()
