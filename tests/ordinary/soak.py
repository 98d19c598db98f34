"""Runs the load without events, and checks that the servers' memory levels off."""
import statistics
import time

from ledger import COMPACTED, TOPICS
from processes import MIB
from suite import Failure, Skip, expect

RETENTION = 'retention.ms=5m'  # so that the amount of data levels off too
MINUTES_MIN = 30
GROWTH_MAX = 1.05  # from the third quarter of the run to the last


def verify_and_forget(team):
    """False after a failure, which must not end the measurement. Then allows the records so far to expire."""
    now = time.monotonic_ns()
    try:
        team.verify()
        return True
    except Failure as failure:
        print(failure)
        return False
    finally:
        team.workload.keep(lambda _, record: record.stamp > now)


def memory_levels_off(team, minutes):
    """Prints a row per minute. The verdict is on anonymous memory, because the rest is pages of program files."""
    for topic in set(TOPICS) - {COMPACTED}:
        team.primary.run('topic', 'set', topic, RETENTION)
    servers = {f'{site.name} {server.name}': server for site in team.sites for server in site.servers}
    samples = {name: [] for name in servers}
    print('Resident/anonymous MiB of', ', '.join(servers))
    failures = 0
    begin = time.monotonic()
    for minute in range(minutes + 1):
        time.sleep(max(0, begin + 60 * minute - time.monotonic()))
        failures += not verify_and_forget(team)
        for name, server in servers.items():
            samples[name].append(server.memory('RssAnon') / MIB)
        print(f'{minute:3} min', *(f'{server.memory() / MIB:5.1f}/{samples[name][-1]:<4.1f}'
                                   for name, server in servers.items()), flush=True)
    team.suite.test('the sites stay healthy', expect, 'minutes with a failure', 0, failures)
    if minutes < MINUTES_MIN:
        raise Skip(f'a verdict needs {MINUTES_MIN} minutes')
    quarter = minutes // 4
    growth = {name: statistics.median(sizes[-quarter:]) / statistics.median(sizes[-2 * quarter:-quarter])
              for name, sizes in samples.items()}
    print('growth ', *(f'{factor - 1:^+10.1%}' for factor in growth.values()))
    expect('servers that still grow', [], [name for name, factor in growth.items() if factor > GROWTH_MAX])
