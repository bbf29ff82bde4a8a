"""A file gives the same jobs however it was saved, or an error with its line and no job."""

import io
import json
import re
import tracemalloc
from unittest.mock import patch

import psycopg
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from pgbaton._util.encoding import TextReader
from pgbaton.cli import _load, _records
from pgbaton.cli._payload import field_text, parse

ROWS = [{"id": "007", "city": "Köln", "sum": "1,5"}, {"id": "8", "city": 'a "b"\nc', "sum": "2,5"}]


def table(delimiter=","):
    rows = ["id|city|sum", '007|Köln|"1,5"', '8|"a ""b""\nc"|"2,5"']
    return "".join(row.replace("|", delimiter) + "\n" for row in rows)


FILES = {
    "a.csv": table(),
    "a.json": json.dumps(ROWS, indent=2, ensure_ascii=False),
    "a.jsonl": "\n\n".join(json.dumps(row, ensure_ascii=False) for row in ROWS),
}
ENCODINGS = {"utf-8": "\r", "utf-8-sig": "\r\n", "utf-16": "\r\n", "utf-16-be": "\n"}


@pytest.fixture
def enqueue(run, client, tmp_path):
    client.set_fifo_mode("mail", False)

    def enqueue(name, content, *options):
        (tmp_path / name).write_bytes(content.encode() if isinstance(content, str) else content)
        result = run("enqueue", "mail", "--file", tmp_path / name, *options)
        assert isinstance(result.exception, SystemExit | None), repr(result.exception)
        if result.exit_code:
            assert client.queue_stats("mail")[0].total == 0
            return re.sub(r"[│\s]+", " ", result.stderr)
        return [client.get_job(int(job)) for job in result.stdout.split()]

    return enqueue


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("name", FILES)
def test_encodings_and_line_ends(enqueue, name, encoding):
    content = FILES[name].replace("\n", ENCODINGS[encoding]).encode(encoding)
    jobs = enqueue(name, content, "--key-column", "id")
    assert [(job.singleton_key, job.payload) for job in jobs] == [(row["id"], row) for row in ROWS]


@pytest.mark.slow
@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_payload_file(run, client, tmp_path, encoding):
    file = tmp_path / "payload"
    file.write_text(FILES["a.json"], encoding, newline=ENCODINGS[encoding])
    run.out("schedule", "create", "s", "mail", "0 0 1 1 *", f"@{file}")
    for words in (
        ["enqueue", "mail", f"@{file}"],
        ["enqueue", "mail", "-"],
        ["schedule", "run", "s"],
    ):
        assert client.get_job(int(run.out(*words, input=file.read_bytes()))).payload == ROWS


@pytest.mark.parametrize(
    "content",
    [
        table(";").replace('"1,5"', "1,5").replace('"2,5"', "2,5"),
        table("\t"),
        table(", "),
        "sep=|\n" + table("|"),
        "\n,,\n" + table().replace("\n8", "\n\n,,\n8") + " \n",
        "Orders;;\n;;\n" + table(";"),
        "Orders,,\nMarch,,\n\n" + table(),
    ],
)
def test_csv_layouts(enqueue, content):
    assert [job.payload for job in enqueue("a.csv", content)] == ROWS


@pytest.mark.parametrize(
    "title", ["Orders\n", "Orders\n\n", "Orders,,\n", "Orders, March\nExported,2030-01-01,\n\n"]
)
def test_a_title_is_skipped_only_if_an_option_shows_the_header(enqueue, title):
    assert "--header-line" in enqueue("a.csv", title + table())
    for options in ["--key-column", "ID"], ["--header-line", title.count("\n") + 1]:
        assert [job.payload for job in enqueue("a.csv", title + table(), *options)] == ROWS


@pytest.mark.parametrize("gap", ["", "\n"])
@pytest.mark.parametrize("separator", [", ", ",", ";", "|"])
def test_no_row_of_a_single_column_becomes_the_header(enqueue, separator, gap):
    cells = [separator.join(pair) for pair in [("Elm Street", "Ulm"), ("Dock", "4"), ("Quay", "5")]]
    content = f"place\n{gap}" + "\n".join(cells)
    advice = re.search(r"--header-line 1 --delimiter \w+", enqueue("a.csv", content))
    jobs = enqueue("a.csv", content, *advice[0].split())
    assert [job.payload for job in jobs] == [{"place": cell} for cell in cells]


@pytest.mark.parametrize(
    "content", ["ab\nid\nzz", "1\nid\n2", "7,\nid,n\n8,x", "field,value\nid,7\nname,x"]
)
def test_rows_above_a_cell_with_the_name_of_the_key_are_not_dropped(enqueue, content):
    assert "line 1: " in enqueue("a.csv", content, "--key-column", "id")


def test_the_columns_of_jobs_as_spreadsheets_write_them(enqueue):
    content = 'Reminders\nPAYLOAD;Priority;Job_Type\n"{""a"": 1.10}";1500.0;remind\n'
    [job] = enqueue("a.csv", content, "--jobs")
    assert (job.payload, job.priority, job.job_type) == ({"a": 1.1}, 1500, "remind")


def test_a_parameter_in_two_spellings_is_refused(enqueue):
    assert "line 2: priority" in enqueue("a.csv", "priority,PRIORITY\n1,2", "--jobs")


@pytest.mark.parametrize(
    ("content", "options", "payloads"),
    [
        ("id\n1\n2", [], [{"id": "1"}, {"id": "2"}]),
        ("Orders\nid\n1", ["--key-column", "id"], [{"id": "1"}]),
        (",a,\n0,x,", [], [{"": "0", "a": "x"}]),
        ("a;b,c\n1;2,3", ["--delimiter", ";"], [{"a": "1", "b,c": "2,3"}]),
        ("x,y\na,2030\n1,2", ["--header-line", "2"], [{"a": "1", "2030": "2"}]),
        (b"a\n\x80", ["--encoding", "cp1252"], [{"a": "€"}]),
        ("payload,priority,delay\n[1],5,", ["--jobs"], [[1]]),
        ("a,b\n", [], []),
    ],
)
def test_csv_shapes_and_options(enqueue, content, options, payloads):
    assert [job.payload for job in enqueue("a.csv", content, *options)] == payloads


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("a.csv", "a,b\n1,2\n3,4,5", "line 3: 3 cells"),
        ("a.csv", 'a,b\n1,"x\ny"\n3', "line 4: 1 cells"),
        ("a.csv", 'a,b\n1,"2\n3,4', "line 2: unexpected end"),
        ("a.csv", "a,b\nx,2\nTotal,2", "line 3: this looks like a row of totals"),
        ("a.csv", "a,b\n,[kg]\nx,2", "line 2: this looks like a row of units"),
        ("a.csv", "a,b\n,-\nx,2", "line 2: this looks like a row of units"),
        ("a.csv", "a,a\n1,2", "line 1: 2 columns are named"),
        ("a.csv", "a,b,\n1,2,3", "line 2: column 3 has a value"),
        ("a.csv", "1,x\n2,y", "line 1: the header looks like data"),
        ("a.csv", "a,b\n1,2\na,b", "line 3: the header is repeated"),
        ("a.csv", "a;b,c\n1;2,3", "line 1: the delimiter may be"),
        ("a.csv", "name\nDoe, Jo\nRoe, Al", "line 1: this may be a title"),
        ("a.csv", "Orders\nid\n1\n2", "line 1: this may be a title"),
        ("a.csv", "name,\n,\nAnn,called twice\nBob,\nCy,", "line 1: this may be a title"),
        ("a.csv", "Orders,January\nid,n\n1,a\n2,b", "line 2: this may be the header"),
        ("a.csv", b"a,b\n1,2\n3,K\xf6ln", "line 3: not UTF-8"),
        ("a.json", "[1,\n2,\n]", "line 3: not JSON"),
        ("a.json", '[1,\n{"a": 2', "line 2: not JSON"),
        ("a.json", "[1,\n2", "line 2: expected a comma"),
        ("a.json", "[1,\nNaN]", "line 2: NaN is not JSON"),
        ("a.json", '{"rows": [{"id": 1}]}', "line 1: this is one object with an array"),
        ("a.csv", "a,b\n1,\0", "line 2: it has a NUL"),
        ("a.csv", "a\nb\nc".encode("utf-16")[:-1], "line 3: not UTF-16"),
        ("a.csv", "```csv\na,b\n1,2\n```", "Markdown fence"),
        ("a.json", "[1,\n\n2 3]", "line 3: expected a comma"),
        ("a.json", "[1]\n[2]", "line 2: text after the array"),
        ("a.xlsx", "PK\x03\x04", "line 1: this is a workbook"),
        ("a", "1\n2", "line 1: cannot tell the format"),
    ],
)
def test_bad_files_are_refused(enqueue, name, content, message):
    assert message in enqueue(name, content)


def test_an_array_given_as_lines_is_one_job(run, client):
    result = run("enqueue", "mail", "--lines", "-", input="[1, 2]")
    assert client.get_job(int(result.stdout)).payload == [1, 2]


TEXTS = st.text('\\"[]{},é😀\n a', max_size=6)
VALUES = st.recursive(
    st.none() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | TEXTS,
    lambda s: st.lists(s) | st.dictionaries(TEXTS, s),
    max_leaves=6,
)


@pytest.mark.slow
@settings(derandomize=True, deadline=None, max_examples=100)
@given(st.lists(VALUES, max_size=4), st.integers(1, 20), st.sampled_from([None, 1]))
def test_an_array_is_split_at_any_chunk_size(values, chunk, indent):
    reader = TextReader(io.BytesIO(json.dumps(values, indent=indent).encode()))
    with patch.object(_records, "CHUNK", chunk):
        assert [json.loads(text) for _, text in _records.json_array(reader)] == values


def test_keys_are_those_of_jsonb(dsn):
    with psycopg.connect(dsn) as conn:
        for key in ('["eu",7]', '[ "\\u00e9\\n", 1e2, 1.50 ]', '{"aa":null,"é":1,"b":{},"b":true}'):
            [(expected,)] = conn.execute("select %s::jsonb::text", [key])
            assert field_text(f'{{"id":{key}}}', "id") == expected


@pytest.mark.parametrize(
    "option", ["--delay=1,5h", "--delay=1h30", "--at=1801011200000", "--at=2030-01-31 08.30"]
)
def test_times_that_would_be_misread_are_refused(enqueue, option):
    assert option.partition("=")[2] in enqueue("a.jsonl", "{}", option)


@pytest.mark.parametrize("split", [_records.json_lines, _records.json_array])
def test_reading_stops_at_the_limit(split, monkeypatch):
    monkeypatch.setattr(_records, "MAX_RECORD", 1000)
    reader = TextReader(io.BytesIO(b'\n["' + b"x" * 1_000_000))
    with pytest.raises(ValueError, match=r"line 2: .*16 MB"):
        list(split(reader))
    assert reader.source.bytes_read < 100_000


def test_a_malformed_element_is_refused_before_the_rest_is_read():
    reader = TextReader(io.BytesIO(b'[1,\n{"a":\n?},' + b"1," * 1_000_000))
    with pytest.raises(ValueError, match="line 3: not JSON"):
        list(_records.json_array(reader))
    assert reader.source.bytes_read < 100_000


def test_splitting_builds_no_values():
    element = "[" + "[]," * 200_000 + "0]"
    reader = TextReader(io.BytesIO(f"[{','.join([element] * 12)}]".encode()))
    tracemalloc.start()
    try:
        assert sum(text == element for _, text in _records.json_array(reader)) == 12
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 6_000_000


def test_large_records_make_small_batches():
    records = ((line, "[" + "[]," * 200_000 + "0]") for line in range(30))
    tracemalloc.start()
    try:
        count = sum(map(len, _load.batches(records, lambda text: {"payload": parse(text, "")})))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert count == 30
    assert peak < 6_000_000


RAW_TSV = {
    "closed rows later": 'id\titem\nA\t"Deluxe\nB\tlamp\nC\tpipe 12"\n',
    "closed in the next row": 'id\titem\tsize\nA\t"\t1\nB\t"\t2\n',
    "never closed": 'id\titem\nA\t"Deluxe\nB\tlamp\n',
    "text after it": 'id\titem\nA\t"Deluxe" lamp\n',
    "one column": 'item\n"Deluxe\nlamp\npipe 12"\n',
}


@pytest.mark.parametrize("content", RAW_TSV.values(), ids=RAW_TSV)
def test_a_quote_in_a_tab_separated_cell_swallows_no_row(enqueue, content):
    said = enqueue("a.tsv", content)
    assert "line 2: " in said
    assert "--no-quotes" in said
    names, *rows = (line.split("\t") for line in content.splitlines())
    jobs = enqueue("a.tsv", content, "--no-quotes")
    assert [job.payload for job in jobs] == [dict(zip(names, row, strict=True)) for row in rows]


def test_a_quoted_cell_with_tabs_and_line_breaks(enqueue):
    [job] = enqueue("a.tsv", 'id\tnote\nA\t"x\ny\tz"\n', "--quotes")
    assert job.payload == {"id": "A", "note": "x\ny\tz"}
    [job] = enqueue("a.tsv", 'id\tn\tnote\nA\t1\t"x\n\tat y"\n')
    assert job.payload["note"] == "x\n\tat y"


@pytest.mark.parametrize("name", ["a.json", "a.jsonl", "a"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
def test_indented_objects(enqueue, name, line_end):
    rows = [*ROWS, {"id": "9", "parts": [{"a": "}{"}]}]
    content = "\n".join(json.dumps(row, indent=2) for row in rows).replace("\n", line_end)
    assert [job.payload for job in enqueue(name, content)] == rows


def test_json_lines_may_be_named_json(enqueue):
    assert [job.payload for job in enqueue("a.json", "{}\n{}\n7")] == [{}, {}, 7]


ORDER = '{\n  "id": 1,\n  "items": [\n    {"id": 2}\n  ]\n}\n'


def test_one_object_is_a_job_if_it_has_the_key(enqueue):
    [job] = enqueue("a.json", ORDER, "--key-field", "id")
    assert (job.singleton_key, job.payload) == ("1", json.loads(ORDER))


@pytest.mark.parametrize(
    ("content", "options", "message"),
    [
        (ORDER, [], "line 1: this is one object with an array in its field 'items'"),
        (ORDER, ["--format", "jsonl"], "line 1: this is not JSON by itself"),
        ('{\n"a": 1\n}\n{\n"a": 2\n', [], "line 6: not JSON"),
        ('{\n"a": 1\n}\n7', [], "line 4: expected an object"),
        ('{\n"a": 1\n}\n{\n"a" 2\n}', [], "line 5: not JSON"),
        ('{"ID": 1, "Id": 2}', ["--key-field", "id"], "may be 'ID' or 'Id'"),
        ("ID,Id\n1,2", ["--format", "csv", "--key-field", "id"], "may be 'ID' or 'Id'"),
    ],
)
def test_json_of_another_shape_and_ambiguous_keys(enqueue, content, options, message):
    assert message in enqueue("a.json", content, *options)


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.csv", "Order_ID,step\n7,paid"),
        ("a.csv", "Orders\nORDER_ID\n7"),
        ("a.csv", "Order_ID,order_id\n6,7"),
        ("a.jsonl", '{"Order_Id": 7}'),
    ],
)
def test_the_key_is_found_in_any_letter_case(enqueue, name, content):
    assert [job.singleton_key for job in enqueue(name, content, "--key-field", "order_id")] == ["7"]


@pytest.mark.parametrize("spaced", ["A ", "\u00a0A", "A\t", "A\u200b"])
@pytest.mark.parametrize(
    ("column", "options"),
    [
        ("id", ["--key-field", "id"]),
        ("id", ["--tenant-field", "id"]),
        *((name, ["--jobs"]) for name in ("singleton_key", "tenant", "dedup_id", "job_type")),
    ],
)
def test_a_stray_space_around_a_name_is_refused(enqueue, column, options, spaced):
    lines = "\n".join(json.dumps({column: name}) for name in ("A", "A b", spaced))
    for name, content in ("a.jsonl", lines), ("a.csv", f"{column},priority\nA b,1\n{spaced},1"):
        assert re.search(r"line 3: .* space", enqueue(name, content, *options))


def test_spaces_stay_in_other_cells_and_in_the_option(enqueue):
    [job] = enqueue("a.csv", "a,b\nx ,y", "--key", " k")
    assert (job.singleton_key, job.payload) == (" k", {"a": "x ", "b": "y"})


@pytest.mark.parametrize(
    ("cell", "seconds"),
    [("3600", 3600), (" 90.0", 90), ("0.250", 0.25), ("1.5 min", 90), ("0:00:10.500", 10.5)],
)
def test_a_duration_cell_without_a_unit_is_seconds(enqueue, cell, seconds):
    [job] = enqueue("a.csv", f"job_type;delay\na;{cell}\n", "--jobs")
    assert (job.run_at - job.created_at).total_seconds() == pytest.approx(seconds, abs=0.1)


@pytest.mark.parametrize(
    ("column", "cell"),
    [
        ("expires_in", "3.600"),
        ("delay", "3,600"),
        ("delay", "1.440 min"),
        ("retry_delay", "86.400s"),
        ("delay", "10 000 hours"),
    ],
)
def test_a_duration_with_grouped_digits_is_refused(enqueue, column, cell):
    content = f"job_type;{column}\na;60\nb;{cell}\n"
    assert f"line 3: {column}" in enqueue("a.csv", content, "--jobs")


@pytest.mark.parametrize("column", ["priority", "max_attempts"])
def test_an_integer_with_grouped_digits_is_refused(enqueue, column):
    assert f"line 2: {column}" in enqueue("a.csv", f"job_type;{column}\na;1.000\n", "--jobs")
