"""Renders one page of the manual as a repository viewer does.

MkDocs' own parser differs from CommonMark, for example in code blocks within lists.
"""

import dataclasses
import html
import pathlib
import re
import urllib.parse
from typing import Any

import markdown_it
import pygments  # type: ignore[import-untyped]
import pygments.formatters  # type: ignore[import-untyped]
import pygments.lexers  # type: ignore[import-untyped]
import pygments.util  # type: ignore[import-untyped]

from scripts.manual_site.tables import fit_tables

PARSER = markdown_it.MarkdownIt("commonmark").enable("table")
Token = Any


@dataclasses.dataclass
class Section:
    """A heading, with the plain text up to the next one."""

    level: int
    title: str
    anchor: str
    lines: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(frozen=True)
class Rendered:
    html: str
    sections: list[Section]
    has_diagram: bool


def address_of(path: str) -> str:
    """The name of the HTML file that MkDocs makes of a Markdown file."""
    return re.sub(r"(^|/)README\.md$", r"\1index.md", path).removesuffix(".md") + ".html"


def site_link(link: str) -> str:
    parts = urllib.parse.urlsplit(link)
    if parts.scheme or not parts.path.endswith(".md"):
        return link
    return parts._replace(path=address_of(parts.path)).geturl()


def plain_text(inline: Token) -> str:
    return "".join(" " if x.type == "softbreak" else x.content for x in inline.children
                   if x.type != "html_inline")


def new_anchor(title: str, sections: list[Section]) -> str:
    anchor = base = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    taken = {x.anchor for x in sections}
    repeats = 0
    while anchor in taken:
        repeats += 1
        anchor = f"{base}-{repeats}"
    return anchor


def code_block(code: str, language: str) -> str:
    if language == "mermaid":
        return f'<div class="diagram">{html.escape(code)}</div>\n'
    try:
        lexer = pygments.lexers.get_lexer_by_name(language or "text")
    except pygments.util.ClassNotFound:
        lexer = pygments.lexers.get_lexer_by_name("text")
    return str(pygments.highlight(code, lexer, pygments.formatters.HtmlFormatter(wrapcode=True)))


def render(file: pathlib.Path) -> Rendered:
    tokens: list[Token] = PARSER.parse(file.read_text("utf-8"))
    if not tokens or tokens[0].tag != "h1":
        raise SystemExit(f"{file.name} does not begin with a title")
    sections: list[Section] = []
    has_diagram = False
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            title = plain_text(tokens[index + 1])
            sections.append(Section(int(token.tag[1]), title, new_anchor(title, sections)))
            token.attrSet("id", sections[-1].anchor)
        elif token.type == "inline":
            if tokens[index - 1].type != "heading_open":
                sections[-1].lines.append(plain_text(token))
            for link in (x for x in token.children if x.type == "link_open"):
                link.attrSet("href", site_link(link.attrGet("href")))
        elif token.type == "fence":
            if token.info == "mermaid":
                has_diagram = True
            else:
                sections[-1].lines.append(token.content)
            token.type, token.content = "html_block", code_block(token.content, token.info)
    content = PARSER.renderer.render(fit_tables(tokens), PARSER.options, {})
    return Rendered(content, sections, has_diagram)
