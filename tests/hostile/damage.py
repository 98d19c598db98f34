"""The damage matrix: each kind of file, with each kind of damage, on one server of three that is then asked to lead.
Clients may get errors until the repair, but never a wrong answer. Afterwards that server leads and serves everything,
and the cluster is healthy."""
import concurrent.futures
import contextlib
import itertools
import pathlib
import shutil
import subprocess
import time

import topics
import wire
from cluster import wait_until
from damage_client import SEGMENT_MS, VICTIM, Client, DamagedCluster, kill, start_or_repair
from damage_kinds import HEADER_FLIPS, KINDS, SEGMENT_KINDS, damage_file
from ledgers import OUTAGE, patiently
from load import Violation
from replicas import digest
from suite import HANG_SECONDS, Failure, expect

CHECK_BUDGET_REFILL_SECONDS = 2
COMPACTED = {'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0}
TIERED = {'remote.storage.enable': 'true', 'local.retention.bytes': 1}
WRITTEN_ONCE = tuple(kind for kind in KINDS if kind != 'older')
# The files of a partition. By row: a pattern, which of its matches, the kinds of damage, and the topic's configs.
PARTITION_ROWS = {
    'first': ('*.log', 0, SEGMENT_KINDS, {}),
    'closed': ('*.log', 1, SEGMENT_KINDS, {}),
    'active': ('*.log', -1, SEGMENT_KINDS, {}),
    'compacted': ('*.log', 0, SEGMENT_KINDS, COMPACTED),
    'index': ('*.index', 1, KINDS, {}),
    'timeindex': ('*.timeindex', 1, KINDS, {}),
    'txnindex': ('*.txnindex', 1, KINDS, {}),
    'active-txnindex': ('*.txnindex', -1, KINDS, {}),
    'txncheck': ('*.txncheck', 1, KINDS, {}),
    'snapshot': ('*.snapshot', -1, KINDS, {}),
    'producers': ('*.producers', -1, KINDS, TIERED),
    'start': ('.millrace_start.*', 0, ('missing',), TIERED),
    'compaction': ('.millrace_compacted', 0, KINDS, COMPACTED),
    'sizes': ('.millrace_sizes', 0, KINDS, COMPACTED),
    'epochs': ('leader-epoch-checkpoint', 0, KINDS, {}),
    'id': ('partition.metadata', 0, WRITTEN_ONCE, {}),
}
# The files of a log directory, but for the write-ahead log.
DIRECTORY_ROWS = {
    'meta.properties': WRITTEN_ONCE, '.kafka_cleanshutdown': KINDS, '.millrace_epoch': KINDS,
    '.millrace_history': WRITTEN_ONCE, '.millrace_journal*': KINDS, '.millrace_checkpoint_owners': KINDS,
    'recovery-point-offset-checkpoint': KINDS, 'log-start-offset-checkpoint': WRITTEN_ONCE,
    'replication-offset-checkpoint': KINDS, '.millrace_high_watermarks': KINDS, '.millrace_identity': WRITTEN_ONCE}
CONTROLLER_ROWS = {
    'quorum/wal-*': KINDS, 'quorum/snapshot-*.snap': KINDS, 'quorum/checkpoint': KINDS, 'quorum/history': WRITTEN_ONCE,
    'meta.properties': WRITTEN_ONCE}
INTERNAL_TOPICS = {
    '__consumer_offsets': {'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000},
    '__transaction_state': {'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000},
    '__share_group_state': {'retention.ms': -1}}
KAFKA_STORAGE_ERROR = 56
TOPIC_RESOURCE = 2
LANES = 4


def find(directory, pattern):
    return sorted(pathlib.Path(directory).glob(pattern))


def check_cells(client, cells, check, errors_allowed=False):
    """Reports all cells that fail. One that gets an error is repeated, unless errors are allowed."""
    wrong, pending = {}, dict.fromkeys(cells)

    def attempt():
        for cell in list(pending):
            try:
                client.attempt(lambda cell=cell: check(cell))
            except Violation as violation:
                wrong[cell] = violation
            except OUTAGE as error:
                if not errors_allowed:
                    pending[cell] = repr(error)
                    continue
            del pending[cell]
        return not pending or not client.cluster.victim.runs()

    with contextlib.suppress(Failure):
        wait_until('all cells', HANG_SECONDS, attempt)
    if not client.cluster.victim.runs():
        raise Failure('the victim has ended:\n' + '\n'.join(client.cluster.victim.lines()[-5:]))
    if wrong or pending:
        raise Failure('\n'.join(f'{cell}: {why}' for cell, why in {**wrong, **pending}.items()))


def expect_equal_replicas(cluster, partition):
    expect(f'different copies of {partition}', 1,
           len({digest(f'{node.directory}/{partition}') for node in cluster.nodes}))


def power_off(cluster):
    """The victim's next start recovers as after a power failure."""
    kill(cluster.victim)
    (cluster.files / '.millrace_life').unlink(missing_ok=True)


def expect_settled(cluster, topic, row):
    """Fails until the victim's background work has written the row's file."""
    pattern, _, _, configs = PARTITION_ROWS[row]
    directory = cluster.files / f'{topic}-0'
    segments = find(directory, '*.log')
    if configs is COMPACTED:
        expect('the compacted end', int(segments[-1].stem),
               int((directory / '.millrace_compacted').read_text().split()[0]))
    elif configs is TIERED:
        expect('local segments', 1, len(segments))
    elif row == 'epochs':
        epoch = topics.describe(cluster, topic)['partitions'][0]['leader_epoch']
        expect('the last stored epoch', epoch, int((directory / pattern).read_text().split()[-2]))
    expect(f'{pattern} exists', True, bool(find(directory, pattern)))


def partition_files(suite, stop):
    """One topic for each cell. `stop`: how the victim ends before the damage; it keeps running with 'none'."""
    cells = {f'{row}.{kind}': (row, kind) for row, (pattern, _, kinds, _) in PARTITION_ROWS.items() for kind in kinds
             if stop != 'none' or pattern.endswith(('log', 'index'))}
    with DamagedCluster(suite, f'partition-{stop}') as cluster:
        client = Client(cluster)

        def write():
            check_cells(client, cells, client.lead)
            client.write_segments(cells, 2)
            wait_until('producer snapshots', HANG_SECONDS, have_snapshots)
            check_cells(client, cells, lambda topic: expect_settled(cluster, topic, cells[topic][0]))

        def have_snapshots():
            """A roll writes no snapshot while the disk is slow, so those topics get another segment."""
            lacking = [topic for topic, (row, _) in cells.items() if row == 'snapshot' and
                       not find(cluster.files, f'{topic}-0/*.log')[-1].with_suffix('.snapshot').exists()]
            if lacking:
                client.write_segments(lacking, 1)
            return not lacking

        def files(topic):
            return find(cluster.files / f'{topic}-0', PARTITION_ROWS[cells[topic][0]][0])

        def check(topic):
            client.check_topic(topic)
            if (found := client.look_up(topic)) != offsets[topic]:
                raise Violation(f'the offsets by time and epoch are {found}, and were {offsets[topic]}')
            if not PARTITION_ROWS[cells[topic][0]][3]:
                expect_equal_replicas(cluster, f'{topic}-0')

        client.create({topic: PARTITION_ROWS[row][3] for topic, (row, _) in cells.items()})
        write()
        cluster.victim.stop()  # for a second leader epoch
        # The older version of a file that belongs to one segment is that of an earlier segment.
        older = {topic: files(topic)[0].read_bytes() for topic in cells if files(topic)[0].suffix != '.log'}
        cluster.victim.start()
        write()
        offsets = {topic: client.retry('the offsets', client.look_up, topic) for topic in cells}
        if stop == 'clean':
            cluster.victim.stop()
        elif stop == 'power':
            power_off(cluster)
        for topic, (row, kind) in cells.items():
            # The offset indexes of all segments are equal.
            contents = b'' if row == 'index' else older.get(topic)
            damage_file(files(topic)[PARTITION_ROWS[row][1]], kind, contents)
        if stop != 'none':
            cluster.victim.start()
            cluster.wait_ready()
        check_cells(client, cells, client.lead)
        # A leader does not check the headers that it has just written, and checks its older ones within a budget.
        time.sleep(CHECK_BUDGET_REFILL_SECONDS if stop == 'none' else 0)
        check_cells(client, sorted(cells, key=lambda topic: cells[topic][1] not in HEADER_FLIPS), client.read,
                    errors_allowed=True)
        cluster.scrub()
        check_cells(client, cells, check)
        cluster.await_healthy()


def internal_topics(suite):
    """One partition for each cell. Each key is written once, so that any lost record shows."""
    with DamagedCluster(suite, 'internal') as cluster:
        client, state = Client(cluster), {}
        partitions = {f'{topic}-{index}': kind for topic in INTERNAL_TOPICS for index, kind in enumerate(SEGMENT_KINDS)}

        def check(cell):
            if (found := client.read_state(*cell)) != state[cell]:
                raise Violation(f'{found} in place of {state[cell]}')

        client.create({'consumed': {}})
        client.create({topic: {**configs, 'segment.ms': 1} for topic, configs in INTERNAL_TOPICS.items()},
                      len(SEGMENT_KINDS))
        for topic in INTERNAL_TOPICS:
            numbers = itertools.count(1)
            while min(len(find(cluster.files, f'{topic}-{i}/*.log')) for i in range(len(SEGMENT_KINDS))) < 3:
                number = next(numbers)
                cell = topic, f'{topic}-key-{number}'
                state[cell] = client.retry(f'a write to {topic}', client.write_state, *cell, number)
        cluster.victim.stop()
        for partition, kind in partitions.items():
            damage_file(find(cluster.files / partition, '*.log')[1], kind)
        cluster.victim.start()
        cluster.wait_ready()
        check_cells(client, INTERNAL_TOPICS, client.lead)
        check_cells(client, state, check)
        cluster.scrub()
        check_cells(client, partitions, lambda partition: expect_equal_replicas(cluster, partition))
        check_cells(client, INTERNAL_TOPICS, client.lead)
        check_cells(client, state, check)
        cluster.await_healthy()


@contextlib.contextmanager
def named(*cell):
    try:
        yield
    except Failure as failure:
        raise Failure(f'{cell}: {failure}') from None


def expect_repair(cluster, client):
    client.retry('the repair', client.check_topic, 'records')
    patiently('equal replicas', lambda: expect_equal_replicas(cluster, 'records-0'))
    cluster.await_healthy()


def directory_files(suite):
    with DamagedCluster(suite, 'directory') as cluster:
        client = Client(cluster)
        client.create({'records': {}})
        client.write_segments(['records'], 2)
        cluster.victim.stop()
        older = {path: path.read_bytes() for pattern in DIRECTORY_ROWS for path in find(cluster.files, pattern)}
        cluster.victim.start()
        for pattern, kinds in DIRECTORY_ROWS.items():
            for kind in kinds:
                with named(pattern, kind):
                    client.write(['records'], ['plain'])
                    cluster.victim.stop()
                    path = max(find(cluster.files, pattern), key=lambda path: path.stat().st_size)
                    damage_file(path, kind, older.get(path, b''))
                    start_or_repair(cluster.victim)
                    expect_repair(cluster, client)


def deleted_while_open(suite):
    """The leader loses files between two writes, and no scrub or reader comes by."""
    with DamagedCluster(suite, 'deleted') as cluster:
        client, directory = Client(cluster), cluster.files / 'records-0'
        client.create({'records': {}})
        client.write_segments(['records'], 2)
        for whole, rolls in (False, False), (True, False), (True, True):
            with named(whole, rolls):
                client.write(['records'], ['plain'])
                repairs = cluster.victim.says('replica_repaired')
                if whole:
                    shutil.rmtree(directory, ignore_errors=True)  # the node may create a file meanwhile
                else:
                    find(directory, '*.log')[-1].unlink()
                client.time_ms += rolls * (SEGMENT_MS + 1)
                client.write(['records'])
                wait_until('a repair', HANG_SECONDS, lambda old=repairs: cluster.victim.says('replica_repaired') != old)
                expect_repair(cluster, client)


def last_leader(suite, row, kind):
    """The victim is the last in-sync replica when it loses power, and the first to return."""
    with DamagedCluster(suite, f'{row}-{kind}') as cluster:
        client, copy = Client(cluster), pathlib.Path(cluster.directory, 'copy')
        client.create({'records': {}})
        client.write(['records'], ['plain'])
        cluster.victim.stop()
        shutil.copytree(cluster.files, copy, ignore=shutil.ignore_patterns('.millrace_reserve*'))
        cluster.victim.start()
        client.write(['records'], ['plain'] * 3)
        older = {path: path.read_bytes() for path in find(cluster.files, '.millrace_wal.*')}
        client.write(['records'], ['plain'] * 6)
        for node in cluster.nodes[:-1]:
            node.stop()
        power_off(cluster)
        if row == 'wal':
            (segment,) = find(copy, 'records-0/*.log')
            shutil.copy(segment, cluster.files / 'records-0')  # the newer records were only in the page cache
            (path,) = (path for path in find(cluster.files, '.millrace_wal.*') if b'<plain 9>' in path.read_bytes())
            damage_file(path, kind, older.get(path, b''))
        else:
            shutil.rmtree(cluster.files)
            if kind == 'older':
                copy.rename(cluster.files)
        unfenced = cluster.victim.says('node_unfenced')
        start_or_repair(cluster.victim)
        wait_until('the victim to be electable', HANG_SECONDS, lambda: cluster.victim.says('node_unfenced') != unfenced)
        for node in cluster.nodes[:-1]:
            node.start()
        expect_repair(cluster, client)
        client.write(['records'], ['plain'])
        expect_repair(cluster, client)


def remote_cache(suite):
    """The cache's files have no name, so they cannot be missing, and only the node's descriptors lead to them."""
    with DamagedCluster(suite, 'cache') as cluster:
        client = Client(cluster)

        def damage_cache(kind, value):
            client.read(kind)
            for path in find(f'/proc/{cluster.victim.pid}/fd', '*'):
                with contextlib.suppress(FileNotFoundError):
                    if '.millrace_cache' in path.readlink().name and value in path.read_bytes():
                        return damage_file(path, kind)
            raise Failure('the chunk is not in a file')

        for kind in (kind for kind in SEGMENT_KINDS if kind != 'missing'):
            with named(kind):
                client.create({kind: TIERED})
                client.write([kind], ['plain'], size=270_000)  # too large for the cache's memory
                client.time_ms += SEGMENT_MS + 1
                client.write([kind], ['plain'])
                client.retry('the local deletion', expect_settled, cluster, kind, 'producers')
                client.retry('a cached chunk', damage_cache, kind, client.committed[kind][0][1])
                check_cells(client, [kind], client.read, errors_allowed=True)
                cluster.scrub()
                check_cells(client, [kind], client.read)
        cluster.await_healthy()


def only_copy(suite):
    """The damaged segment stays as it is, the others stay readable, and status names the partition."""
    with DamagedCluster(suite, 'only-copy') as cluster:
        client = Client(cluster)

        def check(kind):
            client.read(kind, int(segments[kind][2].stem))
            # A missing segment may have held abort markers, so read_committed stops at earlier transactions.
            got = client.fetch(kind, 0, committed=kind != 'missing')
            expect('the first segment is served', True, got['records'] == segments[kind][0].read_bytes())
            offsets = range(int(segments[kind][1].stem), int(segments[kind][2].stem))
            expect('an error at the damage', True,
                   any(client.fetch(kind, offset)['error_code'] == KAFKA_STORAGE_ERROR for offset in offsets))
            expect('the segments', digests[kind], digest(cluster.files / f'{kind}-0'))

        def reported():
            done = cluster.millrace('status')
            return done.returncode == 1 and any(f'{kind}-0' in done.stdout for kind in SEGMENT_KINDS)

        client.create({kind: {} for kind in SEGMENT_KINDS}, replicas=[VICTIM])
        client.write_segments(SEGMENT_KINDS, 4)
        cluster.victim.stop()
        segments = {kind: find(cluster.files / f'{kind}-0', '*.log') for kind in SEGMENT_KINDS}
        for kind in SEGMENT_KINDS:
            damage_file(segments[kind][1], kind)
        digests = {kind: digest(cluster.files / f'{kind}-0') for kind in SEGMENT_KINDS}
        for start in range(2):  # the second must remember the damage
            cluster.victim.start()
            check_cells(client, SEGMENT_KINDS, lambda kind: client.read(kind, int(segments[kind][2].stem)))
            if start == 0:
                cluster.scrub()
            check_cells(client, SEGMENT_KINDS, check)
            check_cells(client, SEGMENT_KINDS, client.read, errors_allowed=True)
            wait_until('status to name a damaged partition', HANG_SECONDS, reported)
            power_off(cluster)


def controller_files(suite):
    settings = {'metadata.log.max.record.bytes.between.snapshots': 1, 'controller.quorum.election.timeout.ms': 400}
    with DamagedCluster(suite, 'controllers', 3, 1, settings) as cluster:
        victim, names = cluster.controller_servers[-1], []

        def ask(*words):
            done = cluster.millrace(*words)
            expect(f'exit code of {words}: {done.stderr}', 0, done.returncode)

        def leads():
            ask('quorum', 'transfer', str(VICTIM), '--controllers', cluster.controllers)
            with wire.Connection(victim.address) as connection:
                results = connection.ask('DescribeConfigs', resources=[
                    {'resource_type': TOPIC_RESOURCE, 'resource_name': name} for name in names])['results']
            expect('errors of the topics', [0] * len(names), [result['error_code'] for result in results])

        for pattern, kinds in CONTROLLER_ROWS.items():
            for kind in kinds:
                with named(pattern, kind):
                    older = patiently('a copy', lambda pattern=pattern: find(victim.directory, pattern)[0].read_bytes())
                    names.append(f'topic-{len(names)}')
                    patiently('a topic', lambda: ask('topic', 'create', names[-1], '--if-not-exists'))
                    patiently('the topic at the victim', leads)
                    victim.stop()
                    damage_file(find(victim.directory, pattern)[-1], kind, older)
                    start_or_repair(victim)
                    patiently('the victim to lead', leads)
                    cluster.await_healthy()


def only_controller(suite):
    with DamagedCluster(suite, 'only-controller', 1, 1) as cluster:
        (controller,) = cluster.controller_servers
        topic_id = topics.create(cluster, 'early')
        (path,) = find(controller.directory, 'quorum/wal-*')
        older = path.read_bytes()
        topics.create(cluster, 'late')
        kill(*cluster.servers)
        damage_file(path, 'older', older)
        controller.start()
        expect('exit code and advice', (1, '--recover'), (controller.code(), controller.lines()[-1].split()[-1]))
        subprocess.run([*controller.process.args, '--recover', '--yes'], capture_output=True, check=True)
        cluster.start()
        wait_until('a leader', HANG_SECONDS, lambda: topics.ready(cluster.bootstrap, 'early', 1))
        expect('the topic id', topic_id, topics.describe(cluster, 'early')['topic_id'])


def run(suite):
    tests = [
        ('controller files', controller_files), ('directory files', directory_files),
        ('partition files after a shutdown', partition_files, 'clean'),
        ('partition files after a power failure', partition_files, 'power'),
        ('partition files of a running node', partition_files, 'none'),
        ('internal topics', internal_topics), ('remote cache', remote_cache),
        ('files deleted while open', deleted_while_open),
        *((f'write-ahead log {kind}', last_leader, 'wal', kind) for kind in KINDS),
        *((f'whole directory {kind}', last_leader, 'whole', kind) for kind in ('missing', 'older')),
        ('the only copy', only_copy), ('the only controller', only_controller)]
    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        list(pool.map(lambda test: suite.test(*test[:2], suite, *test[2:]), tests))
