"""Splits the description of a function or type into its parts; see functions/README.md."""

from __future__ import annotations

import re
from collections.abc import Collection

WIDTH = 117
"""Of a description's lines, without the `-- `."""
NULLABLE = "May be null: "
_LABEL = r"([a-z_]+(?:(?:,| and) \w+)*): "
_OPENING = f"Raises |{NULLABLE}"


def paragraphs(description: str) -> list[str]:
    """Joins wrapped lines. A sentence starts a paragraph by a label, or after a short line."""
    found: list[str] = []
    previous = ""
    for line in description.splitlines():
        if line:
            has_label = re.match(f"{_OPENING}|{_LABEL}", line)
            would_fit = len(f"{previous} {line.split()[0]}") <= WIDTH
            if not previous or (previous.endswith(".") and (has_label or would_fit)):
                found.append(line)
            else:
                found[-1] += f" {line}"
        previous = line
    return found


def split(description: str, names: Collection[str]) -> tuple[list[str], dict[str, str]]:
    """The general paragraphs, and by name the text that follows the name and a colon."""
    notes: list[str] = []
    meanings: dict[str, str] = {}
    for paragraph in paragraphs(description):
        for part in _parts(paragraph, names):
            if labelled := _label(part, names):
                meanings |= dict.fromkeys(labelled, part.partition(": ")[2])
            else:
                notes.append(part)
    return notes, meanings


def nullable(description: str) -> list[str]:
    """The columns that may be null."""
    lists = [text for text in paragraphs(description) if text.startswith(NULLABLE)]
    return re.findall(r"\w+", " ".join(lists).replace(NULLABLE, ""))


def sentences(paragraph: str) -> list[str]:
    return re.split(r"(?<=\.) ", paragraph)


def _parts(paragraph: str, names: Collection[str]) -> list[str]:
    """A label or a list of errors also starts a part in the middle of a line."""
    parts: list[str] = []
    for sentence in sentences(paragraph):
        if not parts or _label(sentence, names) or re.match(_OPENING, sentence):
            parts.append(sentence)
        else:
            parts[-1] += f" {sentence}"
    return parts


def _label(text: str, names: Collection[str]) -> list[str]:
    """The names with which the text begins; none unless all of them are known."""
    label = re.match(_LABEL, text)
    found = re.split(", | and ", label[1]) if label else []
    return found if all(name in names for name in found) else []
