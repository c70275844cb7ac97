#!/usr/bin/env python3
"""What is in the Debian package."""

import gzip
import pathlib
import re
import tempfile
import unittest

from tests.packaging.debian import make_package, run
from tests.packaging.unit_file import SOURCE
from tests.structure.documents import anchors, broken_links
from tests.support.broker import PROGRAM, troupe
from tests.support.targets.kafka import has_private_library


class PackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="troupe-test-")
        cls.addClassCleanup(folder.cleanup)
        cls.package = make_package(folder.name, "0.1.0")
        cls.root = pathlib.Path(folder.name, "root")
        run("dpkg-deb", "-x", cls.package, cls.root)
        cls.control = pathlib.Path(folder.name, "control")
        run("dpkg-deb", "-e", cls.package, cls.control)

    def test_a_program_with_planted_faults_is_refused_whatever_the_option_says(self):
        with self.assertRaisesRegex(AssertionError, "-DTROUPE_PLANTED_FAULTS=OFF"):
            make_package(self.root.parent, "0.2.0", "CPACK_TROUPE_PLANTED_FAULTS=OFF")
        self.assertEqual([], list(self.root.parent.glob("0.2.0/*.deb")))

    def test_it_has_these_files_and_no_others(self):
        files = {"/" + str(x.relative_to(self.root)): x.stat().st_mode & 0o777
                 for x in self.root.rglob("*") if x.is_file()}
        program = files.pop("/usr/bin/troupe")
        self.assertEqual(0o755, program)
        self.assertEqual({0o644}, set(files.values()))
        # For clusters; there is none where Go is missing.
        files.pop("/usr/lib/troupe/libtroupe_raft.so", None)
        files.pop("/usr/lib/troupe/librdkafka.so.1", None)  # It has a test of its own.
        share = "/usr/share/"
        manual = {x for x in files if x.startswith(share + "doc/troupe/docs/")}
        self.assertEqual({
            "/etc/logrotate.d/troupe",
            "/etc/troupe/troupe.toml",
            "/lib/systemd/system/troupe.service",
            "/usr/lib/sysusers.d/troupe.conf",
            "/usr/lib/troupe/libgcc_s.so.1",
            "/usr/lib/troupe/libstdc++.so.6",
            share + "bash-completion/completions/troupe",
            share + "doc/troupe/CHANGELOG.md",
            share + "doc/troupe/README.md",
            share + "doc/troupe/README.zh-CN.md",
            share + "doc/troupe/changelog.gz",
            share + "doc/troupe/copyright",
            *(share + "doc/troupe/examples/" + x for x in (
                "container/Containerfile", "container/compose.yaml",
                "container/troupe-entrypoint", "container/troupe.toml", "haproxy.cfg",
                "kubernetes/troupe.yaml", "monitoring/alerts.yml",
                "monitoring/grafana.json")),
            *(f"{share}doc/troupe/examples/{x.relative_to(SOURCE / 'packaging')}"
              for x in (SOURCE / "packaging/kubernetes/chart").rglob("*.*")),
            share + "fish/vendor_completions.d/troupe.fish",
            share + "man/man1/troupe.1.gz",
            share + "man/man5/troupe.toml.5.gz",
            share + "zsh/vendor-completions/_troupe"}, set(files) - manual)

    def test_each_page_that_something_in_it_names_is_there(self):
        share = self.root / "usr" / "share"
        pages = share / "doc" / "troupe"
        self.assertEqual(
            {x.relative_to(SOURCE) for x in (SOURCE / "docs").rglob("*.md")},
            {x.relative_to(pages) for x in (pages / "docs").rglob("*.md")})
        texts = [(self.root / "etc/troupe/troupe.toml").read_text(),
                 *(gzip.decompress(x.read_bytes()).decode()
                   for x in (share / "man").rglob("*.gz"))]
        named = {x for text in texts
                 for x in re.findall(r"docs/[a-z/-]+\.md", text)}
        self.assertIn("docs/operating/security.md", named)
        for x in named:
            self.assertTrue((pages / x).is_file(), x)
        self.assertIn("/usr/share/doc/troupe/docs/operating/security.md", texts[0])

    def test_the_manual_has_no_dead_link(self) -> None:
        manual = self.root / "usr/share/doc/troupe"
        self.assertEqual([], broken_links(manual))
        self.assertIn("](../../examples/haproxy.cfg)",
                      (manual / "docs/operating/load-balancer.md").read_text())

    def test_the_manual_has_each_page_and_heading_that_the_program_and_examples_name(self) -> None:
        manual = self.root / "usr/share/doc/troupe"
        files = [self.root / "usr/bin/troupe", *(manual / "examples").rglob("*.*")]
        named = {x.decode() for file in files
                 for x in re.findall(rb"docs/[\w/.-]+\.md(?:#[\w-]+)?", file.read_bytes())}
        self.assertIn("docs/operating/rewind.md", named)
        for link in named:
            page, _, anchor = link.partition("#")
            self.assertIn(anchor, {"", *anchors((manual / page).read_text())}, link)

    def test_manuals_and_completions_are_what_the_program_prints(self):
        share = self.root / "usr" / "share"
        for file, words in (("man/man1/troupe.1.gz", ("man", "troupe")),
                            ("man/man5/troupe.toml.5.gz",
                             ("man", "troupe.toml"))):
            self.assertEqual(
                troupe(*words).stdout,
                gzip.decompress((share / file).read_bytes()).decode())
        for file, shell in (("bash-completion/completions/troupe", "bash"),
                            ("zsh/vendor-completions/_troupe", "zsh"),
                            ("fish/vendor_completions.d/troupe.fish",
                             "fish")):
            self.assertEqual(troupe("completion", shell).stdout,
                             (share / file).read_text())

    def test_what_the_operator_changes_is_a_conffile(self):
        self.assertEqual("/etc/logrotate.d/troupe\n/etc/troupe/troupe.toml\n",
                         (self.control / "conffiles").read_text())

    def test_it_depends_on_the_libraries_that_it_links(self):
        depends = run("dpkg-deb", "-f", self.package, "Depends").stdout
        for name in ("libc6", "librocksdb7.8", "libcaf-core", "systemd"):
            self.assertIn(name, depends)

    def test_it_brings_the_librdkafka_that_the_tests_have_used(self):
        if not has_private_library(PROGRAM):
            self.skipTest("this build uses Debian's librdkafka")
        self.assertTrue(has_private_library(self.root / "usr/bin/troupe"))
        depends = run("dpkg-deb", "-f", self.package, "Depends").stdout
        self.assertIn("libsasl2-2", depends)
        self.assertNotIn("librdkafka", depends)

    def test_the_program_is_stripped_and_runs(self):
        program = self.root / "usr" / "bin" / "troupe"
        self.assertIn("troupe 0.", run(program, "--version").stdout)
        self.assertNotIn(".debug_info", run("readelf", "-S",
                                            program).stdout)

    def test_maintainer_scripts_are_right_for_their_shell(self):
        for name in ("postinst", "prerm", "postrm"):
            run("sh", "-n", self.control / name)
            run("shellcheck", self.control / name)

    def test_lintian_finds_nothing(self):
        answer = run("lintian", "--allow-root", "--fail-on", "error,warning",
                     self.package, check=False)
        self.assertEqual((0, ""), (answer.returncode, answer.stdout))


if __name__ == "__main__":
    unittest.main()
