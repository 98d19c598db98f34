#!/usr/bin/env python3
"""A member of a group with kcat: see groups.py for what it prints. It commits by itself, also what is taken away.

    member_kcat.py BOOTSTRAP GROUP TOPIC range [INSTANCE]      TOPIC may be a pattern, ^...
"""
import os
import re
import sys

REBALANCED = re.compile(r'% Group \S+ rebalanced \(memberid .*\): (assigned|revoked): (.*)')
PARTITION = re.compile(r'(\S+) \[(\d+)\]')


def tell(lines):
    """What kcat says of its partitions, in the members' words; records pass."""
    for line in lines:
        found = REBALANCED.match(line)
        if found:
            names = sorted('/'.join(part) for part in PARTITION.findall(found.group(2)))
            if found.group(1) == 'revoked':
                print('L', *names, flush=True)
            print('A', *(names if found.group(1) == 'assigned' else ()), flush=True)
        elif line.startswith('R '):
            print(line, end='', flush=True)


def main(bootstrap, group, topic, assignor, instance=''):
    """This process becomes kcat, so that a signal reaches it; the other one translates."""
    out, into = os.pipe()
    if os.fork() == 0:
        os.close(into)
        with os.fdopen(out, encoding='utf-8') as lines:
            tell(lines)
        return
    os.dup2(into, 1)
    os.dup2(into, 2)
    os.close(out)
    settings = ['auto.offset.reset=earliest', 'auto.commit.interval.ms=100', 'heartbeat.interval.ms=500',
                f'session.timeout.ms={os.environ["SESSION_MS"]}', 'topic.metadata.refresh.interval.ms=1000',
                f'partition.assignment.strategy={assignor}']
    if instance:
        settings.append(f'group.instance.id={instance}')
    os.execvp('kcat', ['kcat', '-b', bootstrap, '-G', group, '-u', '-f', 'R %s\\n',
                       *(word for setting in settings for word in ('-X', setting)), topic])


if __name__ == '__main__':
    main(*sys.argv[1:])
