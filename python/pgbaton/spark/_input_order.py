"""Finds out from a DataFrame's plan whether its rows have an order, without computing any.

Spark delivers rows in the order of their source, except that it reads the largest file first.
Whatever is not known to keep the order counts as losing it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F

from pgbaton.spark._jdbc import is_connect

NODE = re.compile(r"^(?P<indent>[ :]*[+:]- |\A)(?P<name>Repartition \d+, false|\w+)", re.MULTILINE)
SOURCES = {"Relation", "RelationV2", "HiveTableRelation", "LogicalRDD"}
# These pass each row on before they read the next, so that Spark still knows its file.
KEEP_THE_FILE = SOURCES | {
    "Project", "Filter", "Generate", "Expand", "Sample", "CollectMetrics", "Coalesce"
}  # fmt: skip
KEEP_THE_ORDER = KEEP_THE_FILE | {
    "LocalRelation", "Range", "OneRowRelation", "Sort", "SubqueryAlias", "View", "ResolvedHint",
    "Union", "GlobalLimit", "LocalLimit", "Offset", "MapInPandas", "MapInArrow", "WithCTE",
    "CTERelationDef", "CTERelationRef",
}  # fmt: skip
UNORDERED_RDD = re.compile("Shuffle|Checkpoint|Zipped|Cartesian|CoGrouped")
SORT_KEY = re.compile(r"(\w+)#\d+L? (ASC|DESC) NULLS (FIRST|LAST)")
# Each write of Spark names its files with a random id.
WRITE_ID = re.compile(r"(.*/)part-\d+-([0-9a-f-]{36})")
AS_DELIVERED = "__pgbaton_as_delivered"
"""A sort by this column restores an order that was arbitrary."""
PYTHON_SCOPE = re.compile("Python|Pandas|InArrow|InMemoryTableScan")


def sorted_by(df: DataFrame) -> list[tuple[str, bool, bool]]:
    """The columns of the sort that gave the rows their order; none unless df still has them all.

    Each is a name, whether it ascends, and whether nulls come first.
    """
    plan = _plan(df, "Analyzed")
    for node in NODE.finditer(plan):
        if ":" in node["indent"]:  # a subquery, or one of several inputs
            break
        if node["name"] == "Sort":
            listed = plan[node.end() :].partition("[")[2].partition("]")[0].split(", ")
            keys = [key.groups() for key in map(SORT_KEY.fullmatch, listed) if key]
            above = plan[: node.start()]
            kept = [
                (name, direction == "ASC", nulls == "FIRST")
                for name, direction, nulls in keys
                if df.columns.count(name) == 1 and f" AS {name}#" not in above
            ]
            return kept if len(kept) == len(listed) else []
        if node["name"] not in KEEP_THE_ORDER - {"Union", "WithCTE", "Generate", "Expand"}:
            break
    return []


def input_order(df: DataFrame) -> list[Column] | None:
    """What sorts the rows into their order, ahead of the order of delivery; None without one."""
    nodes = set(_nodes(_plan(df, "Analyzed")))
    if not nodes <= KEEP_THE_ORDER:
        return None
    if not nodes & SOURCES:
        return []
    files = _remote_files(df, nodes) if is_connect(df.sparkSession) else _files(df)
    if files is None:
        return None
    if len(files) <= 1:
        return []
    writes = {found.groups() for found in map(WRITE_ID.match, files) if found}
    if len(writes) > len({folder for folder, _ in writes}):
        return None
    if not set(_nodes(_plan(df, "Optimized"))) <= KEEP_THE_FILE | {"LocalRelation"}:
        return None
    name = F.input_file_name()
    if len(set(map(len, files))) > 1:  # part-9 comes before part-10
        padded = F.regexp_replace(name, "([0-9]+)", "0" * 19 + "$1")
        name = F.concat(F.regexp_replace(padded, "0*([0-9]{20})", "$1"), name)
    return [name, F.input_file_block_start()]


def _plan(df: DataFrame, stage: str) -> str:
    if is_connect(df.sparkSession):
        text = df._explain_string(extended=True).split(f"== {stage} Logical Plan ==\n")[1]
        lines = text.split("\n\n== ")[0].splitlines()
        return "\n".join(lines[1:] if stage == "Analyzed" else lines)  # without the schema
    execution = df.select("*")._jdf.queryExecution()  # its own plan may be older than its cache
    plan = execution.analyzed() if stage == "Analyzed" else execution.optimizedPlan()
    return str(plan.treeString())


def _nodes(plan: str) -> Iterator[str]:
    """The names of the plan's operators, except those below a sort."""
    sort_depth = None
    for node in NODE.finditer(plan):
        depth, name = len(node["indent"]), node["name"]
        if sort_depth is None or depth <= sort_depth:
            sort_depth = depth if name == "Sort" else None
            if name == "Sort" and plan.startswith(f" [{AS_DELIVERED}", node.end()):
                name = "Shuffle"
            yield "Coalesce" if name.endswith(", false") else name


def _remote_files(df: DataFrame, nodes: set[str]) -> list[str] | None:
    """Spark Connect shows neither the origin of an RDD nor the files of a cache."""
    if "LogicalRDD" in nodes or "InMemoryRelation" in _nodes(_plan(df, "Optimized")):
        return None
    return list(df.inputFiles())


def _files(df: DataFrame) -> list[str] | None:
    """The files of the source that has most; None if a source has lost its order."""
    most: list[str] = []
    for leaf in _each(df._jdf.queryExecution().analyzed().collectLeaves()):
        files: list[str] | None = []
        if leaf.nodeName() == "LogicalRDD":
            files = _files_of_rdd(leaf.rdd())
        elif leaf.nodeName() == "LogicalRelation":
            is_of_files = leaf.relation().getClass().getSimpleName() == "HadoopFsRelation"
            files = list(leaf.relation().inputFiles()) if is_of_files else []
        elif leaf.nodeName() in ("DataSourceV2Relation", "HiveTableRelation"):
            files = df.inputFiles()
        if files is None:
            return None
        most = max(most, files, key=len)
    return most


def _files_of_rdd(rdd: Any) -> list[str] | None:
    """A list of rows, a checkpoint and a stream's micro-batch are all RDDs."""
    lineage = rdd.toDebugString()
    if UNORDERED_RDD.search(lineage):
        return None
    if "FileScanRDD" not in lineage:
        return []
    keeps_the_file = True
    while rdd.getClass().getSimpleName() != "FileScanRDD":
        parents = [dependency.rdd() for dependency in _each(rdd.dependencies())]
        if len(parents) != 1:
            return None
        keeps_the_file &= not PYTHON_SCOPE.search(f"{rdd.toString()} {rdd.scope().toString()}")
        [rdd] = parents
    parts = _each(rdd.filePartitions())
    files = {file.urlEncodedPath() for part in parts for file in part.files()}
    return list(files) if keeps_the_file or len(files) == 1 else None


def _each(sequence: Any) -> Iterator[Any]:
    return map(sequence.apply, range(sequence.size()))
