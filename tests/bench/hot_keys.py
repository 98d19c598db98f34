#!/usr/bin/env python3
"""Measures how soon a node names a key with 30 % of a topic's traffic, and what the sample costs.

    tests/bench/hot_keys.py [--seconds 10] [--rates 1 30] [--codecs none lz4 gzip]

Starts two clusters of one controller and one node of $MILLRACE (default: build/release/bin/millrace), one with
hot.keys.enable=false, and gives each the same load in turn. The cost is the CPU time of the background workers, which
analyze the sample, as a part of the node's. That omits the copying on the loops; the ratio of the two nodes' CPU times
includes it, but also the noise of the machine. Exits with 1 if a key takes over 10 s or the cost is over 3 %."""
import argparse
import glob
import json
import os
import random
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
from cluster import MILLRACE, UP_SECONDS, Cluster
from ports import cluster_port
from suite import command

CHUNKS_PER_SECOND = 100
LINE_BYTES = 200
WARM_UP_SECONDS = 2


def make_chunks(megabytes):
    """One second of lines, whose values shrink to about half."""
    draw = random.Random(1)

    def line():
        key = 'the-hot-key' if draw.random() < 0.3 else f'{draw.getrandbits(44):011x}'
        return f'{key}:{draw.randbytes((LINE_BYTES - len(key)) // 2 - 1).hex()}\n'

    lines = max(1, int(megabytes * 1e6 / LINE_BYTES / CHUNKS_PER_SECOND))
    return [''.join(line() for _ in range(lines)).encode() for _ in range(CHUNKS_PER_SECOND)]


def feed(pipe, chunks, ended):
    began, sent = time.monotonic(), 0
    while not ended.wait(max(0, began + sent / CHUNKS_PER_SECOND - time.monotonic())):
        pipe.write(chunks[sent % len(chunks)])
        pipe.flush()
        sent += 1
    pipe.close()


def cpu_ns(cluster):
    """Of the node's background workers, and of all its threads."""
    members = json.loads(cluster.dev('status', '-o', 'json'))['members']
    pid = next(member['pid'] for member in members if member['role'] == 'node')
    background = total = 0
    for task in glob.glob(f'/proc/{pid}/task/*'):
        with open(task + '/schedstat', encoding='ascii') as times, open(task + '/comm', encoding='ascii') as name:
            used = int(times.read().split()[0])
            total += used
            background += used if name.read().strip() == 'background' else 0
    return background, total


def seconds_until_named(millrace, topic, began):
    while time.monotonic() - began < 30:
        rows = json.loads(command([*millrace, 'top', topic, '-o', 'json'], UP_SECONDS))['partitions']
        if rows and rows[0]['keys'] and rows[0]['keys'][0]['key'] == 'the-hot-key':
            break
        time.sleep(0.2)
    return time.monotonic() - began


def run_load(cluster, chunks, codec, seconds, sampled):
    """Returns the seconds until the key was named, and the CPU times of `cpu_ns` under load."""
    millrace, topic = [MILLRACE, '-b', cluster.bootstrap], f'load-{time.monotonic_ns()}'
    command([*millrace, 'topic', 'create', topic, '-p', '12'], UP_SECONDS)
    ended = threading.Event()
    with subprocess.Popen([*millrace, 'produce', topic, '-K', ':', '-z', codec], stdin=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as producer:
        feeder = threading.Thread(target=feed, args=(producer.stdin, chunks, ended))
        began = time.monotonic()
        feeder.start()
        try:
            named = seconds_until_named(millrace, topic, began) if sampled else 0
            time.sleep(max(0, began + WARM_UP_SECONDS - time.monotonic()))
            before = cpu_ns(cluster)
            time.sleep(seconds)
            background, total = (late - early for early, late in zip(before, cpu_ns(cluster), strict=True))
        finally:
            ended.set()
            feeder.join()
    if producer.returncode != 0:
        sys.exit('the producer has failed')
    command([*millrace, 'topic', 'delete', topic, '--yes'], UP_SECONDS)
    return named, background, total


def measure(sampling, plain, arguments):
    good = True
    for rate in arguments.rates:
        chunks = make_chunks(rate)
        for codec in arguments.codecs:
            named, background, total = run_load(sampling, chunks, codec, arguments.seconds, True)
            without = run_load(plain, chunks, codec, arguments.seconds, False)[2]
            print(f'{rate:g} MB/s, {codec}: named after {named:.1f} s; cost {100 * background / total:.2f} % of '
                  f'{total / arguments.seconds / 1e6:.0f} ms/s; CPU with/without {total / without:.3f}', flush=True)
            good = good and named <= 10 and background <= 0.03 * total
    return good


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=float, default=10, help='for which CPU time is measured')
    parser.add_argument('--rates', type=float, nargs='+', default=[1, 30], help='MB/s before compression')
    parser.add_argument('--codecs', nargs='+', default=['none', 'lz4', 'gzip'])
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='hot-keys-') as folder:
        clusters = []
        try:
            for enabled in ('true', 'false'):
                clusters.append(Cluster(directory=os.path.join(folder, enabled)))
                clusters[-1].dev('up', '--controllers', '1', '--nodes', '1', '--port', str(cluster_port()),
                                 '--set', 'hot.keys.enable=' + enabled)
            return 0 if measure(*clusters, arguments) else 1
        finally:
            for cluster in clusters:
                cluster.dev('down')


if __name__ == '__main__':
    sys.exit(main())
