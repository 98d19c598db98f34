"""Small file systems that fill up: one of a node's two log directories, and a controller's."""
import json
import os
import subprocess
import time

import batch
import drills
import topics
import wire
from cluster import wait_until
from processes import BIN, Cluster
from stores import Folder
from suite import HANG_SECONDS, Failure, Skip, expect
from trap_support import EARLIEST, LATEST, NONE

STORAGE_ERROR = 56
RETRIABLE = (STORAGE_ERROR, 3, 6, 7)
DISK_MIB = 48
TOPIC_RESOURCE = 2
CONTROLLER_DISK_MIB = 160  # it wants 64 to begin with
PARTITIONS = 8
VALUE = os.urandom(96 << 10)


class SmallDisk:
    """A mounted file system of its own: ext4 in a file by way of a loop device, or tmpfs."""

    def __init__(self, suite, name, mebibytes=DISK_MIB):
        self.path = os.path.join(suite.directory, name)
        self.image = self.path + '.image'
        self.kind = None
        os.makedirs(self.path)
        with open(self.image, 'wb') as file:
            file.truncate(mebibytes << 20)
        ways = (('ext4 on a loop device', ['mkfs.ext4', '-q', '-m', '0', self.image],
                 ['mount', '-o', 'loop', self.image, self.path]),
                ('tmpfs', ['true'], ['mount', '-t', 'tmpfs', '-o', f'size={mebibytes}m', 'tmpfs', self.path]))
        problems = []
        for kind, make, mount in ways:
            try:
                for words in (make, mount):
                    subprocess.run(words, check=True, capture_output=True, text=True)
                self.kind = kind
                break
            except (OSError, subprocess.CalledProcessError) as error:
                problems.append(f'{kind}: {getattr(error, "stderr", "") or error}'.strip())
        if self.kind is None:
            raise Skip('no file system can be mounted here (CAP_SYS_ADMIN?): ' + '; '.join(problems))
        print(f'    {self.kind} of {mebibytes} MiB')

    def free(self):
        facts = os.statvfs(self.path)
        return facts.f_bavail * facts.f_frsize

    def fill(self, leave=0):
        """A file of others takes the space. It is there until `make_room`."""
        with open(os.path.join(self.path, 'filler'), 'ab', buffering=0) as file:
            for size in (1 << 20, 64 << 10, 4 << 10, 1):
                try:
                    while self.free() > leave + size or leave == 0:
                        file.write(bytes(size))
                except OSError:
                    pass

    def make_room(self):
        os.unlink(os.path.join(self.path, 'filler'))

    def unmount(self):
        wait_until(f'{self.path} to be unused', HANG_SECONDS, lambda: subprocess.run(
            ['umount', self.path], capture_output=True, check=False).returncode == 0)
        os.unlink(self.image)


class Writer:
    """Produces with acks=all to single partitions and remembers what was acknowledged."""

    def __init__(self, cluster, topic):
        self.connection = wire.Connection(cluster.nodes[0].address)
        self.topic = topic
        self.id = topics.describe(cluster, topic)['topic_id']
        self.kept = {}

    def produce(self, partition, value=b'small'):
        """The error."""
        answer = self.connection.ask('Produce', acks=-1, timeout_ms=120000, topic_data=[{
            'topic_id': self.id, 'partition_data': [{'index': partition, 'records': batch.build([value])}]}])
        got = answer['responses'][0]['partition_responses'][0]
        if got['error_code'] == NONE:
            self.kept.setdefault(partition, {})[got['base_offset']] = value
        return got['error_code']

    def offset(self, partition, which):
        answer = self.connection.ask('ListOffsets', replica_id=-1, topics=[{'name': self.topic, 'partitions': [
            {'partition_index': partition, 'timestamp': which}]}])
        got = answer['topics'][0]['partitions'][0]
        expect(f'error of the offsets of {partition}', NONE, got['error_code'])
        return got['offset']

    def read(self, partition):
        """{offset: batch} of all that is there."""
        at, end = self.offset(partition, EARLIEST), self.offset(partition, LATEST)
        found = {}
        while at < end:
            answer = self.connection.ask('Fetch', max_wait_ms=0, max_bytes=8 << 20, topics=[{
                'topic_id': self.id, 'partitions': [{'partition': partition, 'fetch_offset': at,
                                                     'partition_max_bytes': 8 << 20}]}])
            got = answer['responses'][0]['partitions'][0]
            expect(f'error of reading {partition} from {at}', NONE, got['error_code'])
            before = at
            for base, count, _, _, _, data in batch.split(got['records']):
                found[base] = data
                at = base + count
            if at == before:
                raise Failure(f'nothing comes from {partition} at {at}, the end is {end}')
        return found

    def check(self, partition):
        """All that was acknowledged and not deleted is there as it was, once."""
        start = self.offset(partition, EARLIEST)
        found = self.read(partition)
        for offset, value in self.kept.get(partition, {}).items():
            if offset >= start and value not in found.get(offset, b''):
                raise Failure(f'{partition}: {offset} was acknowledged and is not there')
        return len(found)


def places(cluster):
    """{directory: partitions} of the node."""
    with wire.Connection(cluster.nodes[0].address) as connection:
        answer = connection.ask('DescribeLogDirs', topics=None)
    found = {}
    for row in answer['results']:
        found[row['log_dir']] = (row['error_code'], {(topic['name'], part['partition_index']) for topic in row['topics']
                                                     for part in topic['partitions']})
    return found


def both_sides(cluster, topic, path):
    """Partitions of the topic in the directory below `path`, and elsewhere."""
    here, there = [], []
    for place, (_, parts) in places(cluster).items():
        (here if place.startswith(path) else there).extend(index for name, index in parts if name == topic)
    if not here or not there:
        raise Failure(f'all partitions are in one directory: {places(cluster)}')
    return sorted(here), sorted(there)


def two_directories(suite, name, first, **more):
    cluster = Cluster(suite, name, settings={'log.dirs': f'{first},{os.path.join(suite.directory, name, "other")}',
                                             'log.segment.bytes': 1 << 20, **more.pop('settings', {})}, **more)
    return cluster


def fill_by_producing(writer, partition):
    """Until it is refused; the error."""
    end = time.monotonic() + HANG_SECONDS
    while time.monotonic() < end:
        error = writer.produce(partition, VALUE)
        if error != NONE:
            return error
    raise Failure('a full disk never refuses')


def one_directory_is_full(suite):
    disk = SmallDisk(suite, 'small')
    cluster = None
    try:
        cluster = two_directories(suite, 'full', os.path.join(disk.path, 'log')).start()
        node, controller = cluster.nodes[0], cluster.controller_servers[0]
        topics.create(cluster, 'full', PARTITIONS)
        here, there = both_sides(cluster, 'full', disk.path)
        writer = Writer(cluster, 'full')
        for index in here + there:
            for _ in range(12):
                expect(f'error of {index} before', NONE, writer.produce(index, VALUE))
        disk.fill(leave=4 << 20)
        error = fill_by_producing(writer, here[0])
        if error not in RETRIABLE:
            raise Failure(f'a full disk gives {error}, which is not retriable')
        disk.fill()
        expect('error of a full disk', STORAGE_ERROR, fill_by_producing(writer, here[0]))
        # Nothing else suffers.
        for _ in range(20):
            writer.produce(here[0], VALUE)
            expect('error in the other directory', NONE, writer.produce(there[0], VALUE))
        for index in here + there:
            writer.check(index)
        while_full(cluster, disk)
        if not node.runs() or not controller.runs():
            raise Failure('a process has ended')
        made_by_deleting(writer, here)
        if len(here) > 1:
            by_itself(writer, here[1], 'a partition that deleted nothing')
        disk.fill()
        fill_by_producing(writer, here[0])
        disk.make_room()
        for index in here:
            by_itself(writer, index, f'partition {index}, after the filler is gone,')
        with wire.Connection(node.address) as connection:
            late = topics.describe(cluster, 'late')
            del connection
        late_writer = Writer(cluster, 'late')
        for part in late['partitions']:
            by_itself(late_writer, part['partition_index'], 'a partition made while the disk was full')
        stored = sum(writer.check(index) for index in here + there)
        print(f'    {stored} batches, all that were acknowledged; log: {len(node.lines())} lines')
        expect('directories marked as failed', [], node.says('log_directory_failed'))
        if len(node.lines()) > 300:
            raise Failure(f'{len(node.lines())} lines in the log')
        # A restart finds the same.
        node.stop()
        expect('exit code', 0, node.code())
        node.start()
        cluster.wait_ready()
        again = Writer(cluster, 'full')
        again.kept = writer.kept
        for index in here + there:
            wait_until(f'{index} after the restart', HANG_SECONDS, lambda: led(again, index))
            again.check(index)
    finally:
        if cluster:
            cluster.stop()
        disk.unmount()


def led(writer, partition):
    answer = writer.connection.ask('ListOffsets', replica_id=-1, topics=[{'name': writer.topic, 'partitions': [
        {'partition_index': partition, 'timestamp': LATEST}]}])
    return answer['topics'][0]['partitions'][0]['error_code'] == NONE


def while_full(cluster, disk):
    """Topics can be made and deleted."""
    with wire.Connection(cluster.nodes[0].address) as connection:
        for name in ('late', 'gone'):
            answer = connection.ask('CreateTopics', timeout_ms=120000, topics=[{
                'name': name, 'num_partitions': 4, 'replication_factor': 1}])
            expect(f'error of creating {name} while the disk is full', NONE, answer['topics'][0]['error_code'])
        answer = connection.ask('DeleteTopics', topics=[{'name': 'gone'}], timeout_ms=120000)
        expect('error of deleting a topic', NONE, answer['responses'][0]['error_code'])
    errors = [error for error, _ in places(cluster).values()]
    expect('errors of the directories', [0, 0], errors)
    del disk


def made_by_deleting(writer, here):
    """DeleteRecords makes room in the full directory: segments of a mebibyte go as a whole."""
    end = writer.offset(here[0], LATEST)
    answer = writer.connection.ask('DeleteRecords', timeout_ms=120000, topics=[{'name': writer.topic, 'partitions': [
        {'partition_index': here[0], 'offset': end}]}])
    got = answer['topics'][0]['partitions'][0]
    expect('error of deleting records on a full disk', NONE, got['error_code'])
    expect('where the log begins', end, got['low_watermark'])
    by_itself(writer, here[0], 'the partition whose records were deleted')


def by_itself(writer, partition, what):
    begin = time.monotonic()
    wait_until(f'{what} is written again', HANG_SECONDS, lambda: writer.produce(partition) == NONE)
    print(f'    {what} is written again after {time.monotonic() - begin:.1f} s')


def a_controller_whose_disk_is_full_ends_and_loses_nothing(suite):
    disk = SmallDisk(suite, 'small-controller', CONTROLLER_DISK_MIB)
    cluster = None
    try:
        cluster = Cluster(suite, 'full-controller', controller_settings={
            'metadata.log.dir': os.path.join(disk.path, 'controller'),
            'metadata.log.max.record.bytes.between.snapshots': 1 << 20}).start()
        node, controller = cluster.nodes[0], cluster.controller_servers[0]
        topics.create(cluster, 'before')
        disk.fill()
        findings = json.loads(subprocess.run(
            [os.path.join(BIN, 'millrace'), 'doctor', '--production', '-o', 'json', '-b', cluster.bootstrap,
             '--timeout', str(HANG_SECONDS)], check=False, capture_output=True, timeout=HANG_SECONDS).stdout)
        expect("the doctor's findings about the disk", ['error'],
               [each['severity'] for each in findings['findings'] if 'free disk space' in each['message']])
        made = create_until_it_ends(cluster, controller)
        print(f'    {len(made)} topics were made before it ended')
        expect('topics were acknowledged', True, len(made) > 0)
        if controller.code(HANG_SECONDS) == 0:
            raise Failure('it ended with code 0')
        said = controller.lines()[-3:]
        if not any('no space' in line.lower() or 'NO_SPACE' in line for line in said):
            raise Failure(f'its last words do not say why: {said}')
        print('    ' + said[-1][:160])
        # The node goes on with what it knows.
        writer = Writer(cluster, 'before')
        expect('error of produce without a controller', NONE, writer.produce(0))
        disk.make_room()
        controller.start()
        wait_until('the controller to know all topics', HANG_SECONDS, lambda: knows(controller, made + ['before']))
        drills.create_soon(cluster, 'afterwards')
        if not node.runs():
            raise Failure('the node has ended')
    finally:
        if cluster:
            cluster.stop()
        disk.unmount()


def long_configs(number):
    replicas = ','.join(f'{10 ** 9 + index}:{10 ** 9 + number}' for index in range(256))
    return [{'name': f'{side}.replication.throttled.replicas', 'value': replicas} for side in ('leader', 'follower')]


def create_until_it_ends(cluster, controller):
    """Names of the topics whose creation was acknowledged. Changes of long configs use up the preallocated Raft log,
    which has room for the records of all the partitions that a cluster may have."""
    made = []
    end = time.monotonic() + HANG_SECONDS
    number = 0
    try:
        with wire.Connection(controller.address) as connection:
            while time.monotonic() < end and controller.runs():
                number += 1
                answer = connection.ask('CreateTopics', timeout_ms=3000, topics=[{
                    'name': f'fill-{number}', 'num_partitions': 1, 'replication_factor': 1}])
                if answer['topics'][0]['error_code'] == NONE:
                    made.append(answer['topics'][0]['name'])
                connection.ask('IncrementalAlterConfigs', resources=[
                    {'resource_type': TOPIC_RESOURCE, 'resource_name': name, 'configs': long_configs(number)}
                    for name in made[:40]])
    except (OSError, wire.Closed, Failure) as error:
        print(f'    its connection: {type(error).__name__}')
    del cluster
    return made


def knows(controller, names):
    try:
        with wire.Connection(controller.address) as connection:
            for name in names:
                answer = connection.ask('DescribeTopicPartitions', topics=[{'name': name}], response_partition_limit=1,
                                        cursor=None)
                if answer['topics'][0]['error_code'] != NONE:
                    return False
    except (OSError, wire.Closed, Failure):
        return False
    return True


def a_full_mirror_follows_the_start_of_its_source(suite, nodes):
    """With two nodes the follower's disk is full, and the leader lacks in-sync replicas."""
    def millrace(cluster, line, check=True):
        return subprocess.run([os.path.join(BIN, 'millrace'), *line.split(), '-b', cluster.bootstrap], check=check,
                              capture_output=True, text=True, timeout=HANG_SECONDS).stdout

    def copy():
        time.sleep(0.2)  # each poll starts a process
        return json.loads(millrace(standby, 'mirror status -o json', False))['topics'][0]['partitions'][0]

    disks = [SmallDisk(suite, f'mirror-disk-{nodes}-{index}') for index in range(nodes)]
    other = {'cluster.id': 'sourceSourceSourceSouA'}
    source = Cluster(suite, f'source-{nodes}', settings=other, controller_settings=other)
    standby = Cluster(suite, f'standby-{nodes}', nodes=nodes, settings={
        'mirror.links.dir': source.directory, 'log.segment.bytes': 1 << 20, 'min.insync.replicas': nodes,
        'replica.lag.time.max.ms': 2000})
    try:
        for node, disk in zip(standby.nodes, disks, strict=True):
            node.settings['log.dirs'] = os.path.join(disk.path, 'data')
        with open(os.path.join(source.directory, 'old.properties'), 'w', encoding='utf-8') as file:
            file.write(f'bootstrap.servers={source.bootstrap}\n')
        millrace(source.start(), 'topic create events -p 1')
        millrace(standby.start(), f'mirror add old events --replicas {nodes}')
        writer = Writer(source, 'events')
        expect('errors', {NONE}, {writer.produce(0, VALUE) for _ in range(200)})
        wait_until('the first copy', HANG_SECONDS, lambda: copy()['end_offset'] == 200)
        disks[topics.describe(standby, 'events')['partitions'][0]['leader_id'] % nodes].fill()

        def stalled():
            expect('error', NONE, writer.produce(0, VALUE))
            return ('full' if nodes == 1 else 'in-sync') in (copy()['waiting'] or '')
        wait_until('a stalled copy', HANG_SECONDS, stalled)
        millrace(source, 'topic trim events --before 199 --yes')
        wait_until('the rest of the copy', HANG_SECONDS, lambda: copy()['end_offset'] == len(writer.kept[0]))
        expect('the start', 199, copy()['start_offset'])
    finally:
        standby.stop()
        for disk in disks:
            disk.unmount()


def a_full_disk_recovers_without_the_store(suite, removal):
    """The store is away, so the removed records cannot wait for their backup."""
    def millrace(line, check=True):
        return subprocess.run([os.path.join(BIN, 'millrace'), *line.split(), '-b', cluster.bootstrap], check=check,
                              capture_output=True, text=True, timeout=HANG_SECONDS)

    name = removal.split()[1]
    disk = SmallDisk(suite, f'backed-up-disk-{name}')
    store = Folder(suite.directory)
    cluster = Cluster(suite, f'backed-up-{name}', controller_settings=store.settings, settings={
        'log.dirs': os.path.join(disk.path, 'data'), 'log.segment.bytes': 1 << 20, **store.settings})
    try:
        cluster.start()
        millrace('topic create clicks orders -p 1')
        clicks, orders = Writer(cluster, 'clicks'), Writer(cluster, 'orders')
        expect('errors', [NONE, NONE], [clicks.produce(0), orders.produce(0)])
        wait_until('the store', HANG_SECONDS, lambda: millrace('store backup', False).returncode == 0)
        with store.stopped():
            fill_by_producing(clicks, 0)
            fill_by_producing(orders, 0)
            millrace(removal)
            wait_until('the room', HANG_SECONDS, lambda: disk.free() > DISK_MIB << 19)
            by_itself(orders, 0, 'the other topic')
            orders.check(0)
            wait_until('the notice', HANG_SECONDS, lambda: 'without_backup' in millrace('status -o json', False).stdout)
    finally:
        cluster.stop()
        disk.unmount()


def run(suite):
    for removal in ('topic trim clicks --before end --yes', 'topic delete clicks --yes'):
        suite.test(f'a full disk recovers by {removal.split()[1]} while the store is down',
                   a_full_disk_recovers_without_the_store, suite, removal)
    for nodes, role in ((1, 'leader'), (2, 'follower')):
        suite.test(f'a mirror with a full {role} deletes what its source has deleted',
                   a_full_mirror_follows_the_start_of_its_source, suite, nodes)
    suite.test('a full log directory refuses produce, and nothing else', one_directory_is_full, suite)
    suite.test('a controller whose disk is full ends, and loses nothing',
               a_controller_whose_disk_is_full_ends_and_loses_nothing, suite)
