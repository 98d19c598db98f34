"""`millrace mirror` between small Millrace clusters. Each test has its own clusters, and all run at once."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import clients
from cluster import MILLRACE, await_equal, wait_until
from mirror_pair import AUTHORIZER
from ports import cluster_port, free_port
from suite import BUILD, HANG_SECONDS, ROOT, command, expect, expect_in

SMALL = ('--nodes', '1', '--controllers', '1', '--set', 'group.initial.rebalance.delay.ms=0',
         '--set', 'mirror.topics.interval.ms=2000', '--set', 'mirror.groups.interval.ms=1000')
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith('MILLRACE_')}
COPIED_CONFIGS = ('cleanup.policy', 'compression.type', 'delete.retention.ms', 'delivery.headers.enable',
                  'errors.deadletterqueue.group.enable', 'max.compaction.lag.ms', 'max.message.bytes',
                  'message.timestamp.after.max.ms', 'message.timestamp.before.max.ms', 'message.timestamp.type',
                  'min.cleanable.dirty.ratio', 'min.compaction.lag.ms', 'retention.bytes', 'retention.ms')


class Site:
    """A directory with a local cluster in .local, which the commands that run there find."""

    def __init__(self, stack):
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='mirror-', dir=BUILD)))
        self.port = cluster_port()
        stack.callback(self.run, 'dev down', code=None)

    def up(self, *options):
        self.run(f'dev up --port {self.port} ' + ' '.join((*SMALL, *options)))
        return self

    def run(self, line, text='', code=0):
        done = subprocess.run([os.path.abspath(MILLRACE), *line.split()], input=text, capture_output=True, text=True,
                              timeout=HANG_SECONDS, check=False, cwd=self.home, env=ENVIRONMENT)
        if code is not None:
            expect(f'exit code of {line}: {(done.stdout + done.stderr)[-1500:]}', code, done.returncode)
        return done

    def result(self, line, code=0):
        return json.loads(self.run(line + ' -o json', code=code).stdout or '{}')

    def refuses(self, line, words, code=1, text=''):
        expect_in(line, words, self.run(line, text=text, code=code).stderr)

    def gives_up(self, line, words):
        """For a command with a short timeout, which on a busy machine may already end an earlier step."""
        wait_until(f'{words!r} from {line}', HANG_SECONDS, lambda: words in self.run(line, code=1).stderr)

    def link(self, name, port, more=''):
        """Replaces the file in one step, so that no node reads half of it."""
        path = self.home / '.local' / 'links' / f'{name}.properties'
        path.with_suffix('.new').write_text(f'bootstrap.servers=127.0.0.1:{port}\n{more}', encoding='utf-8')
        path.with_suffix('.new').replace(path)

    def fill(self, topic, first, count):
        self.run(f'produce {topic} -p 0', ''.join(f'{number}\n' for number in range(first, first + count)))

    def records(self, topic):
        return self.run(f'consume {topic} -p 0 -e -f %o:%T:%s\\n').stdout.split()

    def await_copy(self, source, topic):
        await_equal(f'the copy of {topic}', source.records(topic), lambda: self.records(topic))

    def status(self, selection=''):
        return self.result(f'mirror status {selection}', code=None)

    def states(self, key='state'):
        return {topic['name']: topic[key] for topic in self.status()['topics']}

    def await_remark(self, pattern):
        wait_until(f'the remark {pattern}', HANG_SECONDS,
                   lambda: any(re.search(pattern, remark['message']) for remark in self.status().get('remarks', [])))

    def await_health(self):
        await_equal('remarks', [], lambda: [remark for remark in self.status().get('remarks', [{'severity': 'problem'}])
                                            if remark['severity'] == 'problem'])

    def replicas(self, topic):
        return [row['replicas'] for row in self.result(f'topic describe {topic}')['topics'][0]['partitions']]

    def committed(self, group):
        return [row['committed'] for row in self.result(f'group lag {group}', code=None).get('groups', [])]


def linked_pair(stack, *topics):
    source, target = Site(stack).up(), Site(stack).up()
    source.run('topic create -p 1 ' + ' '.join(topics))
    for topic in topics:
        source.fill(topic, 0, 10)
    target.link('old', source.port)
    return source, target


def the_manual_works_and_faults_are_named(stack):
    site, port = Site(stack), cluster_port()
    stack.callback(site.run, 'dev down --dir source', code=None)
    script = re.search(r'```sh\n(.*?)```', pathlib.Path(ROOT, 'docs', 'mirroring.md').read_text(encoding='utf-8'),
                       re.DOTALL)[1]
    script = script.replace('19092', str(port)).replace('dev up\n', f'dev up --port {site.port}\n')
    path = os.path.dirname(os.path.abspath(MILLRACE)) + os.pathsep + os.environ['PATH']
    output = command(['bash', '-e', '-o', 'pipefail', '-c', script], HANG_SECONDS, cwd=site.home,
                     env=dict(ENVIRONMENT, PATH=path))
    expect('the last records', ['998 999', '999 1000', '1000 1001'], output.splitlines()[-3:])

    site.run(f'topic create more -p 3 -b 127.0.0.1:{port}')
    site.run('mirror add old more')
    site.run('dev kill controller 101')
    site.run('dev kill controller 102')
    site.run('dev kill node 2')
    for line in ('pause old', 'failover old --yes', 'add old other', 'set old --rate 1MB'):
        site.gives_up(f'mirror {line} --timeout 1', 'no active controller')
    status = site.result('mirror status old more', code=1)
    expect('the lag without a leader', ('unknown', None), (status['topics'][0]['verdict'], status['topics'][0]['lag']))
    site.await_remark('no leader has reported')


def bad_input_changes_nothing(stack):
    source, target = linked_pair(stack, 'orders')
    for line in ('add a/b orders', 'add old orders --rate fast', 'add old orders --from 123', 'offsets old',
                 'add old orders --from 2999-01-01', 'set old --acls --no-acls'):
        target.run('mirror ' + line, code=2)
    for line in ('status', 'set', 'rm', 'pause', 'resume', 'promote', 'failover', 'offsets --to-source'):
        target.refuses(f'mirror {line} old', 'has no link old')
    source.run('user create shop', 'secret\n')
    target.refuses('mirror check old orders', 'shop: the source knows this user', code=0)
    target.link('typo', source.port, 'sasl.password=hidden-word\n')
    target.link('closed', free_port())
    target.link('self', target.port)
    for line in ('check {}', 'add {} orders', 'reverse {}'):
        target.refuses('mirror ' + line.format('absent'), 'absent.properties')
        target.refuses('mirror ' + line.format('typo'), 'security.protocol')
        target.refuses('mirror ' + line.format('closed'), 'connection refused')
        target.run('mirror ' + line.format('self'), code=1)
    target.refuses('mirror reverse old', 'has promoted no topic')
    dry_run = target.result('mirror add old orders --dry-run')
    expect('a dry run', False, dry_run['added'])
    expect_in('the source', 'Millrace 0.', dry_run['source_version'])
    expect('links', [], target.result('mirror ls')['links'])


def mistakes_are_named_before_the_cut_over(stack):
    source, target = linked_pair(stack, 'orders')
    source.run('consume orders --group billing -c 4')
    source.link('new', target.port)
    target.refuses('mirror check old.properties', 'without .properties')
    target.refuses('mirror add old order.*', 'not a regular expression', code=0)
    target.await_remark('no topic matches')
    target.refuses('mirror promote old', 'has no mirror')
    target.refuses('mirror check old orders --group biling', 'biling: no group matches', code=0)
    target.run('mirror add old orders')
    for pattern in ('orders', '*'):
        source.refuses(f'mirror add new {pattern}', 'do not delete it')

    expect('a group without members', False, 'has members' in target.run('mirror promote old --dry-run').stderr)
    with subprocess.Popen([os.path.abspath(MILLRACE), 'consume', 'orders', '--group', 'billing'], cwd=source.home,
                          env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as member:
        try:
            member.stdout.readline()
            notices = target.run('mirror promote old --dry-run').stderr
        finally:
            member.terminate()
    for words in ('billing: the group has members at the source', 'order.*: no topic matches'):
        expect_in('the notices', words, notices)

    target.gives_up('mirror promote old --timeout 3', 'were not promoted')
    await_equal('states', {'orders': 'copying'}, target.states)
    target.run('mirror failover old --yes')
    expect('remarks on the timeout', [], [remark for remark in target.status()['remarks']
                                          if remark['message'].startswith('orders: the promotion')])
    target.refuses('mirror add old orders', 'no longer mirrors its 1 promoted topic', code=0)
    source.fill('orders', 10, 1)
    target.await_remark('lacks')
    target.refuses('mirror rm old', 'the source has records that the promoted topic lacks')


def a_queue_follows_until_its_first_member(stack):
    source, target = linked_pair(stack, 'orders')

    def take(site, count):
        return site.run(f'consume jobs --queue -c {count}').stdout.split()

    def waiting():
        return [queue['waiting'] for queue in target.result('queue ls', code=None).get('queues', [])]

    source.run('queue create jobs -p 1 --attempts 3')
    source.fill('jobs', 0, 10)
    target.run('mirror add old jobs dlq.jobs')
    for left in (8, 6, 4):
        take(source, 2)
        await_equal('waiting records', [left], waiting)
    expect('the first record here', ['6'], take(target, 1))
    take(source, 3)
    target.await_remark('jobs: the group was used here')
    target.refuses('mirror promote old', 'nothing was promoted')
    target.run('mirror accept old queue_stale:jobs')
    target.refuses('mirror check old', 'will repeat or skip records', code=0)
    target.refuses('mirror promote old', 'will run again', code=0)
    target.refuses('queue create jobs --attempts 3 --if-not-exists', 'already exists, and keeps its settings', code=0)
    expect('the rest', ['7', '8', '9'], take(target, 3))


def a_queue_works_after_a_failover_and_back(stack):
    first, second = linked_pair(stack, 'orders')

    def configs(site):
        return {row['key']: row['value'] for row in site.result('config get group jobs')['configs']
                if row['key'] != 'errors.deadletterqueue.resolved'}

    def counts(site):
        return [(queue['waiting'], queue['dead']) for queue in site.result('queue ls', code=None).get('queues', [])]

    def fail(site, job):
        expect('the attempts', [job] * 2, site.run('consume jobs --queue --ack release -c 1').stdout.split()
               + site.run('consume jobs --queue --ack release -c 1').stdout.split())

    first.run('queue create jobs -p 1 --attempts 2 --ordered --lock 10m --backoff 1ms')
    first.fill('jobs', 0, 1)
    fail(first, '0')
    await_equal('the counts', [(0, 1)], lambda: counts(first))
    stamp = first.run('consume dlq.jobs -e -f %T').stdout
    topic_id = first.result('topic describe dlq.jobs')['topics'][0]['topic_id']
    first.run(f'config set group jobs errors.deadletterqueue.resolved={topic_id}:0:0:{stamp}')
    second.run('mirror add old jobs')
    second.await_remark('jobs/errors.deadletterqueue.topic.name: .* has no mirror')
    second.run('mirror add old dlq.jobs')
    second.await_copy(first, 'dlq.jobs')
    await_equal('the counts without the resolved letter', [(0, 0)], lambda: counts(second))
    second.await_health()
    expect('the configs', configs(first), configs(second))

    second.run('mirror failover old --yes')
    first.fill('jobs', 100, 3)  # the old position is beyond the jobs that follow
    first.run('consume jobs --queue -c 3')
    second.fill('jobs', 1, 1)
    fail(second, '1')
    await_equal('the dead letters', '0\n1\n', lambda: second.run('consume dlq.jobs -e').stdout)
    second.run('config set group jobs share.delivery.count.limit=4')
    second.run('config unset group jobs share.ordering')
    second.fill('jobs', 2, 2)
    first.link('new', second.port)
    first.refuses('mirror reverse new --yes', 'queue jobs now follows', code=0)
    first.run('mirror promote new')
    expect('the configs after the failback', configs(second), configs(first))
    await_equal('the counts after the failback', [(2, 1)], lambda: counts(first))
    expect('the unfinished jobs', '2\n3\n', first.run('consume jobs --queue -c 2').stdout)


def a_reversal_fails_if_a_worker_holds_a_queue_back(stack):
    first, second = linked_pair(stack, 'orders')
    first.run('queue create jobs -p 1')
    first.fill('jobs', 0, 2)
    first.run('consume jobs --queue -c 1')
    second.run('mirror add old jobs dlq.jobs')
    second.await_copy(first, 'jobs')
    second.run('mirror promote old')
    second.run('consume jobs --queue -c 1')
    first.link('new', second.port)
    with subprocess.Popen([os.path.abspath(MILLRACE), 'consume', 'jobs', '--queue'], cwd=first.home, env=ENVIRONMENT,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as worker:
        try:
            worker.stdout.readline()
            first.refuses('mirror reverse new --yes --timeout 10', 'millrace group delete jobs')
        finally:
            worker.terminate()
    expect('the reversed topics', True, 'jobs' in first.states())


def doctor_finds_the_settings_that_a_mirror_has_pinned(stack):
    def advice():
        return [row['advice'] for row in target.result('doctor', code=None)['findings']
                if row['check'] == 'pinned_settings']

    source, target = linked_pair(stack, 'orders')
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')
    target.run('mirror failover old --yes')
    expect('the advice', [], advice())
    # Up to 0.7.0, every mirror had these keys as its own.
    defaults = {row['key']: row['value'] for row in target.result('config get topic orders --all')['configs']}
    target.run('topic set orders --yes ' + ' '.join(f'{key}={defaults[key]}' for key in COPIED_CONFIGS))
    target.run('config set cluster log.retention.ms=30d --yes')
    wait_until('the outdated retention', HANG_SECONDS, lambda: 'retention.ms=604800000' in ''.join(advice()))
    target.run('config unset' + advice()[0].split('config unset')[1])
    await_equal('the advice', [], advice)


def a_link_leaves_local_queues_alone(stack):
    source, target = linked_pair(stack, 'orders')
    for name in ('busy', 'unused'):
        source.run(f'config set group {name} share.auto.offset.reset=earliest')
        source.run(f'consume orders --queue --group {name} -c 1')
        target.run(f'queue create {name} -p 1 --attempts 9 --ordered')
    target.fill('busy', 0, 1)
    target.run('consume busy --queue -c 1')
    before = {name: target.result(f'config get group {name}') for name in ('busy', 'unused')}
    target.refuses('mirror check old orders', 'reads topics outside the link')
    target.run('mirror add old orders')
    await_equal('the losses', {f'group_configs_lost:{name}' for name in before},
                lambda: {item['name'] for item in target.status()['links'][0]['differences']['items']
                         if item['name'].startswith('group_configs_lost')})
    for name, configs in before.items():
        expect(f'the configs of {name}', configs, target.result(f'config get group {name}'))
    target.refuses('mirror promote old', 'group_configs_lost:busy')


def a_grant_locks_no_client_out(stack):
    setting = 'allow.everyone.if.no.acl.found=true'
    source, target = Site(stack).up('--secure', '--set', setting, '--set-controller', setting), Site(stack).up()
    source.run('topic create orders -p 1')
    source.run('user create alice', 'secret\n')
    granted = source.run('mirror grant standby')
    source.run('produce orders -X sasl.username=alice -X sasl.password=secret', 'one\n')
    expect_in('the warning', 'got no ACLs', granted.stderr)
    (target.home / '.local/links/old.properties').write_text(granted.stdout)
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')

    source.run('acl add alice Alter cluster')  # without DescribeConfigs, the setting is hidden
    source.refuses('mirror grant other -X sasl.username=alice -X sasl.password=secret', 'cannot tell whether')
    expect('the refused user', False, 'other' in source.run('user ls').stdout)


def doctor_names_what_a_standby_lacks(stack):
    source, target = Site(stack).up('--secure', '--registry'), Site(stack).up()

    def gaps():
        return sorted(found['message'].split(': ')[1] for found in target.result('doctor', code=None)['findings']
                      if found['check'] == 'standby' and found['severity'] == 'warning')

    source.run('queue create jobs -p 1')
    source.run('user create alice', 'secret\n')
    source.run('quota set user:alice produce=1MB/s')
    source.run('config set cluster topic.policy.partitions.max=50')
    (target.home / '.local/links/old.properties').write_text(source.run('mirror grant standby').stdout)
    source.refuses('mirror grant standby', '--force')
    source.refuses('mirror grant client --force', 'a user of its own')
    target.run('mirror add old *')
    target.run('mirror status --wait --timeout 100')
    mended = {'alice', 'user=alice', 'topic.policy.partitions.max'}
    before = set(gaps())
    expect(f'gaps that are not among {before}', set(),
           (mended | {'schema.registry.listener', 'authorizer.class.name'}) - before)
    target.run('user create alice', 'secret\n')
    target.run('quota set user:alice produce=2MB/s')
    target.run('config set cluster topic.policy.partitions.max=50')
    await_equal('the remaining gaps', sorted(before - mended), gaps)

    source.run('acl rm standby DescribeConfigs group:* --yes')
    target.await_remark("jobs: cannot read the queue's configs")
    target.refuses('mirror promote old', 'group_configs_lost:jobs')


def life_of_a_link(stack):
    source, target = linked_pair(stack, 'orders-eu', 'orders-us', 'orders-taken', 'other')
    source.run('consume orders-eu --group billing -c 4')
    target.run('topic create orders-taken')
    check = target.result('mirror check old orders-*', code=1)
    expect('the check', {'orders-eu': False, 'orders-us': False, 'orders-taken': True},
           {topic['name']: bool(topic['refusal']) for topic in check['topics']})
    target.refuses('mirror add old orders-*', '--force')
    target.run('mirror add old orders-* --force --rate 10MB/s')
    target.refuses('mirror promote old', 'orders-taken has no mirror')
    link = target.result('mirror set old --exclude orders-taken --rate none')['links'][0]
    expect('the link', (['orders-taken'], None), (link['excluded_topics'], link['rate_bytes_per_second']))
    target.run('mirror status --wait --timeout 100')
    target.await_copy(source, 'orders-eu')
    expect_in('status', 'Mirrors       old: ', target.run('status', code=None).stdout)
    expect_in('topic describe', 'read-only mirror', target.run('topic describe orders-eu').stdout)
    expect('topic ls', ['orders-eu', 'orders-us'],
           [topic['name'] for topic in target.result('topic ls')['topics'] if 'mirror' in topic])
    target.refuses('produce orders-eu', 'mirror promote', text='x\n')
    target.refuses('topic trim orders-eu --before end --yes', 'mirror')

    target.run('mirror pause old *-eu')
    target.refuses('mirror promote old', 'paused')
    expect('states', {'orders-eu': 'paused', 'orders-us': 'copying'}, target.states())
    target.run('mirror resume old')
    await_equal('the copied offset', [4], lambda: target.committed('billing'))
    expect('the group goes on', '4\n5\n', target.run('consume orders-eu --group billing -c 2').stdout)
    target.refuses('mirror offsets old --to-source', '--yes')
    target.run('mirror offsets old billing --to-source --yes')
    expect('the offset at the source', [6], source.committed('billing'))

    target.refuses('topic delete orders-us --yes', 'is a mirror', code=0)
    target.refuses('mirror rm old --yes', 'orders-eu')
    target.refuses('mirror promote old', 'topic_left_behind:orders-us')
    target.run('mirror set old --exclude orders-u*')
    source.fill('orders-eu', 10, 5)
    expect('the promotion', ['promoted'], [topic['state'] for topic in target.result('mirror promote old')['topics']])
    expect('all records', source.records('orders-eu'), target.records('orders-eu'))
    target.fill('orders-eu', 100, 1)
    source.fill('orders-eu', 200, 2)
    target.await_remark(r'orders-eu-0 \(2 from offset 15\)')
    expect('own records', 15, target.result('mirror status', code=1)['topics'][0]['partitions'][0]['own_offset'])
    target.run('mirror rm old --yes')
    expect('links', [], target.result('mirror ls')['links'])


def differences_fail_until_they_are_accepted(stack):
    source, target = linked_pair(stack, 'orders', 'bills')
    bills, stranded = 'topic_left_behind:bills', 'stranded:orders-0'

    def listed(result=None):
        return {item['name']: item['accepted']
                for item in (result or target.status()['links'][0])['differences']['items']}

    target.run('mirror add old *')
    for site in (source, target):
        site.run('topic delete bills --yes')
    source.run('topic create bills -p 1')
    await_equal('the status', {bills: False}, listed)
    for line, code in (('check old', 1), ('promote old', 1), ('failover old --dry-run', 0)):
        expect(line, {bills: False}, listed(target.result('mirror ' + line, code=code)))
    target.run('mirror promote old orders --dry-run')
    target.refuses(f'mirror accept old {bills} stranded:*', 'nothing was accepted')
    target.run(f'mirror accept old {bills}')
    expect('the accepted loss', {bills: True}, listed(target.result('mirror check old')))
    source.fill('bills', 0, 1)
    target.refuses('mirror promote old', bills)
    target.run(f'mirror accept old {bills}')

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        promotion = pool.submit(target.result, 'mirror promote old', code=1)
        await_equal('states', {'orders': 'promoting'}, target.states)
        source.fill('bills', 1, 1)
        expect('a loss during the promotion', {bills: False}, listed(promotion.result()))
    source.fill('orders', 10, 2)
    source.run('topic grow orders --partitions 2')
    expected = {bills: False, stranded: False, 'partitions_left_behind:orders': False}
    await_equal('what is left at the source', expected, listed)
    logs = target.home / '.local' / 'data' / 'controller-101'
    wait_until('the stored end', HANG_SECONDS,
               lambda: any(b'stranded.end' in path.read_bytes() for path in logs.rglob('*.log')))
    source.run('dev down')
    target.await_remark('cannot read the source')
    expect('without the source', expected, listed())
    target.run('dev restart node 1')
    expect_in('after a restart', stranded, target.run('mirror status', code=1).stdout)
    target.run(f'mirror accept old {stranded}')
    expect('the comparison', 'unknown', target.result('mirror status')['links'][0]['differences']['state'])


def own_records_are_known_after_the_copied_ones_are_deleted(stack):
    source, target = linked_pair(stack, 'orders', 'events')
    target.run('mirror add old orders events')
    target.await_copy(source, 'events')
    target.run('mirror promote old orders')
    target.run('mirror failover old --yes')
    stored = target.home / '.local' / 'data' / 'controller-101'
    await_equal('stored offsets', 2,
                lambda: sum(path.read_bytes().count(b'own.offset') for path in stored.rglob('*.log')))
    for topic in ('orders', 'events'):
        target.fill(topic, 100, 5)
        target.run(f'topic trim {topic} --before end --yes')
        source.fill(topic, 200, 1)
        target.await_remark(rf'{topic}-0 \(1 from offset 10\)')
    source.link('new', target.port)
    expect('discarded', 2, source.result('mirror reverse new --yes')['discarded_records'])
    for topic in ('orders', 'events'):
        target.fill(topic, 300, 1)
        source.await_copy(target, topic)


def a_promotion_that_times_out_changes_nothing(stack):
    source, target = linked_pair(stack, 'orders')
    source.run('topic create aged -p 1 -c retention.ms=-1')
    source.run('produce aged -J', '{"value": "old", "timestamp": "2020-01-01T00:00Z"}\n')
    source.fill('aged', 1, 1)
    target.run('mirror add old aged orders --from 1d')
    await_equal('the recent record', source.records('aged')[1:], lambda: target.records('aged'))
    target.gives_up('mirror promote old --timeout 3', 'were not promoted')  # shorter than the five quiet seconds
    await_equal('states', {'aged': 'copying', 'orders': 'copying'}, target.states)
    link = target.result('mirror rm old aged')['links'][0]
    expect('the link', (['orders'], False), (link['topics'], link['sealed']))


def what_from_leaves_out_is_never_lost_in_silence(stack):
    source, target = linked_pair(stack, 'orders')
    source.run('topic create aged -p 1 -c retention.ms=-1')
    source.run('produce aged -J', '{"value": "old", "timestamp": "2020-01-01T00:00Z"}\n' * 5)
    source.fill('aged', 5, 3)
    source.run('consume aged --group billing -c 2')
    source.run('topic create keyed -p 1 -c cleanup.policy=compact')
    target.refuses('mirror add old aged keyed --from 1d', 'keyed: it is compacted')
    target.run('mirror add old aged --from 1d')
    target.await_remark('will skip them here')
    target.run('mirror promote old')
    expect('the offset of a late group', [5], target.committed('billing'))
    source.link('new', target.port)
    left_out = source.records('aged')[:5]
    expect('discarded', 0, source.result('mirror reverse new')['discarded_records'])
    target.fill('aged', 8, 1)
    await_equal('the records', left_out + target.records('aged'), lambda: source.records('aged'))


def offsets_in_an_open_transaction_hold_back_only_the_promotion(stack):
    source, target = linked_pair(stack, 'orders')
    source.run('consume orders --group billing -c 4')
    address = {'bootstrap.servers': f'127.0.0.1:{source.port}'}
    program = f'''
import os
from confluent_kafka import Consumer, Producer, TopicPartition
consumer = Consumer({address | {'group.id': 'billing'}})
producer = Producer({address | {'transactional.id': 'billing', 'transaction.timeout.ms': 600000}})
producer.init_transactions()
producer.begin_transaction()
producer.send_offsets_to_transaction([TopicPartition('orders', 0, 7)], consumer.consumer_group_metadata())
'''
    command([clients.venv_python(), '-c', program + 'os._exit(0)'], HANG_SECONDS)
    target.run('mirror add old orders')
    await_equal('the committed offset', [4], lambda: target.committed('billing'))
    target.gives_up('mirror promote old --timeout 9', 'UNSTABLE_OFFSET_COMMIT')
    command([clients.venv_python(), '-c', program + 'producer.commit_transaction()'], HANG_SECONDS)
    target.run('mirror promote old')
    expect("the transaction's offset", [7], target.committed('billing'))


def a_chain_fails_over_and_returns(stack):
    first, second = linked_pair(stack, 'orders')
    third = Site(stack).up()
    third.link('middle', second.port)
    second.run('mirror add old orders')
    third.run('mirror add middle orders')
    third.await_copy(first, 'orders')
    second.run('mirror pause old')
    second.run('dev restart node 1')  # no fetch is in flight any more
    first.fill('orders', 10, 3)
    first.run('dev down')
    second.refuses('mirror failover old', '--yes')
    expect('a dry run', False, second.result('mirror failover old --dry-run')['failed_over'])
    second.refuses('mirror failover old --yes', 'missing', code=0)
    second.fill('orders', 100, 5)
    third.await_copy(second, 'orders')

    first.run('dev up')
    first.link('standby', second.port)
    first.refuses('mirror reverse standby', 'log export')
    expect('discarded', 3, first.result('mirror reverse standby --yes')['discarded_records'])
    first.await_copy(second, 'orders')
    first.refuses('mirror reverse standby', '0 topics reversed', code=0)
    first.run('mirror add standby *')
    first.run('mirror promote standby')
    first.fill('orders', 200, 1)
    expect('discarded after a promotion', 0, second.result('mirror reverse old')['discarded_records'])
    second.await_copy(first, 'orders')
    third.await_copy(first, 'orders')


def an_absent_replica_brings_back_no_discarded_records(stack):
    first, second = Site(stack).up('--nodes', '3'), Site(stack).up()

    def in_sync():
        return len(first.result('topic describe orders')['topics'][0]['partitions'][0]['isr'])

    first.run('topic create orders -p 1 -r 3')
    first.fill('orders', 0, 10)
    second.link('old', first.port)
    second.run('mirror add old orders')
    second.await_copy(first, 'orders')
    second.run('mirror failover old --yes')
    first.fill('orders', 10, 3)
    first.run('dev down')
    first.run('dev up')
    await_equal('the ISR after the outage', 3, in_sync)
    first.run('dev kill node 3')
    await_equal('the ISR without the node', 2, in_sync)
    first.link('back', second.port)
    expect('discarded', 3, first.result('mirror reverse back --yes')['discarded_records'])
    first.run('mirror promote back')
    first.run('dev restart node 3')
    await_equal('the ISR with the node', 3, in_sync)
    first.fill('orders', 100, 1)  # committed only when the logs agree
    expect('the records', second.records('orders'), first.records('orders')[:-1])


def a_stopped_partition_says_what_to_do(stack):
    source, target = linked_pair(stack, 'orders')
    stranger = Site(stack).up()
    stranger.run('topic create orders -p 1')
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')
    target.link('old', stranger.port)
    await_equal('verdicts', {'orders': 'stopped'}, lambda: target.states('verdict'))
    target.link('old', source.port)
    target.refuses('mirror check old', '1 stopped mirror', code=0)
    for line in ('mirror status', 'doctor'):
        expect_in(line, 'mirror resume', target.run(line, code=1).stdout)
    target.refuses('mirror promote old', 'stopped')
    source.fill('orders', 10, 1)
    await_equal('the copy', source.records('orders'),
                lambda: target.run('mirror resume old', code=None) and target.records('orders'))


def a_failover_takes_the_mirrors_of_deleted_topics_too(stack):
    """A promotion skips them."""
    source, target = linked_pair(stack, 'orders', 'retired', 'bills', 'gone')
    target.link('drill', source.port)
    target.run('mirror add old orders retired')
    target.run('mirror add drill bills gone')
    for topic in ('orders', 'retired', 'bills', 'gone'):
        target.await_copy(source, topic)
    source.run('topic delete retired gone --yes')
    await_equal('verdicts', {'orders': 'caught_up', 'retired': 'deleted', 'bills': 'caught_up', 'gone': 'deleted'},
                lambda: target.states('verdict'))
    target.refuses('mirror promote drill --yes', 'the source has deleted 1 topic', code=0)
    source.run('dev down')
    target.run('mirror pause old')
    expect('the resumed mirrors', ['orders', 'copying', '0', 'retired', 'deleted', '0'],
           target.run('mirror resume old').stdout.split()[3:])
    target.refuses('mirror failover old --yes', 'the source no longer has 1 of these topics', code=0)
    expect('states', {'orders': 'promoted', 'retired': 'promoted', 'bills': 'promoted', 'gone': 'copying'},
           target.states())


def a_source_that_returns_empty_stops_its_mirrors(stack):
    """It keeps its cluster id. After the failover it is filled again, and becomes the source once more."""
    source, target = linked_pair(stack, 'orders')
    target.run('mirror add old *')
    target.await_copy(source, 'orders')
    source.run('dev down')
    for server in (source.home / '.local' / 'data').iterdir():
        shutil.rmtree(server)
    source.run('dev up')
    source.run('topic create heartbeats')
    await_equal('verdicts', {'orders': 'stopped'}, lambda: target.states('verdict'))
    target.await_remark('was formed again with the same cluster id')
    expect_in('the status', 'the source has lost its data', target.run('status', code=1).stdout)
    target.run('mirror failover old --yes')
    target.fill('orders', 10, 5)
    expect('the records', 15, len(target.records('orders')))

    source.link('standby', target.port)
    source.run('mirror add standby orders')
    source.await_copy(target, 'orders')
    source.run('mirror promote standby --yes')
    target.run('mirror reverse old --yes')
    source.fill('orders', 15, 5)
    target.await_copy(source, 'orders')


def a_changed_password_and_a_lost_source(stack):
    source, target = Site(stack).up('--secure'), Site(stack).up()

    def use_password(password):
        target.link('old', source.port,
                    f'security.protocol=SASL_SSL\nssl.ca.location={source.home}/.local/tls/authority.pem\n'
                    f'sasl.mechanism=SCRAM-SHA-512\nsasl.username=mirror\nsasl.password={password}\n')

    source.run('topic create orders -p 1')
    source.fill('orders', 0, 10)
    source.run('user create mirror', 'first-secret\n')
    source.run('acl add mirror Read,DescribeConfigs topic:orders')
    source.run('acl add mirror Describe group:*')
    source.refuses('mirror ls -X sasl.username=mirror -X sasl.password=first-secret', 'Describe')
    use_password('first-secret')
    wait_until('the rights', HANG_SECONDS, lambda: target.result('mirror check old orders', code=None).get('ready'))
    target.refuses('mirror add old orders --acls', 'Describe')
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')
    for words in ('neither mirrored nor compared', 'no group has offsets'):
        target.refuses('mirror promote old --dry-run', words, code=0)
    source.run('topic create private -p 1')
    source.run('acl add mirror Describe,DescribeConfigs topic:private')
    await_equal('topics that cannot be read', ['private'], lambda: re.findall(
        r'(\w+): its records cannot be read', target.run('mirror check old *', code=None).stderr))

    source.run('user create mirror', 'second-secret\n')
    source.run('dev kill node 1')
    await_equal('verdicts', {'orders': 'stalled'}, lambda: target.states('verdict'))
    target.gives_up('mirror promote old --timeout 1', 'mirror failover old')
    expect('notices', True, 'mirror_problem' in [problem['name'] for problem in target.result('status')['problems']])
    source.run('dev restart node 1')
    target.await_remark('password|authenticat')
    shown = target.run('mirror status', code=1).stdout + target.run('mirror check old', code=1).stderr
    expect(f'a secret or an address in {shown}', None, re.search(f'-secret|{source.port}', shown))
    use_password('second-secret')
    source.fill('orders', 10, 1)
    target.await_copy(source, 'orders')
    target.await_health()

    source.run('consume orders --group hidden -c 1')
    await_equal('the copied offset', [1], lambda: target.committed('hidden'))
    source.run('acl rm mirror Describe group:* --yes')
    target.await_remark('hidden: .*Describe it there')
    target.run('mirror failover old --yes')
    source.run('acl rm mirror Read,DescribeConfigs topic:orders --yes')
    wait_until('the notice', HANG_SECONDS,
               lambda: 'orders: the source no longer shows' in target.run('mirror check old', code=None).stderr)


def mirrors_move_while_they_copy_and_are_promoted(stack):
    source, target = Site(stack).up(), Site(stack).up('--nodes', '3', '--set', 'default.replication.factor=2',
                                                      '--set', 'offsets.topic.replication.factor=2')
    settings, spare = target.home / '.local' / 'node-1.properties', target.home / '.local' / 'data' / 'spare'
    text = settings.read_text(encoding='utf-8')
    first = re.search(r'^log\.dirs=(.*)', text, re.MULTILINE)[1]
    settings.write_text(text.replace(f'log.dirs={first}', f'log.dirs={first},{spare}'), encoding='utf-8')
    target.run('dev restart node 1')

    def move(replicas, directory='any'):
        directories = [str(directory) if node == 1 else 'any' for node in replicas]
        plan = {'topic': 'orders', 'partition': 0, 'replicas': replicas, 'log_dirs': directories}
        target.run('move apply -', json.dumps({'version': 1, 'partitions': [plan]}))

    def await_move(replicas, directory):
        await_equal('replicas', replicas, lambda: target.replicas('orders')[0])
        await_equal('directories', [pathlib.Path(directory)],
                    lambda: [path for path in (pathlib.Path(first), spare) if (path / 'orders-0').exists()])

    source.run('topic create orders -p 1')
    source.fill('orders', 0, 1000)
    source.run('consume orders --group billing -c 4')
    target.link('old', source.port)
    target.run('mirror add old orders')
    for replicas, directory in (([1], first), ([1], spare), ([2, 1], first)):
        move(replicas, directory)
        source.fill('orders', 0, 1000)
        await_move(replicas, directory)
    target.run('node drain 2')
    source.fill('orders', 0, 1000)
    target.await_copy(source, 'orders')
    target.run('node undrain 2')

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        promotion = pool.submit(target.run, 'mirror promote old')
        wait_until('the promotion', HANG_SECONDS, lambda: promotion.done() or target.states() != {'orders': 'copying'})
        move([2])
        await_equal('replicas', [2], lambda: target.replicas('orders')[0])
        move([1, 3], spare)
        promotion.result()
    await_move([1, 3], spare)
    target.await_copy(source, 'orders')
    expect('the copied offset', [4], target.committed('billing'))
    target.fill('orders', 0, 1)
    source.fill('orders', 0, 1)
    target.await_remark(r'orders-0 \(1 from offset 5000\)')


def a_damaged_copy_is_not_promoted(stack):
    source, target = linked_pair(stack, 'orders')
    source.run('produce orders', 'intact\n')
    source.fill('orders', 11, 10)
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')
    target.run('dev down')
    segment = next(target.home.glob('.local/data/**/orders-0/*.log'))
    segment.write_bytes(segment.read_bytes().replace(b'intact', b'broken'))
    target.run('dev up')
    target.run('log scrub')
    target.await_remark('mirrored records are damaged')
    target.gives_up('mirror promote old --timeout 8', 'mirrored records are damaged')
    target.run('topic delete orders --yes')
    target.run('mirror add old orders')
    target.await_copy(source, 'orders')


def guarded_site(stack):
    site = Site(stack)
    return site.up(*(f'--{option}={setting}' for option in ('set', 'set-controller') for setting in AUTHORIZER),
                   f'--set-controller=audit.log.file={site.home}/audit')


def deletions_follow_and_rights_stay_with_the_link(stack):
    source, target = guarded_site(stack), guarded_site(stack)
    for site, topic, group in ((source, 'web-clicks', 'replayed'), (source, 'typo', 'kept'),
                               (target, 'web-logins', 'security')):
        site.run(f'topic create {topic} -p 1')
        site.fill(topic, 0, 10)
        site.run(f'consume {topic} --group {group} -c 4')
    source.run('acl add guest Read topic:web-* group:*')
    source.run('acl add leaver Read topic:web-clicks')
    target.link('old', source.port)
    notices = target.run('mirror add old * --acls').stderr
    for name in ('web-logins', 'security'):
        expect_in('the notices', f'would also cover {name}', notices)
    wait_until('the confined ACL', HANG_SECONDS, lambda: 'replayed' in target.run('acl ls').stdout)
    for resource, denied in (('topic:web-clicks', False), ('topic:web-logins', True), ('group:security', True)):
        expect(resource, denied, 'Denied' in target.run(f'acl test guest Read {resource}', code=None).stdout)
    record = json.loads(wait_until('the audit record', HANG_SECONDS, lambda: re.search(
        '.*User:leaver.*\n', (target.home / 'audit').read_text(encoding='utf-8')))[0])
    expect('its sender', ('User:ANONYMOUS', 'mirror-old'), (record['principal'], record['client_id']))

    source.run('consume web-clicks --group retired -c 4')
    await_equal('the copied offsets', [4, 4], lambda: target.committed('kept retired'))
    source.run('topic delete typo --yes')
    source.run('acl rm guest Read topic:web-* group:* --yes')
    source.run('acl rm leaver Read topic:web-clicks --yes')
    source.run('group delete replayed retired --yes')
    target.run('mirror promote old web-clicks')
    expect('rights', [], re.findall('guest|leaver', target.run('acl ls').stdout))
    for group in ('replayed', 'retired'):
        expect('a deleted group', '0\n', target.run(f'consume web-clicks --group {group} -c 1').stdout)
    expect('the group of the deleted topic', [4], target.committed('kept'))


def a_reversal_brings_back_no_right_or_group_in_silence(stack):
    first, second = guarded_site(stack), guarded_site(stack)
    first.run('topic create orders -p 1')
    first.fill('orders', 0, 10)
    first.run('acl add leaver Read topic:orders group:reports')
    second.link('old', first.port)
    first.link('back', second.port)
    second.run('mirror add old orders --acls')
    second.await_copy(first, 'orders')
    second.run('mirror failover old --yes')
    second.run('acl rm leaver Read topic:orders group:reports --yes')
    first.fill('orders', 10, 5)
    first.run('consume orders --group late -c 12')
    first.run('mirror reverse back --yes')
    first.run('mirror set back --acls')
    await_equal('the grant on the topic', False, lambda: 'orders' in first.run('acl ls').stdout)
    await_equal('the offset at the cut', [10], lambda: first.committed('late'))
    refusal = first.run('mirror check back', code=1)
    for words in ('User:leaver/Allow/Read/Group/reports', 'offsets on orders that the source lacks'):
        expect_in('the differences', words, refusal.stdout + refusal.stderr)
    first.run('acl rm leaver Read group:reports --yes')
    first.run('group delete late --yes')
    first.run('mirror promote back')

    first.run('acl add joiner Read topic:orders')
    second.run('mirror reverse old --yes')
    wait_until('an ACL from a link that was sealed', HANG_SECONDS, lambda: 'joiner' in second.run('acl ls').stdout)

    second.run('acl add outdated Read topic:orders')
    second.run('topic delete orders --yes')
    second.refuses('mirror add old orders --acls', 'acl_only_here:User:outdated/Allow/Read/Topic/orders', code=0)


def a_former_source_keeps_what_was_never_copied(stack):
    first, second = guarded_site(stack), guarded_site(stack)
    first.run('topic create orders bills -p 1')
    first.run('acl add resident Read topic:orders')
    second.link('old', first.port)
    first.link('back', second.port)
    second.run('mirror add old orders bills')
    for topic in ('orders', 'bills'):
        first.fill(topic, 0, 10)
        second.await_copy(first, topic)
    second.run('consume orders --group both -c 1')
    first.run('consume bills --group both -c 1')
    second.run('mirror rm old bills')
    expect_in('a mirror without a pattern', 'group_not_copied:both', str(second.result('mirror check old', code=1)))
    second.run('mirror accept old group_not_copied:both')
    second.run('mirror promote old bills')  # although an ACL of the other topic is missing

    second.run('mirror failover old --yes')
    first.run('mirror reverse back orders --yes')
    first.run('mirror set back --acls')
    first.await_remark('resident.*delete it here too')

    # A restore raises the epochs as a reversal does.
    first.fill('bills', 10, 3)
    second.fill('orders', 10, 3)
    first.await_copy(second, 'orders')
    first.run('dev down')
    command([MILLRACE + '-controller', '--config', str(first.home / '.local' / 'controller-101.properties'),
             '--recover', '--yes'], HANG_SECONDS)
    first.run('dev up')
    await_equal('the losses', ['stranded:bills-0'], lambda: [
        item['name'] for item in second.result('mirror check old', code=None).get('differences', {}).get('items', [])])


def forgotten_acls_and_late_records_are_named(stack):
    source, target = guarded_site(stack), guarded_site(stack)
    source.run('topic create orders other -p 1')
    source.run('acl add clerk Read topic:orders topic:other')
    for topic in ('orders', 'other'):
        source.fill(topic, 0, 1)
        source.run(f'consume {topic} --group clerks -c 1')
    target.link('old', source.port)
    target.run('mirror add old orders')
    target.await_remark('mirrors no ACLs')
    target.refuses('mirror promote old', 'acl_missing:User:clerk/Allow/Read/Topic/orders')
    target.run('mirror set old --acls')
    wait_until('the copied ACL', HANG_SECONDS, lambda: 'clerk' in target.run('acl ls').stdout)
    target.run('mirror set old --no-acls')
    source.run('acl add * Write topic:orders --deny')
    target.refuses('mirror promote old', 'clerks: the group also reads other', code=0)
    target.refuses('mirror set old --acls', 'acl export', code=0)
    source.fill('orders', 1, 3)
    target.refuses('mirror promote old', 'stranded:orders-0')
    target.run('mirror accept old stranded:*')
    source.run('consume orders --group latecomers -c 1')
    target.refuses('mirror check old', 'latecomers: only the source has', code=0)
    source.fill('orders', 4, 2)
    target.refuses('mirror rm old', 'orders-0 (2 from offset 4, after 3 accepted)')


def a_standby_is_no_loss_of_the_former_link(stack):
    first, second = linked_pair(stack, 'orders')
    first.link('back', second.port)
    second.run('mirror add old *')
    second.await_copy(first, 'orders')
    node = int((first.home / '.local' / 'node-1.pid').read_text(encoding='utf-8').split()[0])
    os.kill(node, signal.SIGSTOP)
    try:
        second.run('mirror set old --rate 1MB')  # outdates the comparison
        second.run('mirror status --wait --timeout 1', code=1)
    finally:
        os.kill(node, signal.SIGCONT)
    second.run('mirror failover old --yes')
    second.run('topic create later -p 1')
    first.run('mirror reverse back orders --yes')
    first.await_remark('later has no mirror')
    for line in ('check', 'promote'):
        first.refuses(f'mirror {line} back', 'topic_left_behind:later')
    first.run('mirror add back *')
    second.run('mirror check old')
    first.run('mirror failover back later --yes')
    second.await_remark('later has no mirror')
    first.run('topic delete later --yes')
    second.run(f'mirror status --wait --timeout {HANG_SECONDS}')


def replicas_defaults_and_tiers_are_kept_or_named(stack):
    source = Site(stack).up('--nodes 2 --tiered --set log.retention.hours=720 --set remote.local.keep.ms=0',
                            '--set remote.upload.interval.ms=200 --set log.retention.check.interval.ms=200')
    small, large = Site(stack).up(), Site(stack).up('--nodes 2 --tiered --set default.replication.factor=1',
                                                   '--set-controller default.replication.factor=1')
    source.run('topic create history -p 1 --replicas 2 --config min.insync.replicas=2 --config segment.bytes=1048576 '
               '--config remote.storage.enable=true --config local.retention.bytes=1048576')
    source.run('produce history', ('x' * 9999 + '\n') * 600)

    def check(site, options='', code=1):
        site.link('old', source.port)
        result = site.result('mirror check old history ' + options, code)
        return result, [result['topics'][0][key] for key in ('replicas', 'min_insync_replicas', 'tiered')]

    wait_until('records that are only in the store', HANG_SECONDS, lambda: check(large)[0]['bytes_needed'] < 7e6)
    expect('on one node', [1, 1, False], check(small)[1])
    small.refuses('mirror check old', 'config set cluster log.retention.ms=2592000000')
    small.run('config set cluster log.retention.ms=-1')
    small.refuses('mirror check old', 'other topics here at risk')
    small.run('config set cluster log.retention.ms=2592000000 --yes')
    small.refuses('mirror check old', 'factor is 2 at the source and 1 here')
    small.refuses('mirror add old history --replicas 2', 'nodes that take replicas is 1')
    small.run('mirror add old history --replicas 0', code=2)
    # The source is asked twice, and may delete a further segment in between.
    await_equal('MB that are needed', 6, lambda: round(check(small, '--replicas 1', 0)[0]['bytes_needed'] / 1e6))
    source.run('topic set history local.retention.ms=1')
    await_equal('bytes on the disks', 0, lambda: check(large)[0]['bytes_needed'])
    expect('MB in the store', 6, round(check(small)[0]['topics'][0]['bytes'] / 1e6))
    expect('on two nodes', [2, 2, True], check(large)[1])
    large.run('mirror add old history')
    large.await_copy(source, 'history')
    expect('replicas', 2, len(large.replicas('history')[0]))
    configs = {row['key']: row['value'] for row in large.result('config get topic history')['configs']}
    expect('settings', ['2', 'true', '1048576'],
           [configs.get(key) for key in ('min.insync.replicas', 'remote.storage.enable', 'local.retention.bytes')])
    source.run('topic create scratch -p 1 --replicas 2')
    large.run('mirror add old scratch --replicas 1')
    expect('chosen replicas', 1, len(large.replicas('scratch')[0]))
    expect('the choice', None, large.result('mirror set old --replicas source')['links'][0]['replicas'])


def a_link_has_the_rights_of_its_owner(stack):
    source, target = Site(stack).up(), Site(stack).up('--secure')
    as_owner = ' -X sasl.username=mover -X sasl.password=a-secret'
    source.run('topic create orders -p 1')
    source.fill('orders', 0, 10)
    source.run('consume orders --group billing -c 4')
    target.link('old', source.port)
    target.run('user create mover', 'a-secret\n')
    target.run('acl add mover Alter cluster')
    target.gives_up('mirror check old orders' + as_owner, 'User:mover needs Create and Write')
    target.gives_up('mirror add old orders --force --timeout 2' + as_owner, 'keeps trying')
    for need, grant in (('needs Create', 'Create topic:orders'), ('may not write', 'Write topic:orders'),
                        ('needs Read on this topic', 'Read topic:orders'),
                        ('needs Read on this group', 'Read group:billing')):
        target.await_remark(need)
        expect('offsets without the rights', [], target.committed('billing'))
        target.run('acl add mover ' + grant)
    await_equal('the copied offset', [4], lambda: target.committed('billing'))

    source.run('topic grow orders --partitions 2')
    source.run('config set topic orders retention.ms=123456789 --yes')
    for operation in ('Alter', 'AlterConfigs'):
        target.await_remark(f'needs {operation} on')
        target.run(f'acl add mover {operation} topic:orders')
    await_equal('partitions', 2, lambda: len(target.replicas('orders')))
    wait_until('the setting', HANG_SECONDS, lambda: '123456789' in target.run('config get topic orders').stdout)

    target.run('acl add mover Write topic:orders --deny')
    target.await_remark('may not write')
    source.fill('orders', 10, 1)
    target.gives_up('mirror promote old --timeout 2', 'were not promoted')
    expect('records without the right', 10, len(target.records('orders')))
    target.run('mirror set old --rate none')  # the administrator owns the link now
    target.await_copy(source, 'orders')


def a_reversal_brings_the_new_topics(stack):
    first, second = linked_pair(stack, 'shop-orders')
    first.link('back', second.port)
    second.run('mirror add old shop-* --exclude shop-tmp --acls')
    second.await_copy(first, 'shop-orders')
    second.run('mirror failover old --yes')
    second.run('topic create shop-new shop-tmp shop-both unrelated -p 1')
    second.fill('shop-new', 0, 3)
    first.run('topic create shop-both -p 1')
    first.refuses('mirror reverse back --dry-run', 'new topics that match shop-* except shop-tmp', code=0)
    expect('links after a dry run', [], first.result('mirror ls')['links'])
    partial = first.result('mirror reverse back --yes', code=1)
    expect('with a name that is taken', (True, False), (partial['reversed'], partial['added']))
    first.run('topic delete shop-both --yes')
    first.run('mirror reverse back')
    expect('mirrors', ['shop-both', 'shop-new', 'shop-orders'], list(first.states()))
    expect('the ACLs', True, first.result('mirror ls')['links'][0]['acls'])
    first.await_copy(second, 'shop-new')
    first.run('mirror add back shop-* --exclude shop-tmp --acls')  # as earlier runbooks do

    first.run('mirror failover back --yes')
    first.run('topic create shop-later -p 1')
    second.run('mirror reverse old --yes')
    expect('mirrors of the standby', ['shop-both', 'shop-later', 'shop-new', 'shop-orders'], list(second.states()))


def foreign_schema_ids_are_refused_and_reported(stack):
    def register(site, subject, name):
        schema = {'type': 'record', 'name': name, 'fields': [{'name': 'number', 'type': 'long'}]}
        (site.home / 'schema.avsc').write_text(json.dumps(schema), encoding='utf-8')
        site.run(f'schema add {subject} schema.avsc')

    def losses(result):
        return [item['name'] for item in result['differences']['items'] if item['name'].startswith('schemas_')]

    source, target = Site(stack).up('--registry'), Site(stack).up('--registry')
    source.run('topic create equal orders events plain later -p 1')
    for subject, name in (('equal-value', 'Same'), ('orders-value', 'Order'), ('Event', 'Event'), ('later-key', 'Key')):
        register(source, subject, name)
    source.run('produce events', '\0\0\0\0\3\2')  # has the id of the subject Event
    source.fill('plain', 0, 10)
    target.link('old', source.port)
    expect('losses without schemas here', [], losses(target.result('mirror check old orders', code=None)))
    for name in ('Same', 'Payment', 'Refund'):
        register(target, f'{name}-value', name)

    expect('losses', ['schemas_differ:events', 'schemas_differ:orders'],
           losses(target.result('mirror check old * --exclude _schemas', code=1)))
    target.refuses('mirror add old orders', 'schema id 2 is Order at the source, but Payment here')
    expect('links', [], target.result('mirror ls')['links'])
    target.refuses('mirror add old equal plain later', 'later: this cluster\'s registry lacks', code=0)
    target.run('mirror add old orders --force')
    target.run('mirror accept old schemas_differ:orders')
    register(target, 'Bill-value', 'Bill')
    await_equal('losses of the link', ['schemas_differ:later', 'schemas_differ:orders'],
                lambda: losses(target.status()['links'][0]))


TESTS = (the_manual_works_and_faults_are_named, bad_input_changes_nothing, life_of_a_link,
         differences_fail_until_they_are_accepted, an_absent_replica_brings_back_no_discarded_records,
         mistakes_are_named_before_the_cut_over, a_queue_follows_until_its_first_member,
         a_queue_works_after_a_failover_and_back, doctor_names_what_a_standby_lacks,
         a_reversal_fails_if_a_worker_holds_a_queue_back, doctor_finds_the_settings_that_a_mirror_has_pinned,
         a_link_leaves_local_queues_alone, a_grant_locks_no_client_out,
         a_promotion_that_times_out_changes_nothing, a_chain_fails_over_and_returns,
         deletions_follow_and_rights_stay_with_the_link, a_reversal_brings_back_no_right_or_group_in_silence,
         a_former_source_keeps_what_was_never_copied, replicas_defaults_and_tiers_are_kept_or_named,
         forgotten_acls_and_late_records_are_named, a_standby_is_no_loss_of_the_former_link,
         a_stopped_partition_says_what_to_do, a_changed_password_and_a_lost_source,
         offsets_in_an_open_transaction_hold_back_only_the_promotion, what_from_leaves_out_is_never_lost_in_silence,
         own_records_are_known_after_the_copied_ones_are_deleted, mirrors_move_while_they_copy_and_are_promoted,
         a_damaged_copy_is_not_promoted, a_link_has_the_rights_of_its_owner,
         a_failover_takes_the_mirrors_of_deleted_topics_too, a_source_that_returns_empty_stops_its_mirrors,
         a_reversal_brings_the_new_topics, foreign_schema_ids_are_refused_and_reported)


def with_cleanup(test):
    with contextlib.ExitStack() as stack:
        test(stack)


def run(suite):
    with concurrent.futures.ThreadPoolExecutor(len(TESTS)) as pool:
        list(pool.map(lambda test: suite.test(test.__name__, with_cleanup, test), TESTS))
