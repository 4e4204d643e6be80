# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sphinx's settings for the documentation site. `tools.site.build` sets the variables that begin with NATSOPS."""

from __future__ import annotations

import os
import re
from pathlib import Path

import mmdr
from docutils import nodes
from docutils.parsers.rst import Directive

project = "natsops.jetstream"
author = "The natsops.jetstream authors"
copyright = f"2026, {author}"  # noqa: A001  # Sphinx wants this name
release = os.environ["NATSOPS_VERSION"]
extensions = ["myst_parser", "sphinx_antsibull_ext"]
root_doc = "index"
# With this, the anchors of headings are those of the pages on GitHub.
myst_heading_anchors = 4
myst_enable_extensions = ["colon_fence"]
myst_fence_as_directive = ["mermaid"]
# Examples of plain text, and Jinja in YAML, have no lexer that takes all of them.
highlight_language = "none"
default_role = "any"

html_theme = "furo"
html_title = "natsops.jetstream"
html_static_path = [str(Path(__file__).with_name("static"))]
html_extra_path = [os.environ["NATSOPS_SITE_FILES"]]
html_css_files = ["site.css"]
html_copy_source = False
html_show_sphinx = False
html_theme_options = {"top_of_page_buttons": []}

# Ansible's own pages that the reference links to, by Sphinx's names for them.
ANSIBLE = "https://docs.ansible.com/ansible/latest"
ANSIBLE_PAGES = {
    r"(\w+)_plugins": r"plugins/\1.html",
    r"ansible_configuration_settings": "reference_appendices/config.html",
    r"common_return_values": "reference_appendices/common_return_values.html",
    r"ansible_collections\.ansible\.builtin\.(\w+)": r"collections/ansible/builtin/\1.html",
}


def link_to_ansible(_app, _env, node, text) -> nodes.reference | None:
    """Return the link for a name that is one of Ansible's pages."""
    for name, page in ANSIBLE_PAGES.items():
        match = re.fullmatch(name, node["reftarget"])
        if match:
            return nodes.reference("", "", text, refuri=f"{ANSIBLE}/{match.expand(page)}")
    return None


class Mermaid(Directive):  # type: ignore[misc]
    """A diagram, drawn while the site is built, so that the pages need no script for it."""

    has_content = True

    def run(self) -> list[nodes.Node]:
        """Return the picture. A diagram that cannot be drawn fails the build."""
        try:
            picture = mmdr.render("\n".join(self.content)).svg()
        except ValueError as error:
            raise self.error(str(error)) from error
        return [nodes.raw("", f'<div class="diagram">{picture}</div>', format="html")]


def setup(app) -> None:
    """Register what the pages need beside Sphinx."""
    app.connect("missing-reference", link_to_ansible)
    app.add_directive("mermaid", Mermaid)
