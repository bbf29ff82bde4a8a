"""Internal SQL functions call only their own module and the lower layers of functions/README.md."""

import re
from functools import cache

from pgbaton import _assemble

ROOT = _assemble.source_root()
NAME = re.compile(r"\bpgbaton\.(_\w+)")
ROW = re.compile(r"^\| (\d+) \| \[`(\w+)`\]", re.MULTILINE)
LAYER_OF = {
    module: int(layer)
    for layer, module in ROW.findall((ROOT / "functions" / "README.md").read_text("utf-8"))
}
FILES = [f for f in _assemble.function_files(ROOT) if _assemble.audience_of(f) == "internal"]
MODULE_OF = {file.stem: file.parent.name for file in FILES}


@cache
def calls():
    """The internal functions that each one calls in other modules."""
    return {
        file.stem: {
            name
            for name in NAME.findall(re.sub(r"--.*", "", file.read_text("utf-8")))
            if MODULE_OF[name] != file.parent.name
        }
        for file in FILES
    }


def upward_calls(graph):
    return {
        (caller, called)
        for caller, found in graph.items()
        for called in found
        if LAYER_OF[MODULE_OF[caller]] <= LAYER_OF[MODULE_OF[called]]
    }


def test_every_module_has_a_layer():
    assert set(MODULE_OF.values()) == set(LAYER_OF)


def test_no_function_calls_a_higher_layer():
    assert upward_calls(calls()) == set()


def test_a_call_to_a_higher_or_the_same_layer_is_noticed():
    assert upward_calls({"_detach_jobs": {"_sweep"}}) == {("_detach_jobs", "_sweep")}
    assert upward_calls({"_pick_from_lanes": {"_promote"}}) == {("_pick_from_lanes", "_promote")}


def test_a_module_is_no_higher_than_it_must_be():
    below = {module: {0} for module in LAYER_OF}
    for caller, found in calls().items():
        below[MODULE_OF[caller]] |= {LAYER_OF[MODULE_OF[called]] for called in found}
    assert {module: max(layers) + 1 for module, layers in below.items()} == LAYER_OF


def test_every_module_describes_itself():
    folders = sorted({file.parent for file in FILES})
    assert [folder.name for folder in folders if not (folder / "README.md").exists()] == []
