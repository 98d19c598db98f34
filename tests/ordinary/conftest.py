"""The arguments of run.sh."""
import events


def pytest_addoption(parser):
    parser.addoption('--events', nargs='*', default=[])
    parser.addoption('--alerts', nargs='*')
    parser.addoption('--soak', type=int)
    parser.addoption('--list', action='store_true')


def pytest_cmdline_main(config):
    if not config.option.list:
        return None
    print(*(f'{name:20}{event.__doc__.splitlines()[0]}' for name, event in events.BY_NAME.items()), sep='\n')
    return 0
