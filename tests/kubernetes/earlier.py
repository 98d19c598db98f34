"""The previous release, from which the tests upgrade. run.sh builds its image millrace:VERSION."""
from components import ROOT
from release import CHART, Release, run

COMMITS = {"0.8.0": "e1c686be"}


def image(tag: str) -> dict:
    return {"image": {"tag": tag}}


def install(release: Release) -> None:
    """Installs the chart of the release that the values name as the image's tag."""
    run("git", "-c", f"safe.directory={ROOT}", "-C", ROOT, "archive", f"--output={release.folder}/previous.tgz",
        "--prefix=millrace/", f"{COMMITS[release.values['image']['tag']]}:{CHART}")
    release.run("tar", "-xf", "previous.tgz")
    release.install(chart="./millrace")


def tags(release: Release, role: str = "") -> set[str]:
    return {pod["spec"]["containers"][0]["image"].split(":")[1] for name, pod in release.servers().items()
            if role in name}
