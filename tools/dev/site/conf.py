"""The settings of Sphinx for `make docs`."""
from typing import Any

project = "Cairn"
root_doc = "docs/README"
extensions = ["myst_parser"]

myst_heading_anchors = 6
smartquotes = False  # it would turn the two hyphens of an option into a dash
highlight_language = "none"
# Examples may be excerpts that no lexer accepts, and Mermaid has no lexer.
suppress_warnings = ["misc.highlighting_failure"]

html_theme = "furo"
html_title = "The Cairn manual"
html_static_path = ["static"]
html_css_files = ["manual.css"]
html_js_files = ["manual.js"]
html_copy_source = False
html_use_index = False
html_show_copyright = False
html_show_sphinx = False


def shorten_navigation(app: Any, page: str, _template: str, context: dict[str, Any], _tree: Any) -> None:
    """The theme renders the whole navigation anew for each page, which is slow. Pages of source code get only its chapters."""
    if "orphan" in app.env.metadata.get(page, {}):
        render = context["toctree"]
        context["toctree"] = lambda **options: render(**options | {"collapse": True, "maxdepth": 1})


def setup(app: Any) -> None:
    app.connect("html-page-context", shorten_navigation, priority=100)  # before the theme
