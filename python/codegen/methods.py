"""Writes the asynchronous method of each public function."""

from __future__ import annotations

import re

from codegen import descriptions, models, rules
from codegen.docstrings import docstring, in_python, wrapped
from codegen.sql_files import Field, Function, SourceError, functions, meaning, types

# All that the rules may use. ruff removes the imports that a file does not need.
IMPORTS = """\
from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import Any

from pgbaton._client.aio.caller import Caller
from pgbaton._client.calls import json_object, unchanged
from pgbaton._client.own_claims import job_id_and_token, job_ids_and_token
from pgbaton._client.payload_size import all_fitting, fitting, fitting_jobs
from pgbaton._client.protocol import (
    ExchangeRow, Subscription, exchange, outcome_list, subscription_list
)
from pgbaton._client.tracing import outgoing, outgoing_jobs
from pgbaton._serde.arguments import (
    DEFAULT, Default, Interval, JobFilter, JobSearch, Json, Name, NewJob, boolean, header_texts,
    instant, integer, integers, interval, intervals, job_filter, job_list, json_value, json_values,
    key_paths, name_text, name_texts, result_value, result_values, text, texts, with_tenant
)
lazy from pgbaton.models import Exchange, JobReport, JobState, OnExhausted, QueuePolicy, job_state
"""


def source(folder: str) -> str:
    """A module with one class for the functions of that folder."""
    ours = [one for one in functions().values() if one.folder == folder]
    return (
        f'"""The methods for functions/{folder}."""\n\n{IMPORTS}'
        f"lazy from pgbaton.models import {', '.join(models.returned_by())}\n"
        f"class {folder.title()}Calls(Caller):\n"
        '    """Each method converts its arguments, calls its function and reads the result."""\n'
        + "\n".join(_method(one) for one in ours if one.name not in rules.BY_HAND)
    )


def _method(function: Function) -> str:
    parameters = ["self", *(_parameter(function, one) for one in function.parameters)]
    if function.name in rules.ENQUEUES:
        parameters += ["*", "tenant: Name | None = None"]
    returns, body = _call(function)
    if jobs := _claimed_parameter(function):
        body.insert(0, f"{jobs}, lease_token = {jobs}_and_token({jobs}, lease_token)")
    return (
        f"    async def {function.name}({', '.join(parameters)}) -> {returns}:\n"
        + _docstring(function, returns)
        + "".join(f"        {statement}\n" for statement in body)
    )


def _claimed_parameter(function: Function) -> str | None:
    """The parameter that also takes claimed jobs, if the function's lease_token is optional."""
    if not any(one.name == "lease_token" and one.default for one in function.parameters):
        return None
    return next(one.name for one in function.parameters if one.name in rules.CLAIMED)


def _argument(function: Function, parameter: Field) -> rules.Argument:
    if parameter.name == _claimed_parameter(function):
        return rules.CLAIMED[parameter.name]
    found = (
        rules.ARGUMENTS.get((function.name, parameter.name))
        or (function.name in rules.ENQUEUES and rules.ENQUEUE_ARGUMENTS.get(parameter.name))
        or rules.ARGUMENT_NAMES.get(parameter.name)
        or rules.ARGUMENT_TYPES.get(parameter.type)
    )
    if not found:
        raise SourceError(f"{function.name}({parameter.name}) needs a line in codegen/rules.py")
    return found


def _parameter(function: Function, parameter: Field) -> str:
    """An optional one defaults to a value that is not sent, so that the server's default holds."""
    annotation = _argument(function, parameter).annotation
    if parameter.default is None:
        return f"{parameter.name}: {annotation}"
    if "Default" in annotation:
        return f"{parameter.name}: {annotation} = DEFAULT"
    return f"{parameter.name}: {annotation}{'' if annotation == 'Json' else ' | None'} = None"


def _values(function: Function) -> tuple[str, dict[str, str]]:
    """The source of a dict of the arguments that are sent even if None, and the others by name."""
    required, optional = [], {}
    for parameter in function.parameters:
        name, argument = parameter.name, _argument(function, parameter)
        value = argument.value.format(name)
        if parameter.default is None:
            required.append(f'"{name}": {value}')
        elif argument is rules.NULL_IS_A_VALUE:
            required.append(f'**({{}} if {name} is DEFAULT else {{"{name}": {value}}})')
        else:
            optional[name] = value
    return f"{{{', '.join(required)}}}", optional


def _call(function: Function) -> tuple[str, list[str]]:
    """The method's return type and statements."""
    required, optional = _values(function)
    start = f'"{function.name}", {required}'
    if function.name in rules.EXCHANGES:
        pairs = ", ".join(f'"{name}": {value}' for name, value in optional.items())
        rows = f"await self._call({start}, {{{pairs}}}, ExchangeRow)"
        return "Exchange", [f"answer = {rows}", "return exchange(*answer)"]
    arguments = ", ".join([start, *(f"{name}={value}" for name, value in optional.items())])
    if function.result == "void":
        return "None", [f"await self._run({arguments})"]
    model = models.model_of(function)
    annotation, reader = (model, model) if model else _single_value(function)
    helper = "_row" if model else "_value"
    if function.is_set and function.name not in rules.ONE_ROW:
        annotation, helper = f"list[{annotation}]", f"{helper}s"
    call = f"await self.{helper}({reader}, {arguments})"
    if reader == "unchanged":  # returns Any
        return annotation, [f"answer: {annotation} = {call}", "return answer"]
    return annotation, [f"return {call}"]


def _single_value(function: Function) -> rules.Value:
    found = rules.VALUES.get(function.name) or rules.VALUE_TYPES.get(function.result)
    if found is None:
        raise SourceError(f"the result of {function.name} needs a line in codegen/rules.py")
    return found


def _docstring(function: Function, returns: str) -> str:
    names = [parameter.name for parameter in function.parameters]
    found, _ = descriptions.split(function.description, names)
    notes = [in_python(text) for text in found if not text.startswith(descriptions.NULLABLE)]
    summary, *rest = descriptions.sentences(notes[0])
    blocks = [wrapped(text, 8) for text in (summary, " ".join(rest), *notes[1:]) if text]
    arguments = [_explained(function, parameter) for parameter in function.parameters]
    if function.name in rules.ENQUEUES:
        arguments.append(f"tenant (Name): {rules.TENANT}")
    if arguments:
        blocks.append(_section("Args", arguments))
    if returns != "None":
        blocks.append(_section("Returns", [f"{returns}: {_result(function, notes)}"]))
    return docstring(blocks, 8)


def _section(title: str, items: list[str]) -> str:
    return "\n".join([wrapped(f"{title}:", 8), *(wrapped(item, 12, hanging=4) for item in items)])


def _explained(function: Function, parameter: Field) -> str:
    argument = _argument(function, parameter)
    parts = [in_python(meaning(function, parameter)), argument.note]
    if parameter.default is not None and parameter.default != "null":
        parts.append(f"""Default {parameter.default.strip("'") or "''"}.""")
    return f"{parameter.name} ({argument.annotation}): {' '.join(filter(None, parts))}"


def _result(function: Function, notes: list[str]) -> str:
    """The fields of a row, or what the description says that the function returns."""
    if function.name in rules.EXCHANGES:
        return "these rows, sorted into the reported jobs, the new jobs and the time to wait."
    if models.model_of(function):
        columns = types()[function.result].columns
        return f"with the fields {', '.join(column.name for column in columns)}."
    said = re.search(r"\b[Rr]eturns (.*?)(?:[.;](?: |$))", " ".join(notes))
    text = f"{said[1]}." if said else descriptions.sentences(notes[0])[0]
    return text[0].lower() + text[1:]
