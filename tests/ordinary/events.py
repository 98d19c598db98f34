"""The events. Each takes the team, uses only the manual's commands, and ends with all servers started and the
applications on the primary. `Team.verify` runs after each."""
import itertools
import json
import pathlib
import secrets
import shutil

from cluster import await_equal, wait_until
from ledger import GROUP, ONE_IN_SYNC, PARTITIONS, PLAIN, TIERED, TOPICS, TRANSACTIONAL
from machines import cut_power, kill, stop
from mirror_pair import Side
from mistakes import (
    MISTAKES,
    deleted_topic,
    emptied_topic,
    mirror_verdict,
    mistyped_retention,
    removal_awaits_backup,
    start_offsets,
)
from ports import free_port
from processes import BIN
from secured_site import SecuredSite
from sick_disks import full_disk, hung_disk, slow_disk
from sites import Site
from suite import HANG_SECONDS, command, expect, expect_in
from workload import Workload, create_topics


def roll(team, site, servers, take_down):
    """Takes one server after the other down, and starts it again once the applications have worked without it."""
    for server in servers:
        take_down(server)
        team.workload.progress()
        server.start()
        site.await_healthy()


def upgrade(team):
    """Both sites roll from the previous release to this one, and raise their feature levels."""
    for site in team.shuffled(team.sites):
        site.install(BIN)
        with team.prometheus.no_page():
            roll(team, site, team.shuffled(site.controller_servers) + team.shuffled(site.nodes), stop)
        team.workload.progress()
    for site in (team.standby, team.primary):  # otherwise the standby rightly reports that it lacks the new backups
        site.run('upgrade')
        site.run('config', 'unset', 'cluster', 'min.insync.replicas')  # the first controller took it from its file
    team.verify()


def restarts(team):
    """Each server is restarted, and nobody is paged."""
    with team.prometheus.no_page():
        roll(team, team.primary, team.shuffled(team.primary.servers), stop)


def kills(team):
    """Each server is killed, and then all at once."""
    roll(team, team.primary, team.shuffled(team.primary.servers), kill)
    for server in team.shuffled(team.primary.servers):
        kill(server)
    for server in team.shuffled(team.primary.servers):
        server.start()


def reboots(team):
    """Each machine reboots, one of them after losing its power, and so does one of the standby."""
    crashing, *others = team.shuffled(team.primary.machines)
    for machine in team.shuffled([crashing, *others, team.chance.choice(team.standby.machines)]):
        if machine is crashing:
            cut_power([machine])
        else:
            machine.shut_down()
        team.workload.progress()
        machine.boot()
        team.primary.await_healthy()


def boot_two_first(team, topics, stopped_last=None):
    late, *others = team.shuffled(team.primary.machines)
    for machine in others:
        machine.boot()
    if late is stopped_last:
        # librdkafka forgets the nodes that Metadata omits, so it may know only the one that stays down. Version 2.16
        # does not always return to its bootstrap servers then (docs/kafka-users.md).
        team.workload.kill()
        team.workload.start(team.primary, topics)
    else:
        team.workload.progress(topics)
    return late


def shutdown(team):
    """All machines are shut down in one order, and boot in another."""
    machines = team.shuffled(team.primary.machines)
    for machine in machines:
        machine.shut_down()
    # With min.insync.replicas=1, the last node to stop has committed records alone, and the others must wait for it.
    boot_two_first(team, [topic for topic in TOPICS if topic != ONE_IN_SYNC], machines[-1]).boot()


def power_failure(team):
    """All machines lose their power, and one stays dead until the others have served everything."""
    cut_power(team.primary.machines)
    dead = boot_two_first(team, TOPICS)
    team.workload.compare(team.primary)
    dead.boot()


def directory_key(server):
    return 'log.dirs' if 'log.dirs' in server.settings else 'metadata.log.dir'


def new_disk(team):
    """A machine dies, and returns with an empty disk."""
    machine = team.chance.choice(team.primary.machines)
    for server in machine.servers:
        kill(server)
        shutil.rmtree(server.settings[directory_key(server)])
    team.workload.progress()
    machine.boot()
    team.primary.await_healthy()
    team.primary.prefer_leaders()  # so that the comparison reads from the new disk


def move_directory(server):
    stop(server)
    old = server.settings[directory_key(server)]
    new = server.settings[directory_key(server)] = f'{old}-moved'
    command(['cp', '-a', str(old), new], HANG_SECONDS)
    command(['sync', '--file-system', new], HANG_SECONDS)
    shutil.rmtree(old)


def moved_directories(team):
    """Each server's directory is copied to another path: one at a time, and then with the whole site stopped."""
    roll(team, team.primary, team.shuffled(team.primary.servers), move_directory)
    for server in reversed(team.primary.servers):
        move_directory(server)
    team.primary.boot()


def new_addresses(team):
    """Each server gets another address."""
    def change_address(server):
        stop(server)
        server.port = free_port()
        old, server.address = server.address, f'127.0.0.1:{server.port}'
        for key in ('listeners', 'advertised.listeners'):
            server.settings[key] = server.settings[key].replace(old, server.address)
        team.primary.bootstrap_from_addresses()
        team.write_links()

    for server in team.shuffled(team.primary.servers):
        roll(team, team.primary, [server], change_address)
        if server in team.primary.nodes:
            # A client that loses its connections returns to its bootstrap servers, so these must stay up to date.
            team.workload.stop()
            team.workload.start(team.primary)


def trims(team):
    """The older half of three topics is deleted while a node is down."""
    ledger = team.workload.ledger
    starts = {}
    for topic in (PLAIN, TIERED, TRANSACTIONAL):
        for number in range(PARTITIONS):
            old = [record.offset for record in ledger.records[topic, number] if record.stamp < team.verified]
            starts[topic, number] = old[len(old) // 2]

    def trim_without(node):
        stop(node)
        for (topic, number), offset in starts.items():
            team.primary.run('topic', 'trim', topic, '-p', number, '--before', offset, '--yes')

    def standby_starts():
        return {(topic['name'], partition['partition']): partition['start_offset']
                for topic in team.standby.json('topic', 'describe', PLAIN, TIERED, TRANSACTIONAL, '--offsets')['topics']
                for partition in topic['partitions']}

    roll(team, team.primary, [team.chance.choice(team.primary.nodes)], trim_without)
    team.primary.prefer_leaders()  # so that the comparison reads from the node that has missed the trims
    await_equal('the start offsets of the standby', starts, standby_starts)
    team.workload.keep(lambda name, record: record.offset >= starts.get(name, 0))
    ledger.starts |= starts


def overtakings(team):
    """How often a mistake has deleted records that the standby had yet to mirror."""
    return sum(len(node.says(f'event=mirror_overtaken topic={TRANSACTIONAL} ')) for node in team.standby.nodes)


def was_overtaken(team, overtakings_before):
    team.compare(team.standby)  # a standby that lags can still be overtaken
    return overtakings(team) > overtakings_before


def log_directories(site):
    return [pathlib.Path(directory) for node in site.nodes for directory in str(node.settings['log.dirs']).split(',')]


def export_overtaken_records(site):
    """Without the store, an overtaken mirror sets aside the records that it had (decision 98). Does what the notices
    then say, and returns the partition and offset of each record."""
    directories = log_directories(site)
    tails = [tail for directory in directories for tail in directory.glob(f'{TRANSACTIONAL}-*-tail-stray')]
    if not tails:
        return set()
    # The export fails if the directories have only transaction markers.
    records = map(json.loads, site.attempt('log', 'export', *directories).stdout.splitlines())
    for tail in tails:
        shutil.rmtree(tail)
    site.run('store', 'backup')
    wait_until('the notice of each partition', HANG_SECONDS, lambda: not removal_awaits_backup(site))
    site.run('store', 'repair', '--yes')
    return {(record['partition'], record['offset']) for record in records}


def mistakes(team):
    """During a rolling restart, each mistake of the runbook is made and undone, and nobody is paged."""
    before = overtakings(team)
    with team.prometheus.no_page():
        for machine, mistake in zip(itertools.cycle(team.shuffled(team.primary.machines)), team.shuffled(MISTAKES)):
            for server in machine.servers:
                stop(server)
            undo = mistake(team)
            for server in machine.servers:
                server.start()
            undo()
            team.primary.await_healthy()
    if was_overtaken(team, before):
        team.accept_mirror_loss()


def mistakes_without_store(team):
    """The store is down during two mistakes, and returns only after every server has restarted."""
    def is_in_sync(output):
        return all(len(partition['isr']) == len(partition['replicas'])
                   for topic in json.loads(output)['topics'] for partition in topic['partitions'])

    before = overtakings(team)
    with team.store.stopped():
        undos = [deleted_topic(team), team.chance.choice([emptied_topic, mistyped_retention])(team)]
        for server in team.shuffled(team.primary.servers):
            stop(server)
            team.workload.progress()
            server.start()
            team.primary.run_until_done('topic', 'describe', *TOPICS, '-o', 'json', accepts=is_in_sync)
    for undo in reversed(undos):
        undo()
    team.primary.await_healthy()
    if was_overtaken(team, before):
        export_overtaken_records(team.standby)
        team.accept_mirror_loss()


def overtaken_without_store(team):
    """A topic is emptied while the standby lags and the store is down. The standby keeps what it had mirrored."""
    standby, workload = team.standby, team.workload
    with team.store.stopped():
        workload.progress()
        with workload.lock:
            ends = [[TRANSACTIONAL, number, workload.ledger.records[TRANSACTIONAL, number][-1].offset + 1]
                    for number in range(PARTITIONS)]
        mirrored = {(number, record.offset) for (_, number), records in workload.read(standby, ends).items()
                    for record in records}
        standby.run('mirror', 'pause', 'primary', TRANSACTIONAL)
        await_equal('the mirror', 'paused', lambda: mirror_verdict(standby, TRANSACTIONAL))
        workload.progress()
        undo = emptied_topic(team)
        standby.run('mirror', 'resume', 'primary', TRANSACTIONAL)
        await_equal('the start offsets', start_offsets(team.primary), lambda: start_offsets(standby))
    undo()
    team.compare(standby)
    expect('mirrored records that were not set aside', set(), mirrored - export_overtaken_records(standby))
    team.accept_mirror_loss()


def store_key(team):
    """The store's key is replaced, and then the servers' credentials file. No server restarts."""
    store = team.store
    with store.stopped():
        store.access_key, store.secret_key = secrets.token_hex(8), secrets.token_hex(16)
    team.workload.progress()
    store.write_credentials(store.access_key, store.secret_key)
    for site in team.sites:
        site.run_until_done('doctor')
        site.run('store', 'backup')


def new_credentials(team):
    """A third site, with TLS, SCRAM and its own load, renews its certificates and changes the members' password."""
    old, new = secrets.token_hex(8), secrets.token_hex(8)
    site = SecuredSite(team.suite, team.store, old)
    workload = Workload(site.directory)
    team.suite.cleanup.callback(workload.kill)
    site.boot()
    site.await_healthy()
    secret = site.links.with_name('password')
    secret.write_text(new)
    expect_in('user create', 'sasl.member.alternate.password',
              site.attempt('user', 'create', 'member', '--password-file', secret).stderr)
    site.run('user', 'create', 'member', input=old)  # as recipes for Kafka do; it must not keep that password valid
    site.run('user', 'create', 'application', input='its-password')
    site.log_in_as('application', 'its-password')
    site.run_until_done('topic', 'create', TIERED, '--config=remote.storage.enable=true', '--dry-run')
    create_topics(site)
    workload.start(site)

    await_equal('the certificates in use', [site.issue(server) for server in site.servers],
                lambda: [site.presented_certificate(server) for server in site.servers])
    failures = [server.says('login_failed') for server in site.nodes]
    for passwords in ((old, new), (new, old), (new, '')):
        site.set_passwords(*passwords)
        for machine in team.shuffled(site.machines):
            machine.shut_down()
            workload.progress()
            machine.boot()
            site.await_healthy()
        expect('the notice', bool(passwords[1]), 'alternate.password' in site.attempt('status').stdout)
    site.await_quiet()
    workload.stop()
    workload.compare(site)
    expect('failed logins', failures, [server.says('login_failed') for server in site.nodes])
    for password, code in ((new, 0), (old, 1)):
        site.log_in_as('member', password)
        expect("the exit code with a members' password", code, site.attempt('topic', 'ls').returncode)
    for server in site.servers:
        kill(server)


def follow(site, source):
    """Makes a former source the mirror of its promoted copy."""
    site.run('mirror', 'reverse', source.name, '--yes')


def export_discarded_records(site):
    """A tiered topic has no backups, so a reversal sets aside its records that the other site never got."""
    for directory in log_directories(site):
        tails = list(directory.glob('*-tail-stray'))
        if tails:
            expect_in('the export', f'"topic":"{TIERED}"', site.run('log', 'export', directory))
        for tail in tails:
            shutil.rmtree(tail)


def failover(team):
    """The primary is lost with its applications, and the standby takes over. Then everything moves back."""
    primary, standby, workload = team.primary, team.standby, team.workload
    description = primary.description()
    cut_power(primary.machines)
    workload.kill()
    # This is the only real loss of the year: records and group offsets that may not have been copied yet.
    workload.keep(lambda _, record: record.stamp <= team.verified)
    workload.ledger.committed.clear()
    standby.run('mirror', 'failover', primary.name, '--yes')
    workload.start(standby)
    workload.compare(standby)

    primary.boot()
    primary.await_healthy()
    follow(primary, standby)
    primary.run_until_done('mirror', 'status')
    workload.stop()
    primary.run('mirror', 'promote', standby.name, '--yes')
    export_discarded_records(primary)
    workload.start(primary)
    follow(standby, primary)
    for site in team.sites:
        site.run('store', 'backup')  # a reversal shortens logs, which must not stop their backups
    await_equal('the description of the primary', description, primary.description)


def new_topics(team):
    """A topic, a queue and an automatically created topic get a record each."""
    topic, queue, automatic = names = [f'later-{len(team.later_topics) + number}' for number in range(3)]
    team.primary.run('topic', 'create', topic)
    team.primary.run('queue', 'create', queue)
    Side(team.primary.bootstrap).ask('Metadata', 12, topics=[{'name': automatic}], allow_auto_topic_creation=True)
    for name in names:
        team.primary.run_until_done('topic', 'describe', name)
        team.primary.run('produce', name, input=name)
    team.later_topics += names


def idle_applications(team):
    """An idle consumer, a topic with one replica and jobs that are scheduled for tomorrow raise no alert."""
    site = team.standby  # whose own topics are not mirrored, so that they can be deleted again
    site.run('topic', 'create', 'scratch', '--replicas', 1)
    site.run('queue', 'create', 'reminders')
    site.produce_old('scratch', 5, 100)
    site.produce_old('reminders', 5, 100, '--delay', '124h')
    with site.consumer('scratch', '--group', 'idle', '--from', 'end'):
        wait_until('the consumer', HANG_SECONDS, lambda: team.prometheus.query('millrace_group_lag{group="idle"}'))
        await_equal('the scheduled jobs', 5, lambda: team.prometheus.value('sum(millrace_queue_scheduled_jobs)'))
        # After a failover the primary has a sealed link, which rightly warns of topics that appear at its source.
        team.prometheus.await_quiet_now(site)
    site.run('queue', 'delete', 'reminders', '--yes')
    site.run('topic', 'delete', 'scratch', '--yes')


def restore_from_store(site, source):
    first, *others = site.controller_servers
    command([first.program, '--config', first.write_settings(), '--restore-from-store', source.id, '--yes'],
            HANG_SECONDS)
    site.bootstrap_from_addresses()
    for server in (first, *site.nodes):
        server.start()
    site.run_until_done('status')
    for server in others:
        server.start()
        site.run('quorum', 'add', server.settings['node.id'])
    site.await_healthy()


def restore(team):
    """A drill beside the running primary: a new site is restored from the store, and has every topic and record."""
    primary, workload = team.primary, team.workload
    workload.stop()
    primary.run('store', 'backup')
    drill = Site(team.suite, 'drill', team.store)
    restore_from_store(drill, primary)
    team.compare(drill)
    await_equal('the restored group offsets', [workload.ledger.committed[number] for number in range(PARTITIONS)],
                lambda: Side(drill.bootstrap).committed(GROUP, PLAIN))
    workload.start(primary)


IN_ANY_ORDER = [restarts, kills, reboots, shutdown, power_failure, new_disk, moved_directories, new_addresses,
                full_disk, hung_disk, slow_disk, trims, mistakes, mistakes_without_store, overtaken_without_store,
                new_topics, idle_applications, store_key, new_credentials, failover]
BY_NAME = {event.__name__: event for event in (upgrade, *IN_ANY_ORDER, restore)}


def year(chance):
    return [upgrade, *chance.sample(IN_ANY_ORDER, len(IN_ANY_ORDER)), restore]
