"""docs/runbooks/full-disk.md: one topic fills the disks of all machines, which the controllers share with the nodes."""
import contextlib
import subprocess

from generated import Site
from runbook import Runbook
from suite import expect
from systemd_machines import HOME, HOST, shell
from workload import create_topics

DISK_MIB = 256


@contextlib.contextmanager
def flood():
    """`timeout` passes the signal on to the whole pipeline."""
    script = 'yes "$(printf %0100000d 0)" | exec millrace produce clicks'
    with subprocess.Popen(['timeout', '600', 'sh', '-c', script], env=HOST.environment, cwd=HOME) as producer:
        try:
            yield
        finally:
            producer.terminate()


def expect_largest_topics(site):
    rows = [row for row in site.json('disk', '--topics')['topics'] if row['node'] == 1]
    sizes = [row['bytes'] for row in rows]
    expect('the sizes of the ten largest topics', sorted(sizes, reverse=True)[:10], sizes)
    expect('the largest topic', ('clicks', 3), (rows[0]['topic'], rows[0]['replicas']))
    assert DISK_MIB / 3 < sizes[0] / (1 << 20) < DISK_MIB


def test_full_disk(network, workload):
    site = Site(network)
    for host in site.hosts:
        shell(f'ssh root@{host} mount -t tmpfs -o size={DISK_MIB}m,uid=millrace,gid=millrace,mode=750 none '
              '/var/lib/millrace')
    site.start()
    create_topics(site)
    site.run('topic', 'create', 'clicks', '--partitions', 3, '--config=segment.bytes=8MiB',
             '--config=file.delete.delay.ms=0')
    workload.start(site)

    page = Runbook('full-disk')
    page.values = {'20GiB': '16MiB', '20 GiB': '16 MiB', 'on node 1': 'on node ...'}  # any may fill first
    with flood():
        page.follow('Signs', wait=True)
        page.follow('1.')
        expect_largest_topics(site)
    page.follow('2.', 'Check')
    page.expect_all_followed()
    workload.progress()
    workload.stop()
    workload.compare(site)
