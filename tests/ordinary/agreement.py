"""Whether the command, the console and Prometheus give one verdict on a site."""
import contextlib
import http.client
import json

from cluster import await_equal
from prometheus import OWN_ALERTS, problem_table
from suite import HANG_SECONDS

# The alert for overdue backups leaves a node to this one, if it fires there.
COVERED_BY = {'MillraceUploadsOverdue': 'backup_overdue'} | {alert: name for name, alert in OWN_ALERTS.items()}
# The servers report these after minutes, but the alerts here fire at once.
REPORTED_LATER = {'mirror_stalled', 'store_unusable'}
# Without an active controller, the console says just that.
IMPLIED_BY_NO_CONTROLLER = {'no_quorum', 'controller_unreachable'}


def console_overview(site):
    controller = next(server for server in site.controller_servers if server.runs())
    connection = http.client.HTTPConnection('127.0.0.1', controller.settings['http.port'], HANG_SECONDS)
    with contextlib.closing(connection):
        connection.request('GET', '/api/v1/overview')
        return json.load(connection.getresponse())


def disagreement(prometheus, site, wanted):
    """None if all name the same problems, among them `wanted`, and say Healthy only without one. Otherwise their
    views. Prometheus cannot know what only a client sees, nor what an active controller exports if there is none."""
    status = json.loads(site.poll('status', '--controllers', site.controllers, '-o', 'json').stdout or '{}')
    overview = console_overview(site)
    alerts = prometheus.alerts(site)
    views = {'status': {problem['name'] for problem in status.get('problems', []) if problem['severity'] != 'notice'},
             'console': {reason['problem'] for reason in overview.get('reasons', [])},
             'metrics': {row['metric']['name'] for row in
                         prometheus.query(f'millrace_problem{{site="{site.name}", severity="unhealthy"}}')},
             'alerts': {labels.get('problem') or COVERED_BY.get(labels['alertname']) for labels in alerts} - {None}}
    has_quorum = all(labels['alertname'] != 'MillraceActiveController' for labels in alerts)
    exported = {problem.name for problem in problem_table()
                if problem.exporter == 'server' or (problem.exporter == 'active controller' and has_quorum)}
    names = views['status']
    views['alerts'] -= REPORTED_LATER - names
    shown = names if has_quorum else names - IMPLIED_BY_NO_CONTROLLER
    agreed = (views['console'] == shown and views['metrics'] == views['alerts'] == names & exported
              and status.get('healthy') == overview.get('healthy') == (not names))
    return None if agreed and (names >= wanted if wanted else not names) else views


def await_agreement(prometheus, site, problems=(), meanwhile=lambda: None):
    """Without `problems`, the verdict must be Healthy."""
    def look():
        meanwhile()
        return disagreement(prometheus, site, set(problems))

    await_equal(f'the views of {site.name}, which should have {sorted(problems) or "no problem"}', None, look)
