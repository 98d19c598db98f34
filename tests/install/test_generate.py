"""The files of `millrace generate cluster`. recipe.py runs a cluster from them.    test_generate.py PROGRAMS"""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

PROGRAMS = pathlib.Path(sys.argv.pop(1)).resolve()
HOSTS = "c.example:r1 b.example:r2 192.0.2.1:r3"


class Generate(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="millrace generate "))
        self.addCleanup(shutil.rmtree, self.home)
        self.hosts = self.home / "cluster/hosts"

    def files(self) -> dict[str, str]:
        return {str(path.relative_to(self.home)): path.read_text() for path in self.home.rglob("*") if path.is_file()}

    def generate(self, line: str, error: str = "", folder: str = ".") -> set[str]:
        """Returns the files that have changed. After an error, there must be none."""
        before = self.files()
        done = subprocess.run([PROGRAMS / "millrace", "generate", "cluster", *line.split()], cwd=self.home / folder,
                              env={"HOME": str(self.home)}, capture_output=True, text=True, timeout=120, check=False)
        changed = {name.removeprefix("cluster/") for name, _ in before.items() ^ self.files().items()}
        self.assertIn(done.returncode, (1, 2) if error else (0,), done.stderr)
        self.assertIn(error, done.stderr)
        self.assertFalse(error and changed)
        return changed

    def test_a_second_run_changes_only_what_it_is_asked_to(self) -> None:
        self.assertIn(".config/millrace/profiles/prod", self.generate(HOSTS))
        self.assertEqual({path.stat().st_mode & 0o077 for path in self.home.rglob("*")}, {0})
        self.assertEqual(self.generate(HOSTS + " --name prod"), set())
        self.generate("s.example:r1 --name staging", "would join the cluster")
        with (self.hosts / "b.example/authority.pem").open("a") as file:
            file.write("another CA\n")
        self.assertEqual(self.generate("--renew b.example"), {"hosts/b.example/server.pem"})
        self.assertEqual(self.generate("--renew", folder="cluster"),
                         {f"hosts/{host.name}/server.pem" for host in self.hosts.iterdir()})
        self.assertEqual(self.generate("--name mine"), {".config/millrace/profiles/mine"})
        # A restore changes the cluster's id, and an administrator's machine may reach only the nodes.
        self.assertNotRegex((self.home / ".config/millrace/profiles/prod").read_text(), "(?m)^(cluster.id|controllers)")
        self.generate("b.example:r9", "is in the rack r2")
        self.generate(HOSTS + " --dir second", "the profile prod already exists")

    def test_an_added_node_inherits_edits(self) -> None:
        self.generate(HOSTS)
        for path in self.hosts.glob("*/node.properties"):
            path.write_text(path.read_text().replace("listeners=", "listeners = \\\n  ") + "num.partitions=9")
        added = {f"hosts/d.example/{name}" for name in ("node.properties", "server.pem", "authority.pem")}
        self.assertEqual(self.generate("d.example:r1"), added | {"prometheus/prometheus.yml"})
        self.assertEqual((self.hosts / "d.example/node.properties").read_text().splitlines()[-6:],
                         ["log.dirs=/var/lib/millrace/node", "num.partitions=9", "listeners=CLIENTS://:9092",
                          "advertised.listeners=CLIENTS://d.example:9092", "node.id=4", "broker.rack=r1"])
        (self.home / "cluster/prometheus/prometheus.yml").write_text("edited")
        self.assertNotIn("prometheus/prometheus.yml", self.generate("e.example:r1"))

    def test_the_servers_accept_every_size(self) -> None:
        for name, hosts, controllers in (("one", "a:1", "a"), ("two", "a:1 b:2", "a"), ("flat", "a:1 b:1 c:1", "abc"),
                                         ("five", "a:1 b:1 c:2 d:2 e:3", "ace")):
            self.generate(f"{hosts} --dir {name} --name {name}")
            folder = self.home / name / "hosts"
            self.assertEqual({path.parent.name for path in folder.glob("*/controller.properties")}, set(controllers))
            for path in folder.glob("a/*.properties"):
                path.write_text(path.read_text().replace("/etc/millrace", ".").replace("/var/lib/millrace", "."))
                subprocess.run([PROGRAMS / f"millrace-{path.stem}", "--config", path, "--check-config"], env={},
                               cwd=path.parent, stdout=subprocess.DEVNULL, timeout=120, check=True)

    def test_a_store_is_added_but_not_replaced(self) -> None:
        self.generate(HOSTS)
        for name in ("keys", "others"):
            (self.home / name).write_text(f"[default]\naws_access_key_id={name}\naws_secret_access_key=x\n")
        self.assertEqual(len(self.generate("--store s3://one --store-region r --store-credentials keys")), 9)
        self.assertIn("log.remote.backup.enable=true", (self.hosts / "b.example/controller.properties").read_text())
        self.assertIn("hosts/d.example/s3.credentials", self.generate("d.example:r1"))
        self.generate("--store s3://two", "already has remote.storage.url")
        self.generate("--store s3://one --store-credentials others", "has other credentials")

    def test_own_certificates_are_verified(self) -> None:
        for name in ("own", "foreign"):
            self.generate(f"a:1 b:2 --dir {name} --name {name}")
        pem, other, foreign = ((self.home / path / "server.pem").read_text()
                               for path in ("own/hosts/a", "own/hosts/b", "foreign/hosts/a"))
        key, certificate = pem.split("\n\n")
        self.generate("a:1 --certificates own", "cannot read own/a.pem")
        for text, error in ((other, "mismatch"), (foreign, "issuer"), (certificate, "no unencrypted private key"),
                            (key, "no certificate"), (f"{key}\n{other}", "does not belong")):
            (self.home / "own/a.pem").write_text(text)
            self.generate("a:1 --certificates own", error)
        for name, text in (("a.pem", certificate), ("a.key", key + "\n"), ("b.pem", other)):
            (self.home / "own" / name).write_text(text)
        self.assertNotIn("authority.key", self.generate("a:1 --certificates own"))
        self.generate("b:2", "has no authority.key")
        self.generate("b:2 --certificates own")
        self.assertEqual([(self.hosts / host / "server.pem").read_text() for host in "ab"], [pem, other])
        self.generate("--dir own --renew")
        shutil.copy(self.home / "own/hosts/b/server.pem", self.home / "own/b.pem")
        self.assertEqual(self.generate("--certificates own"), set())
        self.assertEqual(self.generate("--certificates own --renew"), {"hosts/b/server.pem"})

    def test_mistakes_write_nothing(self) -> None:
        for word in ("a", "a:", ":r", "a:9092", "../a:r", "a,b:r", "a:r:s"):
            self.generate("good:r " + word, "is not HOST:RACK")
        for line, error in (("a:1 A:2", "listed twice"), ("", "no cluster"), ("a:1 --renew", "no cluster"),
                            ("a:1 --store bucket", "neither"), ("a:1 --store-region r", "need --store"),
                            ("a:1 --store s3://b --store-credentials /dev/null", "aws_access_key_id"),
                            ("a:1 --dir .", "exists, but"), ("a:1 --dir no/such", "cannot use"),
                            ("a:1 --name ../x", "not a profile name")):
            self.generate(line, error)


unittest.main()
