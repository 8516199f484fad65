"""MkDocs hooks that let links written for the repository work in the site.

The pages in `extra.outside_pages` join the site. A link to any other file outside docs/ goes to
`extra.source_url`, and fails a strict build if the file does not exist.
"""

import logging
import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[1]
RELATIVE_LINK = re.compile(r"(?<=\]\()(?![a-z]+:)([^)#\s]+)(?=[#)])")

log = logging.getLogger("mkdocs.hooks.links")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    for uri, path in config.extra["outside_pages"].items():
        files.append(File.generated(config, uri, abs_src_path=str(ROOT / path)))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    in_site = {Path(file.abs_src_path).resolve(): file.src_uri for file in files if file.abs_src_path}
    source = Path(str(page.file.abs_src_path)).resolve()

    def rewrite(link: re.Match[str]) -> str:
        target = (source.parent / link[1]).resolve()
        if target in in_site:
            return os.path.relpath(in_site[target], Path(page.file.src_uri).parent)
        if not target.exists():
            log.warning("%s links to %s, which does not exist", source.relative_to(ROOT), link[1])
        return f"{config.extra['source_url']}/{target.relative_to(ROOT)}"

    return RELATIVE_LINK.sub(rewrite, markdown)
