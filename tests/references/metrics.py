#!/usr/bin/env python3
"""Checks docs/metrics.md against what a local cluster of one controller and one node exposes.

Some metrics appear only in certain states, so the cluster gets TLS, audit logs, a consumer group, a failed request,
a mirror, a store and a notice. The names in the sources are the cross-check: each must be exposed with a sample, which
shows its labels. The generated alerts and the dashboard may only query metrics that exist.
"""
import argparse
import dataclasses
import http.client
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

from pages import ROOT, check_or_write, sources, table

sys.path.append(str(ROOT / 'tests' / 'conformance'))
from cluster import wait_until  # noqa: E402
from ports import cluster_port  # noqa: E402
from suite import WATCH  # noqa: E402

PAGE = ROOT / 'docs' / 'metrics.md'
COMMAND = 'tests/references/metrics.py --write build/debug/bin'
CLUSTER_LABELS = {'millrace_cluster', 'millrace_cluster_id', 'kafka_cluster'}  # they look like metrics
SECONDS = 90  # reached only by a failure
ENDPOINTS = (('node', '/metrics'), ('controller', '/metrics'), ('node', '/metrics/partitions'))
SECTIONS = {
    ENDPOINTS: 'Every page',
    ENDPOINTS[:2]: 'Nodes and controllers: `/metrics`',
    ENDPOINTS[:1]: 'Nodes: `/metrics`',
    ENDPOINTS[2:]: 'Nodes: `/metrics/partitions`',
    ENDPOINTS[1:2]: 'Controllers: `/metrics`',
}
INTRODUCTION = f'''# Metrics

Every metric that nodes and controllers expose. [Monitoring](monitoring.md) describes the HTTP endpoints, dashboards and
alerts. This page is generated from a running cluster by `{COMMAND}`.

- Counters start at 0 when the process starts. `untyped` metrics keep the names that other exporters gave them.
- A histogram has the series `_bucket` (with the label `le`), `_sum` and `_count`; buckets double from 128 µs to 17 s.
- A label in parentheses is absent from one more series, which is the total. Do not add that series to the others.
- A series with an unknown value is omitted. Request metrics appear with the first request of their API, and a group's
  metrics on its coordinator, once the group has committed an offset. Audit metrics need an [audit log](audit.md),
  mirror metrics a [link](monitoring.md#mirrors), and those of tiered storage a [store](monitoring.md#tiered-storage).
'''


@dataclasses.dataclass
class Family:
    help: str
    kind: str
    endpoints: tuple = ()
    samples: list = dataclasses.field(default_factory=list)  # the label names of each


def declared_names():
    """A metric is declared as two adjacent arguments: its name and its help text, which has several words. T_TEXT is
    a log field."""
    return {name for _, _, text in sources() if re.search(r'\bMETRIC_|\bexposition_', text)
            for name in re.findall(r'(?<!T_TEXT\()"([a-z][a-z0-9]*(?:_[a-z0-9]+)+)",\s*"[^" ]* ', text)}


def fetch(port, path):
    connection = http.client.HTTPConnection('127.0.0.1', port, timeout=SECONDS)
    try:
        connection.request('GET', path)
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def scrape(ports):
    """The families of all endpoints, by name."""
    families = {}
    for server, path in ENDPOINTS:
        for name, text, kind, samples in re.findall(r'^# HELP (\w+) (.*)\n# TYPE \1 (\w+)\n((?:[^#].*\n)*)',
                                                    fetch(ports[server], path), re.MULTILINE):
            family = families.setdefault(name, Family(text, kind))
            family.endpoints += ((server, path),)
            family.samples += [[label for label in re.findall(r'(\w+)="(?:\\.|[^"\\])*"', sample) if label != 'le']
                               for sample in samples.splitlines()]
    return families


class Cluster:
    def __init__(self, programs, directory):
        self.program = programs / 'millrace'
        self.directory = directory

    def run(self, *words, check=True, text=''):
        """Runs `millrace` with this cluster's profile, whatever the caller's environment names."""
        environment = {key: value for key, value in os.environ.items() if not key.startswith('MILLRACE_')}
        done = subprocess.run([self.program, *words], input=text, capture_output=True, text=True, timeout=SECONDS,
                              cwd=self.directory, env=environment, check=False)
        if check and done.returncode != 0:
            sys.exit(f'millrace {" ".join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}')
        return done.stdout

    def logs_after_listening(self):
        """The logs, or None until both servers have logged whether their HTTP listener has opened."""
        logs = [path.read_text() for path in pathlib.Path(self.directory).glob('.local/*.log')]
        return ''.join(logs) if all(re.search('event=http_(not_)?listening', log) for log in logs) else None

    def start(self):
        """Returns the HTTP port of each server. `dev up` avoids taken ports for the Kafka listeners only."""
        for _ in range(3):
            self.run('dev', 'up', '--secure', '--tiered', '--controllers', '1', '--nodes', '1', '--port',
                     str(cluster_port()), '--set', 'offsets.topic.num.partitions=1',
                     '--set', 'group.initial.rebalance.delay.ms=0', '--set', f'audit.log.file={self.directory}/node',
                     '--set', 'schema.registry.listener=https://127.0.0.1:0',
                     '--set', 'http.authentication=none', '--set-controller', 'http.authentication=none',
                     '--set', 'sasl.member.alternate.password=a-problem-to-export',
                     '--set-controller', 'balance.interval.ms=2000',  # the disk's forecast needs several samples
                     '--set-controller', f'audit.log.file={self.directory}/controller')
            logs = wait_until('the HTTP listeners in the logs', SECONDS, self.logs_after_listening)
            ports = dict(re.findall(r'from=(\w+)-\d+ event=http_listening .*port=(\d+)', logs))
            if len(ports) == 2:
                return {server: int(port) for server, port in ports.items()}
            self.stop()
        sys.exit(f'the servers have no HTTP listeners:\n{logs}')

    def stop(self):
        self.run('dev', 'down', '--purge', '--yes', check=False)
        self.run('dev', 'down', '--dir', 'source', '--purge', '--yes', check=False)

    def exercise(self):
        self.run('topic', 'create', 'orders', '--config', 'max.message.bytes=200', '--config',
                 'remote.storage.enable=true')
        self.run('produce', 'orders', text='one\n')
        self.run('consume', 'orders', '--group', 'billing', '--from', 'beginning', '--exit')
        self.run('produce', 'orders', text='unread\n')
        self.run('produce', 'orders', text='x' * 1000 + '\n', check=False)  # MESSAGE_TOO_LARGE
        self.run('queue', 'create', 'jobs', '--partitions', '2', '--config', 'retention.bytes=1')
        old_job = json.dumps({'value': '', 'timestamp': int(time.time() - 2e5) * 1000})
        self.run('produce', 'jobs', '-J', '-p', '0', text=old_job)
        self.run('produce', 'jobs', '-J', '--delay', '5d', '-p', '1', text=old_job)
        source = json.loads(self.run('dev', 'up', '--dir', 'source', '--controllers', '1', '--nodes', '1', '--port',
                                     str(cluster_port()), '-o', 'json'))['bootstrap']
        at_source = ('--bootstrap', source, '-X', 'security.protocol=PLAINTEXT')
        self.run('queue', 'create', 'payments', *at_source)
        self.run('group', 'seek', 'accounting', 'payments', '--to', 'beginning', '--yes', *at_source)
        pathlib.Path(self.directory, '.local/links/old.properties').write_text(f'bootstrap.servers={source}\n')
        self.run('mirror', 'add', 'old', 'payments')

    def write_record(self):
        """A partition is among the busiest, and has their metrics, only for a few seconds after a write."""
        self.run('produce', 'orders', text='recent\n')

    def check_queries(self, families):
        queries = self.run('generate', 'alerts') + self.run('generate', 'grafana')
        names = {name.removesuffix('_bucket') for name in re.findall(r'\b(?:millrace|kafka|process)_\w+', queries)}
        if unknown := names - set(families) - CLUSTER_LABELS:
            sys.exit(f'millrace generate queries metrics that do not exist: {", ".join(sorted(unknown))}')


def collect(programs):
    """Scrapes until every declared metric has a sample: the node reuses consumer lag for a second."""
    declared = declared_names()
    with WATCH, tempfile.TemporaryDirectory(prefix='millrace-metrics-') as directory:
        cluster = Cluster(programs, directory)
        try:
            ports = cluster.start()
            cluster.exercise()
            deadline = time.monotonic() + SECONDS
            while True:
                cluster.write_record()
                families = scrape(ports)
                missing = sorted(declared.union(families) - {name for name in families if families[name].samples})
                if not missing:
                    cluster.check_queries(families)
                    return families
                if time.monotonic() > deadline:
                    sys.exit(f'no samples of {", ".join(missing)}: extend Cluster.exercise in {__file__}')
                time.sleep(0.2)
        finally:
            cluster.stop()
            WATCH.check()


def row(name, family):
    labels = [f'`{label}`' if all(label in sample for sample in family.samples) else f'(`{label}`)'
              for label in dict.fromkeys(label for sample in family.samples for label in sample)]
    return f'`{name}`', family.kind, ', '.join(labels), family.help


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--write', action='store_true', help='update the page')
    parser.add_argument('programs', type=pathlib.Path, help='the directory of millrace and the two servers')
    options = parser.parse_args()
    rows = {endpoints: [] for endpoints in SECTIONS}
    for name, family in sorted(collect(options.programs.resolve()).items()):
        if family.endpoints not in rows:
            sys.exit(f'{name} is on {family.endpoints}: add a section for that in {__file__}')
        rows[family.endpoints].append(row(name, family))
    text = INTRODUCTION + ''.join(f'\n## {SECTIONS[endpoints]}\n\n{table(("name", "type", "labels", "meaning"), each)}'
                                  for endpoints, each in rows.items())
    check_or_write(PAGE, text, options.write, COMMAND)


if __name__ == '__main__':
    main()
