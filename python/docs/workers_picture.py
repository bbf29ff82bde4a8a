"""Writes docs/images/workers.svg from the table of workers in docs/performance.md."""

from __future__ import annotations

import re
from pathlib import Path

from drawing import picture, text

DOCS = Path(__file__).resolve().parents[2] / "docs"
PICTURE = DOCS / "images" / "workers.svg"
LONGEST_BAR = 480


def drawing() -> str:
    page = (DOCS / "performance.md").read_text("utf-8")
    [table] = re.findall(r"^\| Worker \| Settings .*?\n\n", page, re.MULTILINE | re.DOTALL)
    lines = table.strip().splitlines()
    header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in lines)
    panels = {
        header[n]: [(int(row[n].replace(",", "")), row[0]) for row in rows if row[n]]
        for n in range(2, len(header))
    }
    most = max(rate for bars in panels.values() for rate, _ in bars)
    parts, y = [], 28
    for title, bars in panels.items():
        parts.append(text(16, y, f"{title}: jobs a second", anchor="start", weight="bold"))
        for rate, name in sorted(bars, reverse=True):
            y += 22
            length = round(LONGEST_BAR * rate / most)
            color = "#00796b" if name.startswith("pgbaton") else "#b0bec5"
            parts += [
                text(176, y, name, anchor="end"),
                f'<rect x="184" y="{y - 12}" width="{length}" height="16" fill="{color}"/>',
                text(190 + length, y, f"{rate:,}", anchor="start"),
            ]
        y += 36
    return picture("Jobs a second of one worker", 740, y - 16, parts)


if __name__ == "__main__":
    PICTURE.write_text(drawing(), "utf-8")
