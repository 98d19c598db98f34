"""The arguments of run.sh: see README.md."""


def pytest_addoption(parser):
    parser.addoption('--texts', nargs='*', default=[])
    for flag in ('--local-bundle', '--both-themes', '--screenshots', '--readme'):
        parser.addoption(flag, action='append_const', const=flag, dest='driver_flags', default=[])
