"""The chart below an application's chart. This needs only Helm, and no testbed."""
import shutil

import pytest
import yaml
from components import ROOT, write
from release import CHART, DEFAULTS, run

OWN_SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "shop"}}


@pytest.fixture
def render(tmp_path):
    shutil.copytree(ROOT / CHART, tmp_path / "charts/millrace")
    write(tmp_path / "templates/service.yaml", OWN_SERVICE)
    write(tmp_path / "Chart.yaml", {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [
        {"name": "millrace", "version": ">0.0.0", "condition": "millrace.enabled"}]})

    def kinds_and_names(**values):
        write(tmp_path / "values.yaml", {"global": {"team": "shop"}, "millrace": DEFAULTS | values})
        text = run(ROOT / "build/kubernetes/bin/helm", "template", "shop", tmp_path).stdout
        return [(item["kind"], item["metadata"]["name"]) for item in yaml.safe_load_all(text) if item]

    return kinds_and_names


def test_a_dependency_can_be_turned_off(render):
    assert render(enabled=False) == [("Service", "shop")]


def test_a_dependency_can_have_a_name_of_its_own(render):
    objects = render(enabled=True, fullnameOverride="events")
    objects.remove(("Service", "shop"))
    assert ("Service", "events") in objects
    assert all(name.startswith("events") for _, name in objects), objects
