"""A local cluster on one of the stores of stores.py, and a producer whose acknowledgements say what it must serve."""
import base64
import contextlib
import itertools
import json
import os
import pathlib
import subprocess

import batch
import clients
import wire
from cluster import NODE_SETTINGS, await_equal, wait_until
from mirror_pair import AUTHORIZER, Side
from ports import cluster_port
from stores import clean_environment
from suite import HANG_SECONDS, HERE, Failure, expect
from upgrade import LoadedCluster

NODES = (1, 2, 3)
CONTROLLER_ID = 101
SEGMENT_BYTES = OBJECT_BYTES = 1 << 20
# The timestamps of ListOffsets that ask for something else.
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LAST_TIERED, FIRST_PENDING = range(-1, -7, -1)
OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR = 1, 56
SHARED_SETTINGS = (*AUTHORIZER, 'remote.backup.interval.ms=1000')
TIER_SETTINGS = (f'remote.upload.bytes={OBJECT_BYTES}', 'remote.upload.interval.ms=200', 'remote.local.keep.ms=0',
                 'remote.log.manager.task.interval.ms=200', 'remote.delete.delay.ms=500',
                 'remote.orphan.interval.ms=3000', 'remote.backup.topic.interval.ms=1000', 'remote.cache.bytes=8388608',
                 'offsets.topic.num.partitions=2', 'transaction.state.log.num.partitions=1',
                 'share.coordinator.state.topic.num.partitions=1')
TIERED = {'remote.storage.enable': 'true', 'local.retention.bytes': 1, 'segment.bytes': SEGMENT_BYTES,
          'retention.ms': -1, 'file.delete.delay.ms': 0, 'min.insync.replicas': 2}
LOAD_RATE = 1000
PADDING = 'x' * 2000


class TieredCluster(LoadedCluster):
    """One controller and three nodes."""

    def __init__(self, store):
        super().__init__()
        self.store = store
        self.environment = {**clean_environment(), **store.environment}
        self.directory = pathlib.Path(self.home, '.local')

    def start(self, *node_settings):
        shared = (*SHARED_SETTINGS, *(f'{key}={value}' for key, value in self.store.settings.items()))
        nodes = dict(line.split('=', 1) for line in (*shared, *NODE_SETTINGS, *TIER_SETTINGS, *node_settings))
        self.is_up = True
        self.run('dev', 'up', '--controllers', '1', '--port', str(cluster_port()),
                 *(f'--set={key}={value}' for key, value in nodes.items()),
                 *(f'--set-controller={line}' for line in shared))
        # The controller refuses this until it has marked the store.
        self.run_until_done('topic', 'create', 'tiered', '-c', 'remote.storage.enable=true', '--dry-run')

    def setting(self, file, key):
        lines = (self.directory / file).read_text().splitlines()
        return next(line.split('=', 1)[1] for line in lines if line.startswith(key + '='))

    @property
    def bootstrap(self):
        return self.setting('profile', 'bootstrap')

    @property
    def side(self):
        """Needs node 1 to be running."""
        return Side(self.bootstrap)

    def json(self, *words):
        return json.loads(self.run(*words, '-o', 'json'))

    def pid(self, role, number):
        return int((self.directory / f'{role}-{number}.pid').read_text().split()[0])

    def logs(self):
        return ''.join(path.read_text(errors='replace') for path in self.directory.glob('*.log'))

    def await_healthy(self):
        self.run('status', '--wait', '--timeout', str(HANG_SECONDS - 10))

    def create(self, topic, partitions=1, configs=TIERED):
        self.run('topic', 'create', topic, '-p', str(partitions), '-r', str(len(NODES)),
                 *(f'--config={key}={value}' for key, value in configs.items()))
        await_equal(f'ends of {topic}', [0] * partitions, lambda: self.offsets(topic, LATEST))

    def describe(self, topic):
        """The topic in a Metadata response, with each partition's `address`. Waits until all have leaders."""
        def attempt():
            for address in self.bootstrap.split(','):
                with contextlib.suppress(OSError, wire.Closed):
                    response = Side(address).ask('Metadata', 12, topics=[{'name': topic}],
                                                 allow_auto_topic_creation=False)
                    nodes = {node['node_id']: f'{node["host"]}:{node["port"]}' for node in response['brokers']}
                    found = response['topics'][0]
                    found['partitions'].sort(key=lambda one: one['partition_index'])
                    for partition in found['partitions']:
                        partition['address'] = nodes.get(partition['leader_id'])
                    if found['partitions'] and all(one['address'] for one in found['partitions']):
                        return found
            return None
        return wait_until(f'leaders of {topic}', HANG_SECONDS, attempt)

    def leader(self, topic, partition=0):
        return self.describe(topic)['partitions'][partition]['leader_id']

    def offsets(self, topic, timestamp):
        """What ListOffsets returns for each partition. Waits until no partition has an error."""
        found = []

        def ask(partition):
            wanted = {'partition_index': partition['partition_index'], 'timestamp': timestamp}
            return Side(partition['address']).ask('ListOffsets', 11, replica_id=-1, timeout_ms=10_000, topics=[
                {'name': topic, 'partitions': [wanted]}])['topics'][0]['partitions'][0]

        def attempt():
            found.clear()
            with contextlib.suppress(OSError, wire.Closed):
                found.extend([ask(one) for one in self.describe(topic)['partitions']])
            return {one['error_code'] for one in found}
        await_equal(f'errors of ListOffsets {timestamp} of {topic}', {0}, attempt)
        return [one['offset'] for one in found]

    def fetch(self, topic, offset):
        """One attempt at the first partition: the error code and the records."""
        found = Side(self.describe(topic)['partitions'][0]['address']).ask(
            'Fetch', 11, replica_id=-1, max_wait_ms=100, min_bytes=1, max_bytes=1 << 16, topics=[{
                'topic': topic, 'partitions': [{'partition': 0, 'fetch_offset': offset, 'partition_max_bytes': 1 << 16}]
            }])['responses'][0]['partitions'][0]
        return found['error_code'], found['records'] or b''

    def await_storage_error(self, topic, offset):
        """Until then, a fetch may wait or meet a change of the leader, but neither succeed nor reset its consumer."""
        def attempt():
            error, records = self.fetch(topic, offset)
            expect(f'bytes at the unreadable offset {offset}', 0, len(records))
            expect(f'offset {offset} is out of range', False, error == OFFSET_OUT_OF_RANGE)
            return error
        await_equal(f'error at offset {offset} of {topic}', KAFKA_STORAGE_ERROR, attempt)

    def await_beyond(self, topic, timestamp, offsets):
        """Waits until ListOffsets returns more than `offsets` for every partition."""
        await_equal(f'ListOffsets {timestamp} of {topic} is beyond {offsets}', [True] * len(offsets), lambda: [
            now > before for now, before in zip(self.offsets(topic, timestamp), offsets, strict=True)])

    def await_uploaded(self, topic):
        ends = self.offsets(topic, LATEST)
        await_equal(f'last tiered offsets of {topic}', [end - 1 for end in ends],
                    lambda: self.offsets(topic, LAST_TIERED))
        return ends

    def segments(self, node, topic, partition=0):
        """The size of each segment, by its base offset."""
        sizes = {}
        for path in self.directory.glob(f'data/node-{node}/{topic}-{partition}/*.log'):
            with contextlib.suppress(FileNotFoundError):
                sizes[int(path.stem)] = path.stat().st_size
        return sizes

    def prefix(self, topic):
        """Of the objects that the topic uploads."""
        topic_id = base64.urlsafe_b64encode(self.describe(topic)['topic_id'].bytes).rstrip(b'=').decode()
        return f'{self.setting("profile", "cluster.id")}/{topic_id}/'

    def stored_ranges(self, topic, partition=0):
        """The first offset and the end offset of each data object in the store, in order."""
        ranges = []
        for name in self.store.names(f'{self.prefix(topic)}{partition}/data/'):
            first = end = int(name.rsplit('/', 1)[1].split('-')[0])
            for base, count, *_ in batch.split(self.store.get(name) or b''):
                if base != end:
                    break  # the footer
                end += count
            ranges.append((first, end))
        return ranges

    def reader(self, topic, *words, layout='%p %o %s'):
        """The command of a consumer that ends at the end, and fails at an offset that is out of range."""
        return [clients.needs('kcat', 'kcat'), '-b', self.bootstrap, '-C', '-t', topic, '-e', '-q', '-E', '-f',
                layout + '\\n', '-X', 'fetch.wait.max.ms=20', '-X', 'check.crcs=true', '-X', 'auto.offset.reset=error',
                *words]

    def read(self, topic, *words, **options):
        program, *arguments = self.reader(topic, *words, **options)
        return self.run(*arguments, program=program).splitlines()

    def dump_logs(self):
        """Prints the servers' last warnings and errors."""
        lines = sorted(line for line in self.logs().splitlines() if ' level=info ' not in line)
        print(*(f'    {line[:300]}' for line in lines[-10:]), sep='\n')


def by_partition(lines, partitions):
    """Sorts `PARTITION OFFSET VALUE` into lists of (offset, value), keeping their order."""
    found = [[] for _ in range(partitions)]
    for line in lines:
        partition, offset, value = line.split(' ', 2)
        found[int(partition)].append((int(offset), value.replace(PADDING, '...')))
    return found


def expect_records(what, expected, got):
    """Both are results of by_partition."""
    for partition, lists in enumerate(zip(expected, got, strict=True)):
        for one, other in itertools.zip_longest(*lists):
            if one != other:
                raise Failure(f'{what}, partition {partition}: expected {str(one)[:100]}, got {str(other)[:100]}')


class Load:
    """For a `with`: an idempotent producer."""

    def __init__(self, cluster, topic, partitions):
        self.path = pathlib.Path(cluster.home, topic + '.acks')
        self.partitions = partitions
        self.process = subprocess.Popen(
            [clients.venv_python(), '-B', os.path.join(HERE, 'clients', 'load_librdkafka.py'), 'produce',
             cluster.bootstrap, topic, str(partitions), str(LOAD_RATE), PADDING, self.path, 'log_level=2'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def finish(self):
        """Returns all that it has written, as by_partition does."""
        summary = self.process.communicate(timeout=HANG_SECONDS)[0]
        expect(f'exit code of the producer ({summary})', 0, self.process.returncode)
        acks = map(str.split, self.path.read_text().splitlines())
        return by_partition((f'{partition} {offset} ... {number}' for partition, offset, number in acks),
                            self.partitions)
