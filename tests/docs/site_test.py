#!/usr/bin/env python3
"""Builds the manual's site, checks its links, and uses it in a browser without a web server."""

import html
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

from tests.admin.dashboard.browser import Browser
from tests.support.broker import PROGRAM, Broker
from tests.support.paths import ROOT

#: The cells that reach beyond the page, or have 12 words of prose in a column of under 12 em.
UNREADABLE_CELLS = """[...document.querySelectorAll('article td')].filter(cell => {
  const prose = [...cell.childNodes].filter(x => x.nodeName !== 'CODE').map(x => x.textContent);
  const box = cell.getBoundingClientRect();
  return box.right > cell.closest('article').getBoundingClientRect().right + 1
    || prose.join(' ').match(/[a-z]\\S*/gi)?.length >= 12
      && box.width < 12 * parseFloat(getComputedStyle(cell).fontSize);
}).map(cell => cell.parentNode.innerText)"""


def setUpModule():
    global site, pages
    site = pathlib.Path(unittest.enterModuleContext(
        tempfile.TemporaryDirectory(prefix="troupe-test-"))) / "site"
    subprocess.run([sys.executable, "-m", "scripts.manual_site", site], cwd=ROOT, check=True)
    pages = {x: x.read_text() for x in site.rglob("*.html")}


class Files(unittest.TestCase):
    def test_every_link_and_image_leads_to_a_file_and_a_heading_of_the_site(self):
        self.assertEqual(len(list(ROOT.glob("docs/**/*.md"))),
                         len(list(site.glob("docs/**/*.html"))))
        anchors = {page: {"", *re.findall(r' id="([^"]*)"', text)} for page, text in pages.items()}
        links = {(page if link[0] == "#" else page.parent, html.unescape(link))
                 for page, text in pages.items()
                 for link in re.findall(r'<\w+ [^<>]*?(?:href|src)="([^":]+)"', text)}
        broken = []
        for base, link in links:
            path, _, anchor = urllib.parse.unquote(link).partition("#")
            target = (base / path).resolve()
            if not (target.is_file() and target.is_relative_to(site)
                    and anchor in anchors.get(target, {""})):
                broken.append(f"{base.relative_to(site)}: {link}")
        self.assertEqual([], broken)

    def test_no_page_embeds_anything_from_the_network(self):
        self.assertEqual([], [x for text in pages.values() for x in re.findall(
            r'<(?!a )\w+ [^<>]*(?:href|src)="(?:\w+:)?//[^"]*"', text)])

    def test_a_link_to_a_source_names_the_file_and_one_to_an_example_opens_it(self):
        self.assertIn("<code>shard/log.capnp</code> in the source tree",
                      pages[site / "docs/formats/log.html"])
        self.assertIn('href="../../examples/haproxy.cfg"',
                      pages[site / "docs/operating/load-balancer.html"])


class FromTheDashboard(unittest.TestCase):
    def test_an_installed_program_serves_the_site_with_its_search_and_diagrams(self):
        prefix = site.parent / "installed"
        (prefix / "bin").mkdir(parents=True)
        (prefix / "bin/troupe").symlink_to(PROGRAM)
        (prefix / "share/doc/troupe").mkdir(parents=True)
        (prefix / "share/doc/troupe/html").symlink_to(site)
        broker = self.enterContext(
            Broker(http=True, env={"TROUPE_LAUNCHER": str(prefix / "bin/troupe")}))
        browser = self.enterContext(Browser())
        address = f"http://127.0.0.1:{broker.http_port}/"
        browser.open(address)
        for other_language, title in (("中文", "Troupe manual"), ("English", "Troupe 手册")):
            link = browser.wait_for("document.querySelector('nav a[href^=manual]')?.href")
            browser.click(other_language)
            browser.wait_for(f"document.querySelector('nav a[href^=manual]').href !== '{link}'")
            browser.open(link)
            browser.wait_for_text(title)
            browser.open(address)
        browser.open(address + "manual/docs/internals/architecture.html")
        browser.wait_for("!!document.querySelector('article svg[aria-roledescription]')")
        browser.fill("#query", "auditor")
        browser.wait_for("!!document.querySelector('#results a[href*=audit]')")
        self.assertEqual([], browser.complaints)
        self.assertEqual([], [x for x in browser.received if not x.startswith((address, "data:"))])


class InABrowser(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())

    def tearDown(self):
        complaints, self.browser.complaints = self.browser.complaints, []
        self.assertEqual([], complaints)
        self.assertEqual([], [x for x in self.browser.received
                              if not x.startswith((site.as_uri(), "data:"))])

    def open(self, page):
        self.browser.open((site / page).as_uri())

    def wait_for_page(self, page):
        self.browser.wait_for(f"location.pathname.endsWith({json.dumps('/site/' + page)})"
                              " && document.readyState === 'complete'")

    def search(self, page, words):
        self.open(page)
        self.browser.fill("#query", words)
        self.browser.wait_for("!document.getElementById('summary').hidden")
        links = self.browser.run("[...document.querySelectorAll('#results a')].map(x => x.href)")
        return [urllib.parse.unquote(x).removeprefix(f"file://{site}/") for x in links]

    def test_an_english_search_finds_the_guide_and_enter_opens_it(self):
        self.search("docs/reference/sql.html", "rewinding sources")
        self.browser.press("Enter")
        self.wait_for_page("docs/operating/rewind.html")

    def test_a_chinese_search_needs_no_spaces(self):
        self.assertEqual("docs/operating/production.zh-CN.html#内核参数",
                         self.search("README.zh-CN.html", "修改内核的参数")[0])

    def test_a_setting_is_found_from_a_page_in_either_language(self):
        for page in ("index.html", "README.zh-CN.html"):
            self.assertIn("docs/reference/configuration.html#storage",
                          self.search(page, "storage.flush_interval"))

    def test_a_search_without_a_match_says_so(self):
        self.assertEqual([], self.search("index.html", "<xyzzy(*"))
        self.browser.wait_for_text("No matching documents")

    def test_the_language_switch_keeps_the_subject_and_changes_the_navigation(self):
        self.open("docs/operating/production.html")
        self.browser.click("中文")
        self.wait_for_page("docs/operating/production.zh-CN.html")
        self.browser.click_element(
            "document.querySelector('.md-nav--primary [href=\"upgrade.zh-CN.html\"]')")
        self.wait_for_page("docs/operating/upgrade.zh-CN.html")
        self.browser.click("English")
        self.wait_for_page("docs/operating/upgrade.html")

    def test_the_switch_of_an_untranslated_page_leads_to_the_chinese_contents(self):
        self.open("docs/reference/sql.html")
        self.browser.click("中文")
        self.wait_for_page("docs/README.zh-CN.html")

    def test_the_code_of_a_step_stays_within_the_step(self):
        self.open("docs/operating/backup.html")
        self.assertEqual(1, self.browser.run("document.querySelectorAll('article ol').length"))
        self.assertIn("troupe ctl backup", self.browser.run(
            "document.querySelector('article ol > li pre').innerText"))

    def test_the_contents_of_a_page_repeat_its_headings_with_their_angle_brackets(self):
        self.open("docs/reference/configuration.html")
        headings, contents = (self.browser.run(
            f"[...document.querySelectorAll('{selector}')].map(x => x.textContent.trim())")
            for selector in ("article :is(h2, h3)", ".md-sidebar--secondary a"))
        self.assertIn("[listeners.tcp.<name>]", headings)
        self.assertEqual(headings, contents)

    def test_a_setting_is_followed_by_its_description_at_the_width_of_the_page(self):
        self.open("docs/reference/configuration.html")
        source = (ROOT / "docs/reference/configuration.md").read_text()
        key, description = re.search(r"(?m)^\| `(idle_timeout)` \|.*\| (.+) \|$", source).groups()
        self.assertRegex(self.browser.text(), rf"\n{key}\t.*\n{re.escape(description)}\n")
        self.assertEqual(len(re.findall(r"(?m)^\| `", source)), self.browser.run(
            "[...document.querySelectorAll('article td:last-child')]"
            ".filter(x => x.offsetWidth > 0.9 * x.closest('article').offsetWidth).length"))

    def test_no_table_of_the_reference_is_cut_off_or_squeezes_its_sentences(self):
        references = sorted(site.glob("docs/reference/*.html"))
        self.assertTrue(references)
        for page in references:
            with self.subTest(page.name):
                self.open(page)
                self.assertEqual([], self.browser.run(UNREADABLE_CELLS)[:3])

    def test_every_diagram_is_drawn(self):
        counts = {x: x.read_text().count("```mermaid") for x in ROOT.glob("docs/**/*.md")}
        self.assertTrue(any(counts.values()))
        for page, count in counts.items():
            if count:
                self.open(page.relative_to(ROOT).with_suffix(".html"))
                self.browser.wait_for("document.querySelectorAll('.diagram > svg[viewBox]')"
                                      f".length === {count}")
                self.assertNotIn("Syntax error", self.browser.text(), page)


if __name__ == "__main__":
    unittest.main()
