"""`status`, `doctor`, `disk`, the console and the metric agree about a sick disk, while it lasts and afterwards."""
import errno
import json
import os
import pathlib
import re
import subprocess

import topics
from api_client import Api
from cluster import await_equal, wait_until
from full_disk import SmallDisk, Writer
from ports import free_port
from processes import BIN, Cluster
from shim import SYNC, WRITE, Shim
from suite import HANG_SECONDS, expect, expect_in

UNTIL_HEALED_MS = 3_600_000
CONTROLLER_DISK_MIB = 400


def millrace(cluster, *words):
    """The output. The command knows only the nodes, as in the clients' network."""
    return subprocess.run([os.path.join(BIN, 'millrace'), '-b', cluster.bootstrap, *words], capture_output=True,
                          text=True, timeout=HANG_SECONDS, check=False).stdout


def status_with_profile(cluster):
    """The output of `status` with a profile like that of `generate cluster`."""
    profiles = pathlib.Path(cluster.directory, '.config', 'millrace', 'profiles')
    profiles.mkdir(parents=True, exist_ok=True)
    (profiles / 'shop').write_text(f'bootstrap={cluster.bootstrap}\nknown.controllers={cluster.controllers}\n')
    return subprocess.run([os.path.join(BIN, 'millrace'), '--profile', 'shop', 'status', '--timeout', '1'],
                          env={'HOME': cluster.directory}, capture_output=True, text=True, timeout=HANG_SECONDS,
                          check=False).stdout


def start(cluster):
    for server in cluster.servers:
        server.settings['http.port'] = free_port()
    return cluster.start()


def exported(server):
    """The names of the unhealthy problems, and those of the notices."""
    page = Api(server.settings['http.port']).raw('GET', '/metrics')[2].decode()
    return [set(re.findall(rf'^millrace_problem{{name="(\w+)",severity="{severity}"}} 1$', page, re.MULTILINE))
            for severity in ('unhealthy', 'notice')]


def named_by_status(cluster):
    status = json.loads(millrace(cluster, 'status', '-o', 'json'))
    names = {problem['name'] for problem in status['problems'] if problem['severity'] == 'unhealthy'}
    expect('whether status says healthy', not names, status['healthy'])
    return names


def shown_by_console(console):
    """The problems on the home page, and the states of the node's disk, the topic and its partition."""
    return ({reason['problem'] for reason in console.get('/overview')['reasons']},
            *console.column('/nodes', 'disk_state'), *console.column('/topics', 'health'),
            *console.column('/topics/orders/partitions', 'health'))


def await_healthy(cluster, console):
    await_equal('status', set(), lambda: named_by_status(cluster))
    await_equal('the console', (set(), 'online', 'healthy', 'healthy'), lambda: shown_by_console(console))
    for server in cluster.servers:
        await_equal(f'the metric of {server.name}', set(), lambda server=server: exported(server)[0])


def the_only_disk_is_full_and_then_hangs(suite):
    """The metadata records neither state, because no other node could take over."""
    cluster = Cluster(suite, 'only-disk', settings={'cluster.name': 'shop', 'num.loops': 1})
    node = cluster.nodes[0]
    shim = Shim(node)
    try:
        console = Api(start(cluster).controller_servers[0].settings['http.port'])
        topics.create(cluster, 'orders')
        writer = Writer(cluster, 'orders')
        wait_until('a write', HANG_SECONDS, lambda: writer.produce(0) == 0)
        await_healthy(cluster, console)
        expect_in('status', '\nName          shop\n', millrace(cluster, 'status'))

        shim.fail(f'{node.directory}/', WRITE, errno.ENOSPC)
        full = {'log_directory_full'}
        await_equal('status', full, lambda: writer.produce(0) and named_by_status(cluster))
        await_equal('the console', (full, 'full', 'unwritable', 'unwritable'), lambda: shown_by_console(console))
        expect('the disks of the console', ['full'], console.column('/disks', 'state'))
        expect_in('disk', ' full ', millrace(cluster, 'disk'))
        for server in cluster.servers:
            await_equal(f'the metric of {server.name}', full, lambda server=server: exported(server)[0])
        todo = millrace(cluster, 'doctor').partition('What needs doing:\n')[2].splitlines()
        expect('passed checks among what needs doing', [], [line for line in todo if line.startswith('ok ')])
        expect_in('the end of doctor', 'on node 1 is full', todo[-3])
        shim.heal()
        wait_until('a write', HANG_SECONDS, lambda: writer.produce(0) == 0)
        await_healthy(cluster, console)

        shim.fail(f'{node.directory}/', WRITE | SYNC, delay_ms=UNTIL_HEALED_MS)
        with subprocess.Popen([os.path.join(BIN, 'millrace'), '-b', cluster.bootstrap, 'produce', 'orders'],
                              stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as producer:
            try:
                producer.stdin.write(b'blocks the node\n')
                producer.stdin.close()
                for server in cluster.servers:
                    wait_until(f'the metric of {server.name}', HANG_SECONDS,
                               lambda server=server: 'log_directory_hung' in exported(server)[0])
                wait_until('status', HANG_SECONDS, lambda: 'on node 1 is hung' in status_with_profile(cluster))
                # The partition is offline once the session of the blocked node has expired.
                wait_until('the console', HANG_SECONDS, lambda: shown_by_console(console)[1:] in (
                    ('hung', 'unwritable', 'unwritable'), ('hung', 'offline', 'offline')))
            finally:
                producer.kill()
        shim.heal()
        await_healthy(cluster, console)
    finally:
        shim.heal()
        cluster.stop()


def the_disk_of_a_standby_controller_is_full(suite):
    """Only the active controller can be reached through a node."""
    disk = SmallDisk(suite, 'small-standby', CONTROLLER_DISK_MIB)
    cluster = Cluster(suite, 'full-standby', controllers=3)
    standby = cluster.controller_servers[2]
    standby.settings['metadata.log.dir'] = os.path.join(disk.path, 'controller')

    def notified_by():
        status = json.loads(millrace(cluster, 'status', '-o', 'json'))
        return [each['servers'] for each in status['problems'] if each['name'] == 'controller_disk_full']

    try:
        start(cluster)
        if json.loads(millrace(cluster, 'status', '--wait', '-o', 'json'))['controller_leader'] == 3:
            standby.stop()
            wait_until('another active controller', HANG_SECONDS, lambda: json.loads(
                millrace(cluster, 'status', '-o', 'json'))['controller_leader'] in (1, 2))
            standby.start()
            millrace(cluster, 'status', '--wait')
        expect('the servers with a full disk at first', [], notified_by())
        disk.fill(leave=1 << 20)
        await_equal('the servers with a full disk', [['controller 3']], notified_by)
        expect_in('doctor', f'warning    controller 3: {disk.path}', millrace(cluster, 'doctor'))
        expect_in('the metric', 'controller_disk_full', exported(standby)[1])
        disk.make_room()
        await_equal('the servers with a full disk', [], notified_by)
    finally:
        cluster.stop()
        disk.unmount()


def run(suite):
    suite.test('all agree that the only disk is full, and that it hangs', the_only_disk_is_full_and_then_hangs, suite)
    suite.test('status shows the full disk of a standby controller through a node',
               the_disk_of_a_standby_controller_is_full, suite)
