"""MkDocs hooks that build the site from Markdown that is written to be read in the repository.

PRYVD names the program whose man pages become the command reference. Any warning fails the build.
"""

import html
import logging
import os
import pathlib
import re
import subprocess
import urllib.parse

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.pages import Page

ROOT = pathlib.Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
MAX_GUIDE_WORDS = 10_000
LINK = re.compile(r"\[([^\]]+)\]\(([^)\s]+)\)")
LIST_ITEM = re.compile(r"\s*(-|\d+\.) ")

log = logging.getLogger("mkdocs.hooks")


def on_config(config: MkDocsConfig) -> None:
    """Each section of the index becomes a tab, and each row of its table a group of pages."""
    config.nav = [{"Home": "README.md"}, {"Tutorial": "tutorial.md"}]
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        title, *lines = section.splitlines()
        entries = []
        for line in lines:
            pages = [{text: path} for text, path in LINK.findall(line)]
            if pages and line.startswith("|"):
                entries.append({line.split("|")[1].strip(): pages})
            else:
                entries += pages
        config.nav.append({title: entries})


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    path = page.file.src_uri
    if "/" in path and page.parent is None:
        log.warning("docs/%s is missing from the index, docs/README.md", path)
    return re.sub(r"<!-- man: (\S+) -->", lambda found: from_man_page(found[1]), from_github(markdown))


def on_post_build(config: MkDocsConfig) -> None:
    check_links(pathlib.Path(config.site_dir).resolve())
    words = sum(len(page.read_text().split()) for page in [DOCS / "tutorial.md", *DOCS.glob("guides/*.md")])
    if words >= MAX_GUIDE_WORDS:
        log.warning("The tutorial and the guides have %d words. Move details to the reference.", words)


def from_github(markdown: str) -> str:
    """Python-Markdown needs blank lines around tables and before lists, and allows only a language after a fence."""
    lines = [""]
    is_code = False
    for line in markdown.splitlines():
        previous = lines[-1]
        if line.startswith("```"):
            is_code = not is_code
            line = line.split()[0].replace("yml", "yaml")
        elif not is_code:
            starts_list = LIST_ITEM.match(line) and not LIST_ITEM.match(previous)
            if starts_list or line.startswith("|") != previous.startswith("|"):
                lines.append("")
        lines.append(line)
    return "\n".join(lines)


def from_man_page(name: str) -> str:
    """Converts the macros that ManText.cs writes."""
    roff = subprocess.check_output([os.environ["PRYVD"], "man", name], text=True, timeout=60)
    parts = []
    previous = ""
    for macro, text in re.findall(r"^\.(\w+)\s(.*?)(?=^\.|\Z)", roff[roff.index(".SH DESCRIPTION"):], re.M | re.S):
        text = unescape(text.strip())
        if macro == "SH":
            parts.append(f"\n## {text.capitalize()}")
        elif macro == "SS":
            command = " ".join(word for word in text.split()[1:] if word.islower())
            parts.append(f"\n### {command}\n`{text}`")
        elif macro == "PP":
            parts.append(f"\n{as_prose(text)}")
        elif macro == "TP":
            if previous != "TP":
                parts.append("\n| name | meaning |\n|---|---|")
            term, _, meaning = text.partition("\n")
            parts.append(f"| `{term}` | {as_prose(meaning)} |")
        elif macro == "EX":
            parts.append(f"```sh\n{text}\n```")
        elif macro not in ("RS", "EE", "RE"):
            log.warning("man %s uses the unknown macro .%s", name, macro)
        previous = macro
    return "\n".join(parts)


def unescape(roff: str) -> str:
    characters = {"e": "\\", "-": "-", "(aq": "'"}
    return re.sub(r"\\(e|-|\(aq|&|f[BIR])", lambda found: characters.get(found[1], ""), roff)


def as_prose(text: str) -> str:
    return re.sub(r"[\\`*_|\[]", r"\\\g<0>", html.escape(text, quote=False))


def check_links(site: pathlib.Path) -> None:
    """MkDocs 1.4 checks neither anchors nor the other files that link into the manual."""
    anchors = {page: set(re.findall(r' id="([^"]+)"', page.read_text())) for page in site.rglob("*.html")}
    for source in [*ROOT.glob("*.md"), *ROOT.glob("examples/*/README.md"), *DOCS.rglob("*.md")]:
        for _, link in LINK.findall(re.sub(r"^```.*?^```", "", source.read_text(), flags=re.M | re.S)):
            url = urllib.parse.urlsplit(link)
            if url.scheme:
                continue
            target = (source.parent / url.path).resolve() if url.path else source
            is_valid = target.exists()
            if is_valid and url.fragment and target.is_relative_to(DOCS):
                page = target.with_name(target.name.replace("README", "index")).with_suffix(".html")
                is_valid = url.fragment in anchors.get(site / page.relative_to(DOCS), ())
            if not is_valid:
                log.warning("%s has a broken link: %s", source.relative_to(ROOT), link)
