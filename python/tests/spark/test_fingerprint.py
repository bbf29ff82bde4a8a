"""A handler's fingerprint changes with what it does, and with nothing else."""

import os
import subprocess
import sys
import textwrap

import pytest

PROGRAM = """
import argparse, dataclasses, enum, functools, json, re, string, threading
import numpy, pandas, pydantic
import prompts
from pgbaton import Fail

PROMPT = "rate it"
WORDS = {"good", "bad", "fine", "poor"}
OPTIONS = {"temperature": 0.5, "stop": ["end"]}
PATTERN = re.compile("[0-9]+")
FORM = string.Template("say $text")
UNUSED = "anything"
LOCK = threading.Lock()
args = argparse.Namespace(model="small", day="monday")

class Mood(enum.Enum):
    CALM = "calm"

class Rating(pydantic.BaseModel):
    "How good it is."
    stars: int = pydantic.Field(description="one to five")

@dataclasses.dataclass(slots=True)
class Config:
    size: int

    @property
    def double(self):
        return self.size * 2

config = Config(300)

@functools.cache
def clean(text, width=400):
    return clean(text[1:]) if text.startswith(" ") else text.lower()[:width]

EXAMPLES = pandas.DataFrame({'text': ['superb']}), numpy.array([600])

def model_of(options):
    from late import TONE
    import not_on_the_driver
    return options.model, TONE, EXAMPLES

def connect():
    yield "east"

def make(suffix):
    def ask(job, limit):
        text = clean(job.payload["text"])
        if not text: raise Fail("empty")
        with LOCK:
            found = [word.title() for word in WORDS if word in {"a", "b", "c"}]
        given = PROMPT, OPTIONS, PATTERN, FORM, Mood.CALM, Rating, config, prompts.SYSTEM
        return json.dumps([text, found, given, suffix, limit, model_of(args)])
    return ask

handler = functools.partial(make("!"), limit=500)
"""
PROMPTS = 'SYSTEM = "be brief"\nOTHER = "not used"'
LATE = 'TONE = "friendly"\nraise RuntimeError("only for executors")'
CHANGES = [
    ("How good", "How bad"),
    ("one to five", "one to ten"),
    ("superb", "awful"),
    ("600", "601"),
    ("friendly", "formal"),
    ("rate it", "judge it"),
    ('"poor"', '"weak"'),
    ("0.5", "0.7"),
    ('"end"', '"stop"'),
    ("[0-9]+", "[0-5]+"),
    ("say $text", "tell $text"),
    ('"small"', '"large"'),
    ('"calm"', '"quiet"'),
    ("stars: int", "stars: float"),
    ("* 2", "* 3"),
    ("300", "301"),
    ("400", "401"),
    ("500", "501"),
    (".lower()", ".upper()"),
    (".title()", ".strip()"),
    ("if not text", "if text"),
    ('"east"', '"west"'),
    ('"!"', '"?"'),
    ("be brief", "be kind"),
]
NO_CHANGES = [
    ("import prompts", "\n# a comment\n\nimport prompts"),
    ("def ask(job, limit):", 'def ask(job, limit):\n        """Asks."""'),
    ("if not text: ", "if not text:\n            "),
    ("found", "matches"),
    ("anything", "something"),
    ("monday", "tuesday"),
    ("not used", "unused"),
    ('"temperature": 0.5, "stop": ["end"]', '"stop": ["end"], "temperature": 0.5'),
]
PRINTER = """
    import sys
    from pgbaton.spark._map.fingerprint import fingerprint

    for folder in sys.argv[1:]:
        sys.path[0] = folder
        sys.modules.pop("prompts", None)
        sys.modules.pop("program", None)
        import program
        print(*fingerprint(program.handler, program.connect))
"""


def fingerprints(root, edits, hash_seed):
    folders = []
    for number, (old, new) in enumerate(edits):
        assert old in PROGRAM + PROMPTS + LATE
        folders.append(folder := root / str(number))
        folder.mkdir()
        (folder / "program.py").write_text(PROGRAM.replace(old, new))
        (folder / "prompts.py").write_text(PROMPTS.replace(old, new))
        (folder / "late.py").write_text(LATE.replace(old, new))
    printed = subprocess.check_output(
        [sys.executable, "-c", textwrap.dedent(PRINTER), *folders],
        env=os.environ | {"PYTHONHASHSEED": str(hash_seed)},
        text=True,
    )
    return dict(zip(edits, map(str.split, printed.splitlines()), strict=True))


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    [found] = fingerprints(tmp_path_factory.mktemp("original"), [("", "")], 1).values()
    return found


def test_a_changed_instruction_or_constant_changes_the_digest(original, tmp_path):
    found = fingerprints(tmp_path, CHANGES, 1)
    assert [edit for edit, each in found.items() if each == original] == []
    assert {name for name, _ in found.values()} == {"make.<locals>.ask"}


def test_layout_unused_values_and_the_process_do_not_count(original, tmp_path):
    found = fingerprints(tmp_path, NO_CHANGES, 2)
    assert [edit for edit, each in found.items() if each != original] == []
