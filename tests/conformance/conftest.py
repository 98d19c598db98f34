"""With CONFORMANCE_LANES, pytest-xdist runs the parts in several processes, each with a local cluster of its own."""
import pytest


def pytest_collection_modifyitems(config, items):
    """The part `dump` reads what the others have left in the cluster, so each lane runs it after its last part."""
    others = [item for item in items if not item.name.startswith('test_part[dump')]
    config.each_lane_dumps = hasattr(config, 'workerinput') and 0 < len(others) < len(items)
    if config.each_lane_dumps:
        items[:] = others


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item, nextitem):
    item.ends_with_dump = item.config.each_lane_dumps and nextitem is None
