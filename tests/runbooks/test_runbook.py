"""The comparison of a page's output with a command's."""
import pytest
from runbook import shows


@pytest.mark.parametrize(('shown', 'printed', 'agree'), [
    ('Healthy', 'Unhealthy: node 2 is fenced', False),
    ('Unhealthy: node 2 is fenced; ...', 'Unhealthy: node 2 is fenced; 28 partitions are under-replicated', True),
    ('Unhealthy: node 2 is fenced; ...', 'Unhealthy: node 3 is fenced; 28 partitions are under-replicated', False),
    ('28 partitions of 1.5 GiB, 12 s ago', '7 partitions of 801 B, 0.3 s ago', True),
    ('Cluster vB-PjPC_T0G1ukENYdRD-w', 'Cluster 7OBDdVznRYmbAxC4FWnksw', True),
    (' 2  m2.example:9092  fenced   0', '2 m2.example:9092 fenced 13', True),
    (' 2  m2.example:9092  fenced   0', '2 m2.example:9092 online 0', False),
    (' 2  m2.example:9092  fenced   0', '2 m3.example:9092 fenced 0', False),
    ('Nodes         3 of 3 online', 'Nodes         2 of 3 online', False),
], ids=range(9))
def test_shows(shown, printed, agree):
    assert shows(shown, printed) == agree
