#!/usr/bin/env python3
"""Measures how exactly a node keeps quotas, and what a flooding tenant costs another one.

    tests/bench/quotas.py [--seconds 30] [--pairs 5]

Starts one controller and one node of $MILLRACE (default: build/release/bin/millrace). Exits with 1 if a rate is not
within 10 % of its quota, or if the flood doubles the other tenant's p99. Run it on a quiet machine."""
import argparse
import multiprocessing
import os
import statistics
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
import batch
import topics
from cluster import MILLRACE, UP_SECONDS, Cluster
from ports import cluster_port
from quota_load import WARM_UP_SECONDS, Tenant, set_quotas, shares_of_quotas
from suite import command

FLOOD_QUOTA = 5_000_000
FLOOD_FACTOR = 10
FLOOD_CONNECTIONS = 4
FLOOD_RECORDS = batch.build([bytes(64_000)])
PAIR_SECONDS = 5


def flood(address):
    """Offers its part of FLOOD_FACTOR times the quota until it is terminated. A muted connection blocks it."""
    pause = len(FLOOD_RECORDS) * FLOOD_CONNECTIONS / (FLOOD_FACTOR * FLOOD_QUOTA)
    with Tenant(address, 'flood') as tenant:
        while True:
            due = time.monotonic() + pause
            tenant.send_produce('flooded', FLOOD_RECORDS, acks=0)
            time.sleep(max(0, due - time.monotonic()))


def p99_ms(address):
    """Of a tenant that produces a small record every 2 ms."""
    records = batch.build([bytes(100)])
    waits = []
    until = time.monotonic() + PAIR_SECONDS
    with Tenant(address, 'neighbour') as tenant:
        while (began := time.monotonic()) < until:
            tenant.produce('quiet', records)
            waits.append(1000 * (time.monotonic() - began))
            time.sleep(0.002)
    return sorted(waits)[len(waits) * 99 // 100]


def p99_ratio(address):
    """One quiet run and one beside the flood."""
    quiet = p99_ms(address)
    flooders = [multiprocessing.Process(target=flood, args=(address,)) for _ in range(FLOOD_CONNECTIONS)]
    for flooder in flooders:
        flooder.start()
    try:
        time.sleep(WARM_UP_SECONDS)
        flooded = p99_ms(address)
        if not all(flooder.is_alive() for flooder in flooders):
            sys.exit('a flooding connection has ended')
    finally:
        for flooder in flooders:
            flooder.terminate()
            flooder.join()
    time.sleep(WARM_UP_SECONDS)  # the node still reads what the sockets have buffered
    print(f'p99 {quiet:.2f} ms quiet, {flooded:.2f} ms beside the flood', flush=True)
    return flooded / quiet


def measure(cluster, arguments):
    for name in ('load', 'quiet', 'flooded'):
        topics.create(cluster, name)
    shares = shares_of_quotas(cluster.bootstrap, 'load', arguments.seconds)
    for case, share in shares.items():
        print(f'{case}: {100 * share:.1f} % of the quota', flush=True)
    set_quotas(cluster.bootstrap, {'client-id': 'flood'}, producer_byte_rate=FLOOD_QUOTA)
    ratio = statistics.median(p99_ratio(cluster.bootstrap) for _ in range(arguments.pairs))
    print(f'median ratio of the p99s: {ratio:.2f}')
    return all(abs(share - 1) <= 0.1 for share in shares.values()) and ratio < 2


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=float, default=30, help='for which rates are measured')
    parser.add_argument('--pairs', type=int, default=5, help='of quiet and flooded runs')
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='quotas-') as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1', '--nodes', '1',
                     '--port', str(cluster_port()), '--set', 'num.loops=2'], UP_SECONDS)
            return 0 if measure(cluster, arguments) else 1
        finally:
            cluster.dev('down')


if __name__ == '__main__':
    sys.exit(main())
