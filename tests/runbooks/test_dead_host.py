"""docs/runbooks/dead-host.md: two machines die under load, one after the other, and both are replaced."""
from generated import Site
from runbook import Runbook
from suite import expect
from workload import create_topics

COMMANDS_MAX = 10


def test_dead_host(network, workload):
    site = Site(network).start()
    create_topics(site)
    workload.start(site)
    page = Runbook('dead-host')

    network.cut_power('m2.example')
    page.follow('Signs', wait=True)
    workload.progress()
    network.add('m4.example')
    assert page.count('1.', '2.', '3.', '4.', '5.', 'Check') <= COMMANDS_MAX
    page.follow('1.', '2.', '3.', '4.', '5.', 'Check')
    site.expect_production_ready()
    expect('notices', [], site.json('status')['problems'])

    # The cluster now depends on the new machine's node and controller.
    network.cut_power('m3.example')
    workload.progress()
    network.add('m3.example')
    page.follow('A new machine with the same name')
    site.expect_production_ready()
    page.expect_all_followed()
    expect('the nodes', [1, 3, 4], [node['id'] for node in site.json('node', 'ls')['nodes']])

    # Only the two new machines are left to serve what was acknowledged.
    network.cut_power('m1.example')
    workload.progress()
    workload.stop()
    workload.compare(site)
