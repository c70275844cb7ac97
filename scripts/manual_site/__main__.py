"""Builds the manual as a site, with MkDocs and its theme Material."""

import argparse
import io
import json
import logging
import pathlib
import re
import shutil
import tempfile
from html import escape
from typing import Any

import mkdocs.commands.build
import mkdocs.config
import mkdocs.plugins
import mkdocs.structure.nav
import mkdocs.structure.toc

from scripts import dashboard, manual_links, translations
from scripts.manual_site.navigation import Entry, read_navigation
from scripts.manual_site.page import Rendered, Section, address_of, render

HERE = pathlib.Path(__file__).resolve().parent
MERMAID = HERE / "node_modules/@mermaid-js/tiny"
SUFFIXES = {"en": ".md", "zh": translations.SUFFIX}
SITE_NAMES = {"en": "Troupe manual", "zh": "Troupe 手册"}
NAVIGATION_TITLES = {"README.md": "Overview", "docs/README.md": "Contents",
                     "README.zh-CN.md": "概述", "docs/README.zh-CN.md": "目录"}
#: The theme's scripts are not used: their search needs a web server, and cannot split Chinese.
UNUSED = ("assets/javascripts/*", "assets/images/*", "assets/stylesheets/*.map", "sitemap.xml")


def language_of(path: str) -> str:
    return "zh" if path.endswith(translations.SUFFIX) else "en"


def navigation_of(root: pathlib.Path, language: str) -> list[Entry]:
    contents = f"docs/README{SUFFIXES[language]}"
    return [f"README{SUFFIXES[language]}", contents, *read_navigation(root, contents)]


def table_of_contents(sections: list[Section]) -> Any:
    top: list[Any] = []
    for section in sections:
        entry = {"name": escape(section.title), "id": section.anchor, "level": section.level,
                 "children": []}
        if section.level == 2:
            top.append(entry)
        elif section.level == 3 and top:
            top[-1]["children"].append(entry)
    return mkdocs.structure.toc.get_toc(top)


class Manual(mkdocs.plugins.BasePlugin):
    """Gives each page its content, and the navigation and texts of its language."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.pages = {str(x.relative_to(root)): render(x) for x in sorted(root.rglob("*.md"))}
        self.navigations: dict[str, Any] = {}
        #: The address of the same subject in the other language.
        self.counterparts: dict[str, str] = {}
        for translation, original in translations.originals().items():
            page, mark, anchor = original.partition("#")
            self.counterparts[translation] = address_of(page) + mark + anchor
            if not anchor:
                self.counterparts[page] = address_of(translation)

    def on_files(self, files: Any, config: Any) -> Any:
        for file in list(files):
            path = pathlib.PurePath(file.src_path)
            if any(x.match(pattern) for pattern in UNUSED for x in (path, *path.parents)):
                files.remove(file)
        return files

    def on_nav(self, nav: Any, config: Any, files: Any) -> Any:
        config["nav"] = navigation_of(self.root, "zh")
        self.navigations = {"en": nav, "zh": mkdocs.structure.nav.get_navigation(files, config)}
        return nav

    def on_page_markdown(self, markdown: str, **_: Any) -> str:
        return ""

    def on_page_content(self, html: str, page: Any, **_: Any) -> str:
        rendered = self.pages[page.file.src_path]
        # The theme inserts titles as HTML, in which <name> would be a tag.
        page.title = escape(NAVIGATION_TITLES.get(page.file.src_path, rendered.sections[0].title))
        page.toc = table_of_contents(rendered.sections)
        return rendered.html

    def on_page_context(self, context: Any, page: Any, config: Any, nav: Any) -> Any:
        path = page.file.src_path
        language = language_of(path)
        other = "en" if language == "zh" else "zh"
        config["theme"]["language"], config["site_name"] = language, SITE_NAMES[language]
        config["extra"]["homepage"] = address_of(f"README{SUFFIXES[language]}")
        context["nav"] = self.navigations[language]
        context["has_diagram"] = self.pages[path].has_diagram
        context["counterpart"] = self.counterparts.get(
            path, address_of(f"docs/README{SUFFIXES[other]}"))
        return context

    def on_post_page(self, output: str, page: Any, **_: Any) -> str:
        """The indentation of the theme's templates would be most of the site."""
        before, content, after = output.partition(page.content)
        return re.sub(r"\n\s+", "\n", before) + content + re.sub(r"\n\s+", "\n", after)


def search_index(pages: dict[str, Rendered]) -> str:
    """A script and not JSON, because a page that was opened as a file cannot fetch others."""
    rows = [{"address": f"{address_of(path)}#{section.anchor}", "language": language_of(path),
             "page": page.sections[0].title, "title": section.title,
             "text": " ".join(" ".join(section.lines).split())}
            for path, page in pages.items() for section in page.sections]
    return f"var manualSections = {json.dumps(rows, ensure_ascii=False)};\n"


def build(root: pathlib.Path, site: pathlib.Path) -> None:
    settings = {
        "site_name": SITE_NAMES["en"], "docs_dir": str(root), "site_dir": str(site),
        "use_directory_urls": False, "strict": True, "plugins": [],
        "nav": navigation_of(root, "en"), "extra_css": ["assets/manual.css"],
        "theme": {"name": "material", "custom_dir": str(HERE / "theme"), "font": False,
                  "favicon": "assets/icon.svg", "icon": {"logo": "material/book-open-variant"}}}
    config = mkdocs.config.load_config(io.BytesIO(json.dumps(settings).encode()))
    config["theme"].static_templates.clear()  # 404.html and the sitemap need a server's address.
    config["plugins"]["manual"] = manual = Manual(root)
    mkdocs.commands.build.build(config)
    assets = site / "assets"
    (assets / "sections.js").write_text(search_index(manual.pages), "utf-8")
    shutil.copy(MERMAID / "dist/mermaid.tiny.js", assets)
    (assets / "mermaid-licenses.txt").write_bytes(b"\n".join(
        (MERMAID / name).read_bytes() for name in ("LICENSE", "THIRD_PARTY_NOTICES")))
    shutil.copy(dashboard.SOURCES / "icon.svg", assets)
    for file in (site, *site.rglob("*")):  # The packages take the permissions as they are.
        file.chmod(0o755 if file.is_dir() else 0o644)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts.manual_site", description=__doc__)
    parser.add_argument("site", type=pathlib.Path, help="the folder that the site replaces")
    site = parser.parse_args().site.resolve()
    logging.basicConfig(level=logging.WARNING)
    dashboard.fetch_packages(HERE, "manual: npm cannot fetch Mermaid. Check its registry.")
    with tempfile.TemporaryDirectory(prefix="troupe-manual-") as root:
        manual_links.copy_manual(pathlib.Path(root))
        build(pathlib.Path(root), site)


if __name__ == "__main__":
    main()
