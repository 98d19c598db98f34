"""Runs the commands that `millrace generate cluster` prints for a cluster that serves applications."""
import re
import shutil
import ssl
import time

import pytest
from generated import Site
from host import read
from suite import expect
from systemd_machines import HOME, HOST, shell
from workload import create_topics


def generate(line):
    """The printed commands. The hosts of these tests never die, so that includes the one that stops a host."""
    output = HOST.millrace('generate', 'cluster', *line.split()).stderr
    return re.findall(r'(?m)^  (?:# If \S+ still runs: )?([^#].*)', output)


def follow(commands):
    for command in commands:
        began = time.monotonic()
        shell(command.replace('|| break', '|| exit'))
        print(f'$ {command}    # {time.monotonic() - began:.1f} s', flush=True)


def start(network, workload):
    site = Site(network).start()
    site.run('store', 'backup')
    create_topics(site)
    workload.start(site)
    return site


def expect_servers(site, ids):
    members = site.json('quorum')['members']
    expect('the voters', ids, sorted(member['id'] for member in members if member['role'] in ('leader', 'follower')))
    expect('the nodes', ids, sorted(node['id'] for node in site.json('node', 'ls')['nodes']))
    expect('the problems', [], site.json('status')['problems'])


def test_running_hosts_are_replaced_and_removed(network, workload):
    site = start(network, workload)
    network.add('m4.example', 'm5.example')
    follow(generate('m4.example --replace m1.example'))
    expect_servers(site, [2, 3, 4])
    workload.progress()
    follow(generate('m5.example:rack-b') + generate('--remove m2.example'))
    expect_servers(site, [3, 4, 5])
    workload.progress()
    workload.stop()
    workload.compare(site)


def connect_again(site, host):
    """Existing connections outlive any change of certificates, so only new ones show a mistake."""
    shell(f'ssh root@{host} systemctl restart millrace-controller millrace-node')
    site.run('status', '--wait', '--timeout', 120)


def test_the_ca_changes_without_an_outage(network, workload):
    site = start(network, workload)
    old = shutil.copy(f'{HOME}/cluster/authority.pem', f'{HOME}/old.pem')
    follow(generate('--change-ca trust'))
    workload.progress()
    workload.stop()
    workload.start(site)  # reads authority.pem again

    for step, host in (('issue', 'm1.example'), ('finish', 'm2.example')):
        commands = generate(f'--change-ca {step}')
        follow([commands[0].replace(' '.join(site.hosts), host)])  # one host is a step ahead
        connect_again(site, host)
        workload.progress()
        follow(commands)
    connect_again(site, 'm3.example')
    workload.progress()
    workload.stop()
    workload.compare(site)

    expect('the CAs that remain', 1, read(f'{HOME}/cluster/authority.pem').count('BEGIN'))
    for port in (9092, 9093, 9644, 9645):
        ssl.get_server_certificate(('m2.example', port), ca_certs=f'{HOME}/cluster/authority.pem')
        with pytest.raises(ssl.SSLCertVerificationError):
            ssl.get_server_certificate(('m2.example', port), ca_certs=old)
