#!/usr/bin/env python3
"""Measures the built-in schema registry of $MILLRACE (default: build/release/bin/millrace), on one node.

    tests/bench/registry.py [--karapace COMMAND] [--baseline DIR] [--seconds 5] [--rounds 3] [PART...]

lookups   look-ups of random ids per second, by wrk (package wrk), beside a Karapace that reads the same _schemas
crowd     500 clients connect at once with HTTPS and passwords; each registers a schema and reads it, without retries
growth    the cost of a registration, and the memory of the node with its parsers, at 1,000 and 10,000 schemas
costs     the CPU time of registrations and look-ups in each format, beside the programs in --baseline
off       a node's memory with the registry off, beside the programs in --baseline

Exits with 1 if a result misses the target that is printed with it."""
import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import resource
import shlex
import statistics
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
from clients import needs
from cluster import MILLRACE, UP_SECONDS
from registry_cluster import RegistryCluster, record
from registry_karapace import karapace
from suite import BUILD, command

FEW, MANY, SAMPLE = 1000, 10000, 500  # schemas
CLIENTS, USERS = 500, 20
RANDOM_IDS = f'''local requests = {{}}
function init() for id = 1, {FEW} do requests[id] = wrk.format("GET", "/schemas/ids/" .. id) end end
function request() return requests[math.random({FEW})] end'''


def schema(number):
    return record(f'Event{number}', *(f'field_{field}?' for field in range(20)))


def register(api, numbers):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: api.register(f't{number}-value', schema(number)), numbers))


def megabytes(pids, kind='VmRSS'):
    return sum(int(re.search(kind + r':\s*(\d+)', pathlib.Path(f'/proc/{pid}/status').read_text())[1])
               for pid in pids) * 1024 / 1e6


def cpu_ms(pids):
    return sum(int(path.read_text().split()[0])
               for pid in pids for path in pathlib.Path(f'/proc/{pid}/task').glob('*/schedstat')) / 1e6


def lookup_rate(api, script, seconds):
    """Requests per second, and the share of a core that the load generator took."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    output = command([needs('wrk', 'wrk'), '-t1', '-c32', f'-d{seconds}', '--timeout=30', '-s', str(script), api.url],
                     UP_SECONDS + seconds)
    if 'Non-2xx' in output or 'Socket errors' in output:
        sys.exit(f'the load has failed: {output}')
    return (float(re.search(r'Requests/sec:\s*(\S+)', output)[1]),
            (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before) / seconds)


def lookups(arguments):
    with RegistryCluster() as cluster, contextlib.ExitStack() as stack:
        cluster.launch(1)
        apis, script = {'Millrace': cluster.client()}, cluster.local / 'ids.lua'
        script.write_text(RANDOM_IDS)
        register(cluster.client(), range(FEW))
        if arguments.karapace:
            apis['Karapace'] = stack.enter_context(karapace(shlex.split(arguments.karapace), cluster))
        rounds = [{name: lookup_rate(api, script, arguments.seconds) for name, api in apis.items()}
                  for _ in range(arguments.rounds)]
    rates = {}
    for name in apis:
        rates[name], share = statistics.median_low(each[name] for each in rounds)
        print(f'{name}: {rates[name]:,.0f} look-ups per second; wrk took {share:.0%} of a core')
    if not arguments.karapace:
        return True
    print(f'ratio {rates["Millrace"] / rates["Karapace"]:.1f} (target: at least 5)')
    return rates['Millrace'] >= 5 * rates['Karapace']


def crowd(_arguments):
    barrier = threading.Barrier(CLIENTS)

    def start(number, api):
        barrier.wait()
        try:
            response, body = api.exchange(f'POST /subjects/t{number}-value/versions', schema(number))
            return api.status(f'GET /schemas/ids/{body["id"]}') if response.status == 200 else response.status
        except OSError as error:
            return type(error).__name__

    with RegistryCluster() as cluster, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        cluster.launch(1, '--secure')
        for user in range(USERS):
            cluster.add_user(f'user{user}', 'producer topic:t*')
        cluster.restart('node', 1)  # it forgets the passwords that it has checked
        apis = [cluster.client(1, f'user{number % USERS}') for number in range(CLIENTS)]
        begin = time.monotonic()
        results = collections.Counter(pool.map(start, range(CLIENTS), apis))
        print(f'{CLIENTS} clients in {time.monotonic() - begin:.1f} s: {dict(results)} (target: only 200)')
    return results[200] == CLIENTS


def grow(cluster, first, end):
    """The median milliseconds of the last registrations, their mean CPU time, and the megabytes after them."""
    api, times = cluster.client(), []
    register(api, range(first, end - SAMPLE))
    pids = [cluster.pid(), *cluster.children()]
    before = cpu_ms(pids)
    for number in range(end - SAMPLE, end):
        begin = time.monotonic()
        api.register(f't{number}-value', schema(number))
        times.append((time.monotonic() - begin) * 1000)
    result = statistics.median(times), (cpu_ms(pids) - before) / SAMPLE, megabytes(pids)
    print(f'{end:,} schemas: a registration takes {result[0]:.2f} ms and {result[1]:.2f} ms of CPU; {result[2]:.1f} MB')
    return result


def growth(_arguments):
    with RegistryCluster() as cluster:
        cluster.launch(1)
        few, many = grow(cluster, 0, FEW), grow(cluster, FEW, MANY)
    text = sum(len(schema(number)['schema']) for number in range(FEW, MANY)) / 1e6
    wall, cpu, memory = many[0] / few[0], many[1] / few[1], (many[2] - few[2]) / text
    print(f'ratios: time {wall:.2f}, CPU {cpu:.2f} (target: at most 1.5); '
          f'memory grew by {memory:.2f} times the {text:.1f} MB of text (target: at most 3)')
    return max(wall, cpu) <= 1.5 and memory <= 3


def spellings(kind, number):
    """A schema, and a spelling of it that is not stored."""
    names = [f'field_{field}' for field in range(20)]
    if kind == 'AVRO':
        text = schema(number)['schema']
    elif kind == 'JSON':
        text = json.dumps({'title': f'Event{number}', 'properties': {name: {'type': 'string'} for name in names}})
    else:
        fields = ''.join(f'  string {name} = {tag};\n' for tag, name in enumerate(names, 2))
        text = f'syntax = "proto3";\nmessage Event{number} {{\n  map<string, int32> counts = 1;\n{fields}}}\n'
    return [{'schemaType': kind, 'schema': text + end} for end in ('', ' ')]


def costs_of(program):
    """Milliseconds of CPU for each request, of the node and its parsers."""
    spent = {}
    with RegistryCluster() as cluster:
        cluster.launch(1, program=program)
        api = cluster.client()
        api.register('first', schema(0))
        for kind, (action, path, spelling) in itertools.product(
                ('AVRO', 'PROTOBUF', 'JSON'), (('registration', '/versions', 0), ('look-up', '', 1))):
            pids = [cluster.pid(), *cluster.children()]
            before = cpu_ms(pids)
            for number in range(FEW):
                response, body = api.exchange(f'POST /subjects/{kind}{number}{path}', spellings(kind, number)[spelling])
                if response.status != 200:
                    sys.exit(f'a {action} has failed: {body}')
            spent[kind, action] = (cpu_ms(pids) - before) / FEW
    return spent


def costs(arguments):
    programs = [MILLRACE, *([os.path.abspath(f'{arguments.baseline}/millrace')] if arguments.baseline else [])]
    rounds = [[costs_of(program) for program in programs] for _ in range(arguments.rounds)]
    ratios = []
    for key in rounds[0][0]:
        ratios.append(statistics.median(each[0][key] / each[-1][key] for each in rounds))
        print(f'{" ".join(key)}: {statistics.median(each[0][key] for each in rounds):.2f} ms of CPU'
              + (f', {ratios[-1]:.2f} of the baseline (target: at most 1.1)' if arguments.baseline else ''))
    return max(ratios) <= 1.1


def idle_megabytes(program):
    with RegistryCluster() as cluster:
        cluster.up(program, '--controllers', '1', '--nodes', '1')
        cluster.run('produce', 'orders', input='one\n', program=program)
        return megabytes([cluster.pid()]), megabytes([cluster.pid()], 'RssAnon')


def off(arguments):
    sizes = []
    for program in [MILLRACE, *([os.path.abspath(f'{arguments.baseline}/millrace')] if arguments.baseline else [])]:
        resident, anonymous = statistics.median_low(idle_megabytes(program) for _ in range(arguments.rounds))
        print(f'{program}-node without a registry: {resident:.1f} MB resident, {anonymous:.1f} MB of it anonymous')
        sizes.append(resident)
    if arguments.baseline:
        print(f'difference {sizes[0] - sizes[-1]:.1f} MB (target: at most 3)')
    return sizes[0] - sizes[-1] <= 3


def main():
    parts = {part.__name__: part for part in (lookups, crowd, growth, costs, off)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--karapace', metavar='COMMAND', help='starts Karapace, such as "python -m karapace"')
    parser.add_argument('--baseline', metavar='DIR', help='the programs of an earlier release')
    parser.add_argument('--seconds', type=int, default=5, help='of each round of look-ups')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('parts', nargs='*', metavar='PART', default=list(parts))
    arguments = parser.parse_args()
    if set(arguments.parts) - set(parts):
        parser.error('the parts are ' + ', '.join(parts))
    os.makedirs(BUILD, exist_ok=True)
    missed = [name for name in arguments.parts if not parts[name](arguments)]
    return 'missed: ' + ', '.join(missed) if missed else 0


if __name__ == '__main__':
    sys.exit(main())
