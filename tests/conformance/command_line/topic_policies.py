"""The example of a topic policy in docs/topics.md, and what it refuses."""
import contextlib
import pathlib
import re
import shlex
import subprocess

import wire
from cluster import MILLRACE, wait_until
from suite import HANG_SECONDS, ROOT, expect, expect_in

POLICY_VIOLATION = 44


def attempt(suite, line):
    return subprocess.run([MILLRACE, *shlex.split(line.replace('TAG', suite.tag)), '-b', suite.cluster.bootstrap],
                          check=False, capture_output=True, text=True, timeout=HANG_SECONDS)


def check(suite, line, refusal=''):
    done = attempt(suite, line)
    expect(f'whether {line} fails ({done.stderr})', bool(refusal), done.returncode != 0)
    expect_in(line, refusal, done.stderr)


@contextlib.contextmanager
def example_policy(suite):
    page = pathlib.Path(ROOT, 'docs/topics.md').read_text(encoding='utf-8')
    settings = ' '.join(re.findall(r'^millrace config set cluster (.*topic\.policy\..*)', page, re.MULTILINE))
    check(suite, 'topic create OldTAG -p 1 -r 2 --config retention.ms=90d')
    check(suite, f'config set cluster {settings} topic.policy.exempt.pattern=Free.*')
    try:
        yield
    finally:
        keys = ' '.join(setting.split('=')[0] for setting in shlex.split(settings))
        check(suite, f'config unset cluster {keys} topic.policy.exempt.pattern')
        check(suite, 'topic delete OldTAG --yes')


def violations_are_refused(suite):
    for step in (
            ('topic create Orders --dry-run', "'Orders' does not match topic.policy.name.pattern"),
            ('topic create a.TAG -p 101', 'allows 100 partitions, not 101'),
            ('topic create a.TAG -r 2', 'requires 3 replicas, not 2'),
            ('topic create a.TAG --config retention.ms=-1', 'retention.ms<=30d, not -1 (no limit)'),
            ('topic create a.TAG --config cleanup.policy=', 'retention.ms<=30d, not -1 (no limit)'),
            ('topic create a.TAG --config min.insync.replicas=1', 'min.insync.replicas>=2, not 1'),
            ('topic create a.TAG -p 100 --config retention.ms=30d --dry-run',),
            ('topic create Free -r 1 --dry-run',),
            ('queue create ledger.jobs.TAG -p 1',),
            ('queue delete ledger.jobs.TAG --yes', 'cannot delete the queue: topic.policy.protected.pattern'),
            ('topic create ledger.TAG -p 1 --config cleanup.policy=compact --config retention.ms=-1',),
            ('config unset topic ledger.TAG cleanup.policy', 'retention.ms<=30d'),
            ('topic grow ledger.TAG --partitions 101 --yes', 'partitions.max'),
            ('topic delete dlq.ledger.jobs.TAG --yes', 'protected.pattern'),
            ('topic delete ledger.TAG --yes', 'protected.pattern'),
            ('config set cluster topic.policy.name.pattern=(', 'not a regular expression'),
            ('config set cluster topic.policy.protected.pattern=ledger*', 'write .*'),
            ('config set cluster topic.policy.protected.pattern=a,b', 'between alternatives'),
            ('config set cluster topic.policy.configs=retention.ms<1', 'is not KEY<=VALUE'),
            ('config set cluster topic.policy.configs=retension.ms<=1', 'retention.ms'),
            ('config set cluster topic.policy.configs=durability>=fsync', 'not a number')):
        check(suite, *step)


def older_topics_may_improve(suite):
    check(suite, 'topic set OldTAG segment.ms=1d')
    check(suite, 'topic set OldTAG retention.ms=60d --yes')
    check(suite, 'topic set OldTAG retention.ms=61d', 'retention.ms<=30d')
    check(suite, 'topic grow OldTAG --partitions 2')
    with wire.Connection(suite.cluster.bootstrap.split(',')[0]) as connection:
        nodes = [node['node_id'] for node in connection.ask('Metadata', topics=[])['brokers']]
        for count, error in ((1, POLICY_VIOLATION), (2, 0)):
            response = connection.ask('AlterPartitionReassignments', 0, topics=[
                {'name': f'Old{suite.tag}', 'partitions': [{'replicas': nodes[:count]}]}])
            expect(f'a move to {count} replicas', error, response['responses'][0]['partitions'][0]['error_code'])
    wait_until("doctor's warning", HANG_SECONDS, lambda: f'Old{suite.tag}: The name' in attempt(suite, 'doctor').stdout)
