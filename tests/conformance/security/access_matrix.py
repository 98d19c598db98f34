#!/usr/bin/env python3
"""Sends every case of access_cases.py in every state of rights, and reads and writes the table of outcomes.

To record access_kafka.txt again, start an empty Apache Kafka as one process with both roles, with listeners named
PLAINTEXT and CONTROLLER on 127.0.0.1 and with the settings that the first command prints:

    export PYTHONPATH=tests/conformance
    tests/conformance/security/access_matrix.py settings
    tests/conformance/security/access_matrix.py record BROKER_HOST:PORT CONTROLLER_HOST:PORT"""
import os
import sys

import wire
from access_cases import CASES
from access_world import (
    ALLOWED_STATES,
    EVERYONE,
    MISSING_ID,
    NODE_SETTINGS,
    REFUSED_STATES,
    SETTINGS,
    World,
    acls_of_states,
    literal,
)
from cluster import wait_until
from suite import Failure

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'access_kafka.txt')
HEADER = """\
# The responses of Apache Kafka 4.3.1 with StandardAuthorizer. Written by access_matrix.py, which says how.
# SERVERS API CASE VERSIONS, then for each outcome: | OUTCOME < STATES. `*` stands for the states that are not named.
# An outcome has the error codes of the response and NAME=CODES for each resource in it. /HEX: authorized operations.
# A topic that the response gives by its id alone is id:NAME.
"""
NAME_FIELDS = ('name', 'topic', 'topic_name', 'group_id', 'key', 'resource_name', 'transactional_id', 'user',
               'principal_name')
LISTED = {f'{side}-{kind}' for side in 'mx' for kind in ('topic', 'group', 'txn')}
CHANGE_SECONDS = 20  # Metadata creates topics in the background
NO_OPERATIONS = -2 ** 31
# What members of a group are assigned depends on time.
IGNORED_FIELDS = ('members', 'assignment', 'topology')


def label_of(world, case, item):
    for field in NAME_FIELDS:
        if isinstance(item.get(field), str) and item[field][:2] in ('m-', 'x-'):
            return item[field]
    for name, topic_id in (*world.ids.items(), ('m-missing', MISSING_ID)):
        if item.get('topic_id') == topic_id:
            return 'id:' + name if case.by_id else name
    return None


def is_unlisted(item):
    return any(isinstance(item.get(field), str) and item[field] not in LISTED for field in NAME_FIELDS)


def outcome_of(world, case, response):
    found = {'': (set(), set())}

    def visit(value, label):
        if isinstance(value, list):
            for item in value:
                visit(item, label)
        elif isinstance(value, dict) and not (case.listing and is_unlisted(value)):
            label = label_of(world, case, value) or label
            codes, operations = found.setdefault(label, (set(), set()))
            for field, item in value.items():
                if field.endswith('error_code'):
                    codes.update(f'configs:{code}' if 'config' in field else str(code) for code in {item} - {0})
                elif field.endswith('authorized_operations'):
                    operations.update({item} - {NO_OPERATIONS})
                elif field not in IGNORED_FIELDS:
                    visit(item, label)

    visit(response, '')
    words = [(label + '=' if label else '') + ('+'.join(sorted(codes)) or '0')
             + ''.join(f'/{bits:x}' for bits in sorted(operations))
             for label, (codes, operations) in sorted(found.items())]
    return ' '.join(words[1:] if words[0] == '0' and len(words) > 1 else words)


class Row:
    """One case in one version at one server."""

    def __init__(self, world, server, case, age, version):
        self.world, self.server, self.case, self.age, self.version = world, server, case, age, version
        self.outcomes = {}  # by state
        self.problems = []
        # Unlike the others, a session with a token may authenticate again.
        self.has_groups = bool(world.bearers) and not case.api.startswith('Sasl')

    def __str__(self):
        return f'{self.server} {self.case.api} {self.case.name} v{self.version}'

    def prepare(self):
        if self.case.before:
            self.case.before(self.world)

    def send(self, state):
        try:
            response = self.world.ask(state, self.server, self.case.api, self.version, **self.case.request(self.world))
            self.outcomes[state] = outcome_of(self.world, self.case, response)
        except wire.Closed:
            self.outcomes[state] = 'closed'
        if self.case.api.startswith('Sasl') and (state, self.server) in self.world.connections:
            self.world.connections.pop((state, self.server)).close()

    def run_refused(self):
        """Also shows that the refused requests change nothing, and that an allowed one would have been noticed."""
        count = len(self.case.needs) if len(self.case.needs) > 1 else 0
        self.prepare()
        before = self.world.state() if self.case.writes else None
        for state in REFUSED_STATES[:REFUSED_STATES.index('without-1') + count]:
            self.send(state)
        if self.has_groups:
            self.send('group-denied')
        if self.case.writes:
            after = self.world.state()
            self.problems += [f'{self}: a refused request changed the {part}: {before[part]} -> {after[part]}'
                              for part in before if before[part] != after[part]]
            self.send('exact')
            try:
                wait_until(f'{self}: a change by the allowed request', CHANGE_SECONDS,
                           lambda: self.world.state() != after)
            except Failure as failure:
                self.problems.append(str(failure))

    def run_allowed(self, states):
        for state in states:
            if state not in self.outcomes:
                self.prepare()
                self.send(state)


def rows_of(world, case):
    message = wire.MESSAGES[case.api + 'Request']
    for server, served in world.versions.items():
        if message.key in served and case.only in ('', 'node' if server == 'node' else 'controller'):
            ranges = (served[message.key], message.versions, case.versions)
            oldest, newest = max(first for first, _ in ranges), min(last for _, last in ranges)
            if oldest < newest and server != 'follower':
                yield Row(world, server, case, 'oldest', oldest)
            if oldest <= newest:
                yield Row(world, server, case, 'newest', newest)


def run_matrix(world, cases=CASES):
    """All rows, with their outcomes."""
    world.populate()
    rows = [row for case in cases for row in rows_of(world, case)]
    for needs in dict.fromkeys(case.needs for case in cases):
        alike = [row for row in rows if row.case.needs == needs]
        world.set_acls(acls_of_states(needs))
        for row in alike:
            row.run_refused()
            row.run_allowed(ALLOWED_STATES)
            row.run_allowed(['group-exact'] if row.has_groups else [])
        world.set_acls(literal('*', needs))
        for row in alike:
            row.run_allowed([EVERYONE])
    return rows


def write_table(rows):
    """Rows of a case that have the same outcomes share a line."""
    lines = {}
    for row in rows:
        states = {}
        for state, outcome in row.outcomes.items():
            states.setdefault(outcome, []).append(state)
        *named, (commonest, _) = sorted(states.items(), key=lambda item: len(item[1]))
        text = ''.join(f' | {outcome} < {" ".join(names)}' for outcome, names in named) + f' | {commonest} < *'
        lines.setdefault((row.case.api, row.case.name, text), {}).setdefault(row.server, []).append(row.age)
    with open(TABLE, 'w', encoding='utf-8') as file:
        file.write(HEADER)
        for (api, name, text), ages_by_server in lines.items():
            for ages in dict.fromkeys(map(tuple, ages_by_server.values())):
                servers = [server for server, own in ages_by_server.items() if tuple(own) == ages]
                file.write(f'{",".join(servers)} {api} {name} {",".join(ages)}{text}\n')


def read_table():
    """{(server, api, case, 'oldest' or 'newest'): {state or '*': outcome}}"""
    table = {}
    with open(TABLE, encoding='utf-8') as file:
        for line in file:
            if not line.startswith('#'):
                head, *parts = line.strip().split(' | ')
                servers, api, name, ages = head.split()
                outcomes = {state: part.split(' < ')[0] for part in parts for state in part.split(' < ')[1].split()}
                table |= {(server, api, name, age): outcomes
                          for server in servers.split(',') for age in ages.split(',')}
    return table


def main():
    if sys.argv[1:] == ['settings']:
        print(*SETTINGS, *NODE_SETTINGS, 'inter.broker.listener.name=PLAINTEXT',
              'super.users=User:super;User:member', sep='\n')
    elif len(sys.argv) == 4 and sys.argv[1] == 'record':
        rows = run_matrix(World({'node': sys.argv[2], 'controller': sys.argv[3]}),
                          [case for case in CASES if not case.unrecorded])
        write_table(rows)
        print(*(problem for row in rows for problem in row.problems),
              f'{sum(len(row.outcomes) for row in rows)} outcomes are in {TABLE}', sep='\n')
    else:
        sys.exit(__doc__)


if __name__ == '__main__':
    main()
