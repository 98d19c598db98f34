"""What the generated rules do over minutes and hours, with their real durations: promtool evaluates them on made-up
series, which have a sample for each minute."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from prometheus import OWN_ALERTS, generate, generated_rules, problem_table
from suite import HANG_SECONDS, ROOT, Failure, Skip, command, expect

HOME = pathlib.Path(ROOT, 'build/promtool')
DOWNLOAD_SECONDS = 300
ACTIVE = 'kafka_controller_kafkacontroller_activecontrollercount'
# What a prometheus.yml without --name gives each target, whatever its cluster.
UNNAMED = {'role': 'node', 'namespace': 'millrace', 'strimzi_io_cluster': 'millrace', 'kafka_cluster': 'millrace'}


def find_promtool():
    """conda-forge's Prometheus lacks it. Debian's package is only unpacked, because installing it starts a server."""
    if found := shutil.which('promtool', path=f'{HOME}/usr/bin:{os.environ["PATH"]}'):
        return found
    HOME.mkdir(parents=True, exist_ok=True)
    script = ('{ apt-get download -qq promtool || apt-get download -qq prometheus; } && '
              'dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool; status=$?; rm -f ./*.deb; exit $status')
    done = subprocess.run(['sh', '-c', script], cwd=HOME, capture_output=True, text=True, check=False,
                          timeout=DOWNLOAD_SECONDS)
    if done.returncode != 0:
        shutil.rmtree(HOME)
        raise Skip(f'promtool is not installed, and apt-get cannot download it: {done.stderr.strip()}')
    return f'{HOME}/usr/bin/promtool'


def selector(name, labels):
    return name + '{' + ', '.join(f'{key}="{value}"' for key, value in labels.items()) + '}'


class Server:
    """A target that is up during `minutes`, by default always. Without `cluster` it does not know its cluster yet."""

    def __init__(self, scenario, instance, cluster=None, name=None, job='millrace', labels=None, minutes=None):
        self.scenario, self.labels = scenario, {'job': job, 'instance': instance} | (labels or {})
        self.minutes = range(scenario.last + 1) if minutes is None else minutes
        scenario.add(selector('up', self.labels), [int(minute in self.minutes) for minute in range(scenario.last + 1)])
        self.exports('millrace_build_info', 1)
        if cluster:
            self.belongs_to(cluster, name)

    def belongs_to(self, cluster, name=None, value=1):
        return self.exports('millrace_cluster_info', value, millrace_cluster=name or cluster,
                            millrace_cluster_id=cluster)

    def exports(self, metric, value, /, **labels):
        """`value` is a number, or a function of the minute that returns None while there is no series."""
        self.scenario.add(selector(metric, self.labels | labels),
                          [(value(minute) if callable(value) else value) if minute in self.minutes else None
                           for minute in range(self.scenario.last + 1)])
        return self

    def has_problem(self, name, start, end):
        return self.exports('millrace_problem', lambda minute: 1 if start <= minute < end else None, name=name,
                            severity='unhealthy')


class Scenario:
    def __init__(self, last):
        self.last, self.series, self.checks = last, [], []

    def add(self, series, values):
        self.series.append({'series': series,
                            'values': ' '.join('stale' if value is None else str(value) for value in values)})

    def gives(self, minute, expression, *samples):
        """The result has the value 1 for each of these sets of labels."""
        self.checks.append({'expr': expression, 'eval_time': f'{minute}m',
                            'exp_samples': [{'labels': selector('', labels), 'value': 1} for labels in samples]})

    def firing(self, minute, *alerts, by='millrace_cluster', ever=False):
        """Exactly these alerts fire, each once: pairs of a name without its prefix and the value of the label `by`."""
        series = 'ALERTS{alertstate="firing"}'
        self.gives(minute, f'count by (alertname, {by}) ({f"max_over_time({series}[1y])" if ever else series})',
                   *({'alertname': f'Millrace{name}', by: value} for name, value in alerts))

    def run(self, more_rules=''):
        promtool = find_promtool()
        test = {'interval': '1m', 'input_series': self.series, 'promql_expr_test': self.checks}
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            (folder / 'alerts.yml').write_text(generate('alerts'))
            (folder / 'more.yml').write_text(more_rules)
            (folder / 'test.json').write_text(json.dumps({'rule_files': ['more.yml', 'alerts.yml'], 'tests': [test]}))
            command([promtool, 'test', 'rules', str(folder / 'test.json')], HANG_SECONDS)


def clusters_are_told_apart():
    """Two clusters without names share a job and all labels."""
    scenario = Scenario(last=10)
    for instance, cluster in enumerate(('one', 'two')):
        Server(scenario, instance, cluster, labels=UNNAMED).exports(
            ACTIVE, lambda minute, cluster=cluster: int(cluster == 'one' or minute < 5)).exports(
            'millrace_queue_dead_letters', lambda minute: minute // 5, queue='jobs')
    scenario.add(selector(ACTIVE, {'job': 'kafka', 'instance': 'not-ours'}), [0] * 11)
    scenario.firing(4, ever=True)
    scenario.firing(10, ('ActiveController', 'two'), ('QueueDeadLetters', 'one'), ('QueueDeadLetters', 'two'))
    scenario.run()


def servers_are_missed_under_any_job():
    scenario = Scenario(last=10)
    Server(scenario, 'dies', 'id', 'prod', job='streams', minutes=range(3))
    Server(scenario, 'unjoined-dies', job='new', minutes=range(3))
    Server(scenario, 'never-up', job='second', labels=UNNAMED, minutes=())
    Server(scenario, 'never-up', job='second-partitions', labels=UNNAMED, minutes=())
    Server(scenario, 'bare', minutes=())
    Server(scenario, 'not-ours', job='databases', minutes=())
    scenario.firing(10, ('Down', 'prod'), ('Down', 'new'), ('Down', 'second/millrace/millrace'),
                    ('Down', 'millrace'))
    scenario.run()


def a_cluster_without_targets_is_missed():
    """The pods of two clusters vanish. kube-state-metrics shows that one of them was uninstalled."""
    scenario = Scenario(last=30)
    for name, end in (('pending', 10), ('uninstalled', 10), ('running', 31)):
        labels = {'job': 'millrace', 'instance': name, 'namespace': 'shop', 'kafka_cluster': name}
        for metric in ('up', 'millrace_build_info'):
            scenario.add(selector(metric, labels), [1] * end + [None])
        scenario.add(selector('kube_statefulset_replicas', {'namespace': 'shop', 'statefulset': f'{name}-controller'}),
                     [3] * (end if name == 'uninstalled' else 31) + [None])
    scenario.add(selector('up', {'job': 'kube-state-metrics'}), [1] * 31)
    scenario.firing(14, ever=True)
    scenario.firing(30, ('ClusterGone', 'pending.shop'), ever=True)
    scenario.run()


def outdated_servers_raise_an_alert_unless_an_update_goes_on():
    scenario = Scenario(last=70)
    for number in range(3):
        for name, end in (('skipped', 71), ('slow', 20 * (number + 1))):
            Server(scenario, f'{name}-{number}', name).exports(
                'millrace_problem', lambda minute, end=end: 1 if minute < end else None, name='restart_pending',
                severity='notice')
    Server(scenario, 'edited-0', 'edited', labels={'namespace': 'shop', 'pod': 'edited-node-0'})
    for metric, count in (('replicas', 3), ('status_replicas_updated', 0)):
        scenario.add(selector(f'kube_statefulset_{metric}', {'namespace': 'shop', 'statefulset': 'edited-node'}),
                     [count] * 71)
    scenario.firing(29, ever=True)
    scenario.firing(70, ('RestartPending', 'skipped'), ('RestartPending', 'edited'), ever=True)
    scenario.run()


def a_rolling_upgrade_raises_nothing():
    """Each controller is down for a minute and returns with this release. Later each gets a name in the same way."""
    scenario = Scenario(last=40)
    for number in range(3):
        upgraded, named = 2 + 6 * number, 22 + 6 * number
        server = Server(scenario, number, labels=UNNAMED, minutes=set(range(41)) - {upgraded, named})
        server.belongs_to('id', value=lambda minute, end=named: 1 if minute < end else None)
        server.belongs_to('id', 'prod', lambda minute, start=named: 1 if minute > start else None)
        server.exports(ACTIVE, lambda minute, number=number: int(number == (2 if minute % 20 < 12 else 0)))
    for problem in problem_table():
        if problem.during_restart:
            server.has_problem(problem.name, 2, 6)
    scenario.firing(40, ever=True)
    scenario.gives(40, 'group by (millrace_cluster) (millrace:server:info)', {'millrace_cluster': 'prod'})
    scenario.run()


def words(text):
    """Without the capitals and the markup of the manual."""
    return ' '.join(re.findall('[a-z0-9]+', text.lower()))


def each_problem_raises_its_alert():
    problems = [problem for problem in problem_table()
                if problem.unhealthy and problem.exporter != 'none' and problem.name not in OWN_ALERTS]
    rules = {rule['labels']['problem']: rule for rule in generated_rules('alerts')
             if 'problem' in rule.get('labels', {})}
    expect('the problems that have an alert', {problem.name for problem in problems}, set(rules))
    scenario = Scenario(last=33)
    sick = Server(scenario, 'sick', 'id', 'prod')
    Server(scenario, 'well', 'other')
    for problem in problems:
        texts = rules[problem.name]['annotations']
        if (words(problem.sentence) not in words(texts['summary'])
                or words(problem.remedy) != words(texts['description'])):
            raise Failure(f'the alert for {problem.name} differs from the table: {texts}')
        expect(f'the runbook for {problem.name} exists', True,
               pathlib.Path(ROOT, 'docs', texts['runbook'].partition('#')[0]).is_file())
        if problem.during_restart:
            expect(f'the severity for {problem.name}', 'warning', rules[problem.name]['labels']['severity'])
        sick.has_problem(problem.name, 0, 32)
    scenario.firing(31, *((rule['alert'].removeprefix('Millrace'), name) for name, rule in rules.items()), by='problem')
    scenario.gives(31, 'group by (millrace_cluster) (ALERTS)', {'millrace_cluster': 'prod'})
    scenario.firing(33)
    scenario.run()


def a_damaged_backup_alerts_while_status_shows_it():
    scenario = Scenario(last=42)
    server = Server(scenario, 'node').exports(ACTIVE, 1)
    server.exports('millrace_tier_damaged_reads_total', lambda minute: int(minute >= 2))
    server.exports('millrace_problem', lambda minute: 1 if 2 <= minute < 40 else None, name='backup_damaged',
                   severity='notice')
    for minute in (3, 39):
        scenario.firing(minute, ('StoreDamaged', 'millrace'))
    scenario.firing(42)
    scenario.run()


def lost_records_and_overdue_backups_alert_without_a_problem():
    scenario = Scenario(last=6)
    server = Server(scenario, 'node').exports('millrace_damaged_replicas', 1, state='lost')
    server.exports(ACTIVE, 1).exports('millrace_store_backup_overdue', 1)
    scenario.firing(6, ('NoIntactReplica', 'millrace'), ('StoreBackupOverdue', 'millrace'))
    scenario.run()


def nodes_alone_report_missing_replicas():
    scenario = Scenario(last=6)
    for instance in ('node-1', 'node-2'):
        server = Server(scenario, instance, 'id', 'prod')
        server.exports('kafka_server_replicamanager_underminisrpartitioncount', 1)
        server.exports('kafka_server_replicamanager_underreplicatedpartitions', 1)
    scenario.firing(6, ('UnderMinIsr', 'prod'), ('UnderReplicated', 'prod'))
    scenario.run()


def stalled_groups_are_found():
    """The nightly job is exempted by the manual's example."""
    manual = pathlib.Path(ROOT, 'docs/monitoring.md').read_text()
    scenario = Scenario(last=40)
    server = Server(scenario, 'node', 'id')
    allowed_minutes = 26 * 60
    for group, age_minutes, offset, lag in (
            ('dead', lambda minute: minute, 7, 1),
            ('replaying', lambda minute: 600 + minute, lambda minute: minute, lambda minute: 100 - minute),
            ('behind-a-marker', lambda _: 0, None, 1),
            ('nightly-report', lambda minute: allowed_minutes - 25 + minute, 7, lambda minute: minute)):
        for metric in ('millrace_group_lag_seconds', 'kafka_consumergroup_group_max_lag_seconds'):
            server.exports(metric, lambda minute, age=age_minutes: 60 * age(minute), group=group)
        for metric in ('millrace_group_lag', 'kafka_consumergroup_group_sum_lag'):
            server.exports(metric, lag, group=group)
        server.exports('millrace_group_oldest_unread_offset', offset, group=group)
    server.exports('millrace_group_deleted_records', lambda minute: 3 * (minute == 5), group='replaying')
    scenario.firing(15, by='group', ever=True)
    scenario.firing(25, ('GroupStalled', 'dead'), by='group', ever=True)
    scenario.firing(40, ('GroupStalled', 'dead'), ('GroupStalled', 'nightly-report'), ('LagGrows', 'nightly-report'),
                    by='group')
    scenario.run(re.search(r'```yaml\n(groups:\n[^`]*allowed_lag_seconds[^`]*)```', manual)[1])


def a_stall_outlasts_its_coordinator():
    """The group is allowed to stall in one of two clusters."""
    scenario = Scenario(last=30)
    for instance, name, minutes in (('a', 'prod', range(20)), ('b', 'prod', range(21, 31)), ('c', 'test', range(31))):
        server = Server(scenario, instance, f'id-{name}', name)
        for metric in ('kafka_consumergroup_group_max_lag_seconds', 'millrace_group_oldest_unread_offset'):
            server.exports(metric, lambda minute, minutes=minutes: 600 if minute in minutes else None, group='dead')
    scenario.add(selector('millrace:group:allowed_lag_seconds', {'group': 'dead', 'millrace_cluster': 'test'}),
                 [3600] * 31)
    for minute in (19, 20, 22, 30):
        scenario.firing(minute, ('GroupStalled', 'prod'))
    scenario.run()


def a_standby_leaves_its_copies_to_the_primary():
    """Both clusters have the same stalled group and queue. The standby is promoted in minute 30."""
    scenario = Scenario(last=50)
    for name in ('primary', 'standby'):
        server = Server(scenario, name, f'id-{name}', name)
        for metric in ('millrace_group_lag_seconds', 'kafka_consumergroup_group_max_lag_seconds',
                       'millrace_group_oldest_unread_offset', 'millrace_group_deleted_records'):
            server.exports(metric, 600, group='dead')
        server.exports('millrace_group_lag', lambda minute: minute, group='dead')
        server.exports('millrace_queue_oldest_due_seconds', 1000, queue='jobs')
        server.exports('millrace_queue_retention_used_ratio', 0.9, queue='jobs')
        server.exports('millrace_queue_deleted_jobs', lambda minute: minute, queue='jobs')
    server.exports('millrace_group_mirrored', lambda minute: 1 if minute < 30 else None, group='dead')
    server.exports('millrace_queue_mirrored', lambda minute: 1 if minute < 30 else None, queue='jobs')
    alerts = ('LagGrows', 'GroupStalled', 'GroupRecordsDeleted', 'QueueStuck', 'QueueNearRetention', 'QueueJobsDeleted')
    scenario.firing(29, *((alert, 'primary') for alert in alerts), ever=True)
    scenario.firing(50, *((alert, name) for alert in alerts for name in ('primary', 'standby')))
    scenario.run()


ALL = [clusters_are_told_apart, servers_are_missed_under_any_job, a_rolling_upgrade_raises_nothing,
       each_problem_raises_its_alert, lost_records_and_overdue_backups_alert_without_a_problem,
       nodes_alone_report_missing_replicas,
       stalled_groups_are_found, a_stall_outlasts_its_coordinator, a_standby_leaves_its_copies_to_the_primary,
       a_cluster_without_targets_is_missed, outdated_servers_raise_an_alert_unless_an_update_goes_on,
       a_damaged_backup_alerts_while_status_shows_it]
BY_NAME = {test.__name__: test for test in ALL}
