"""What the clients of a healthy node notice when another node is killed, or goes silent."""
import contextlib
import signal
import time

import batch
import wire
from cluster import wait_until
from processes import Cluster
from suite import HANG_SECONDS, expect

NOT_LEADER_OR_FOLLOWER = 6
FETCH_SESSION_TOPIC_ID_ERROR = 106
NOTICE_SECONDS = 4  # longer than the turns of all nodes
BACKLOG = 20


def connect(stack, node, software=None):
    connection = stack.enter_context(wire.Connection(node.address))
    if software is not None:
        connection.ask('ApiVersions', 3, client_software_name=software, client_software_version='1')
    connection.ask('Metadata', topics=[])
    return connection


def is_open(connection):
    try:
        connection.ask('ApiVersions', 0)
    except (OSError, wire.Closed):
        return False
    return True


def fetch_error(connection):
    return connection.ask('Fetch', 13, replica_id=-1, max_wait_ms=0, session_epoch=-1, topics=[])['error_code']


def leads(connection, topic):
    answer = connection.ask('ListOffsets', 6, replica_id=-1, topics=[
        {'name': topic, 'partitions': [{'partition_index': 0, 'current_leader_epoch': -1, 'timestamp': -1}]}])
    return answer['topics'][0]['partitions'][0]['error_code'] == 0


def send_record(connection, topic, acks):
    connection.send('Produce', 12, acks=acks, timeout_ms=HANG_SECONDS * 1000, topic_data=[
        {'name': topic, 'partition_data': [{'index': 0, 'records': batch.build([b'x'], int(time.time() * 1000))}]}])


def wait_for_nodes(connection, count):
    wait_until(f'{count} nodes', HANG_SECONDS, lambda: len(connection.ask('Metadata', topics=[])['brokers']) == count)


def killed_node(cluster):
    with contextlib.ExitStack() as stack:
        named, java = (connect(stack, cluster.nodes[0], name) for name in ('librdkafka', 'apache-kafka-java'))
        cluster.nodes[2].signal(signal.SIGKILL)
        cluster.nodes[2].code()
        wait_for_nodes(java, 2)
        time.sleep(NOTICE_SECONDS)
        cluster.nodes[2].start()
        expect('the connection is open', True, is_open(named))
        expect('the error of a fetch', 0, fetch_error(java))
    cluster.wait_ready()


def silent_node(cluster):
    node, switched_off, silent = cluster.nodes
    with contextlib.ExitStack() as stack:
        named, administrator, reckless, member = (connect(stack, node, 'librdkafka') for _ in range(4))
        member.ask('Heartbeat', 3, group_id='readers', generation_id=1, member_id='unknown')
        java = connect(stack, node, 'apache-kafka-java')
        administrator.ask('CreateTopics', 7, timeout_ms=HANG_SECONDS * 1000, topics=[
            {'name': name, 'num_partitions': -1, 'replication_factor': -1,
             'assignments': [{'partition_index': 0, 'broker_ids': replicas}]}
            for name, replicas in (('local', [1]), ('moving', [3, 1, 2]))])
        wait_until('the leader', HANG_SECONDS, lambda: leads(java, 'local'))
        send_record(reckless, 'local', 0)
        reckless.waiting.clear()
        spared = {'Java': java, 'an administrator': administrator, 'acks=0': reckless, 'a group': member,
                  'unnamed software': connect(stack, node), 'the setting': connect(stack, switched_off, 'librdkafka')}
        silent.signal(signal.SIGSTOP)
        stack.callback(silent.signal, signal.SIGCONT)
        wait_until('the disconnection', HANG_SECONDS, lambda: not is_open(named))
        again = connect(stack, node, 'librdkafka')
        (topic,) = again.ask('Metadata', topics=[{'name': 'moving'}])['topics']
        expect('the leader in the new metadata', 1, topic['partitions'][0]['leader_id'])
        time.sleep(NOTICE_SECONDS)
        expect('closed connections', [], [name for name, each in spared.items() if not is_open(each)])
        expect('the new connection is open', True, is_open(again))
        expect('the errors of two fetches', [FETCH_SESSION_TOPIC_ID_ERROR, 0], [fetch_error(java) for _ in range(2)])


def backlog_of_a_pause(cluster):
    paused = cluster.nodes[2]
    cluster.wait_ready()
    with contextlib.ExitStack() as stack:
        producer = connect(stack, paused, 'librdkafka')
        paused.signal(signal.SIGSTOP)
        stack.callback(paused.signal, signal.SIGCONT)
        wait_for_nodes(connect(stack, cluster.nodes[0]), 2)
        time.sleep(NOTICE_SECONDS)
        for _ in range(BACKLOG):
            send_record(producer, 'moving', -1)
        paused.signal(signal.SIGCONT)
        errors = []
        with contextlib.suppress(wire.Closed):
            while len(errors) < BACKLOG:
                errors.append(producer.receive()['responses'][0]['partition_responses'][0]['error_code'])
        expect('the errors in the responses', [NOT_LEADER_OR_FOLLOWER], errors)


def run(suite):
    cluster = Cluster(suite, 'silent', nodes=3, below=suite.memory)
    cluster.nodes[1].settings['broker.silence.reconnect.enable'] = 'false'
    cluster.start()
    suite.test('a killed node disturbs no client of another', killed_node, cluster)
    suite.test('a silent node makes those clients reconnect that lose nothing by it', silent_node, cluster)
    suite.test('a node that was paused drops the writes that have waited for it', backlog_of_a_pause, cluster)
