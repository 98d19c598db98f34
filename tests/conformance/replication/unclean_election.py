"""An operator follows `millrace status` and docs/replication.md through an unclean election, and recovers the records
that it lost. These tests belong to the part `health`."""
import glob
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import batch
from cluster import MILLRACE, Cluster, await_equal, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

TRANSACTIONAL, CONTROL = 0x10, 0x20
TOPIC = 'orders'
BEFORE = {'key': 'a', 'payload': 'on both nodes'}
LOST = {'key': 'b', 'payload': {'base64': '/wD+'}, 'headers': ['trace', '7', 'empty', None]}
AFTER = {'key': 'c', 'payload': 'after the election'}


def millrace(cluster, *words, text=''):
    return subprocess.run([MILLRACE, '-b', cluster.bootstrap, '-C', cluster.controllers, *words], input=text,
                          capture_output=True, text=True, timeout=HANG_SECONDS, check=False)


def output_of(cluster, *words, text=''):
    done = millrace(cluster, *words, text=text)
    expect(f'exit code of {words} ({done.stderr})', 0, done.returncode)
    return done.stdout


def problem(cluster, name):
    """Returns the message of that problem in `status`, or an empty text."""
    problems = json.loads(millrace(cluster, 'status', '-o', 'json').stdout)['problems']
    return next((each['message'] for each in problems if each['name'] == name), '')


def produce(cluster, *records):
    output_of(cluster, 'produce', TOPIC, '-p', '0', '-J', text=''.join(json.dumps(each) + '\n' for each in records))


def consume(cluster):
    lines = output_of(cluster, 'consume', TOPIC, '--exit', '-J').splitlines()
    return [{name: value for name, value in json.loads(line).items() if name in LOST} for line in lines]


def await_health(cluster):
    wait_until('a healthy cluster', HANG_SECONDS, lambda: millrace(cluster, 'status').returncode == 0)


def lose_the_only_complete_replica(cluster):
    output_of(cluster, 'topic', 'create', TOPIC, '-p', '1', '-r', '2', '-c', 'min.insync.replicas=1')
    produce(cluster, BEFORE)
    await_health(cluster)
    cluster.kill('node', 1)
    produce(cluster, LOST)
    cluster.kill('node', 2)
    advice = f'{TOPIC}-0 has no leader, because node 2 had all committed records and is down: start it'
    await_equal('the advice while no replica runs', advice, lambda: problem(cluster, 'partition_offline'))


def elect_the_other_replica(cluster):
    cluster.restart('node', 1)
    wait_until('the advice to elect', HANG_SECONDS,
               lambda: 'millrace leader elect' in problem(cluster, 'partition_offline'))
    expect('exit code without consent', 1, millrace(cluster, 'leader', 'elect').returncode)
    for elected in (1, 0):
        result = json.loads(output_of(cluster, 'leader', 'elect', TOPIC, '--yes', '-o', 'json'))
        expect('elected leaders', elected, result['elected'])
    produce(cluster, AFTER)


def recover_the_records(cluster):
    cluster.restart('node', 2)
    await_health(cluster)
    expect('records after the election', [BEFORE, AFTER], consume(cluster))
    (directory,) = glob.glob(f'{cluster.data[1]}/{TOPIC}-0.*-tail-stray')
    expect_in('the notice', os.path.basename(directory), problem(cluster, 'records_set_aside'))
    cluster.restart('node', 2)
    await_health(cluster)
    expect_in('the notice after a restart', os.path.basename(directory), problem(cluster, 'records_set_aside'))

    dump = ('log', 'dump', '--records', *glob.glob(f'{directory}/*.log'))
    expect_in('the dump', 'headers ["trace","7","empty",null]', output_of(cluster, *dump))
    files = json.loads(output_of(cluster, *dump, '-o', 'json'))['files']
    produce(cluster, *(record for file in files for each in file['batches'] for record in each['records']))
    expect('records after the recovery', [BEFORE, AFTER, LOST], consume(cluster))
    shutil.rmtree(directory)
    expect('the notice without the directory', '', problem(cluster, 'records_set_aside'))


def records_lost_to_an_election_can_be_produced_again():
    with tempfile.TemporaryDirectory(prefix='health-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            cluster.dev('up', '--nodes', '2', '--controllers', '1', '--port', str(cluster_port()))
            lose_the_only_complete_replica(cluster)
            elect_the_other_replica(cluster)
            recover_the_records(cluster)
        finally:
            cluster.dev('down')


def records_set_aside_need_no_transaction_index():
    data = batch.build([b'aborted'], producer_id=1, epoch=0, sequence=0, attributes=TRANSACTIONAL)
    abort = batch.build([bytes(6)], producer_id=1, epoch=0, attributes=TRANSACTIONAL | CONTROL, key=bytes(4))
    with tempfile.TemporaryDirectory(prefix=f'{TOPIC}-0.', suffix='-tail-stray', dir=BUILD) as directory:
        segment = pathlib.Path(directory, f'{0:020}.log')
        segment.write_bytes(data + (1).to_bytes(8, 'big') + abort[8:])
        command([MILLRACE, 'log', 'verify', str(segment)], HANG_SECONDS)
