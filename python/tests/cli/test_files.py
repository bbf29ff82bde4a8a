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
        "Orders\n" + table(),
        "Orders;;\n;;\n" + table(";"),
        "Orders, March\nExported,2030-01-01,\n\n" + table(),
    ],
)
def test_csv_layouts(enqueue, content):
    assert [job.payload for job in enqueue("a.csv", content)] == ROWS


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
        ("a.csv", "a,a\n1,2", "line 1: 2 columns are named"),
        ("a.csv", "a,b,\n1,2,3", "line 2: column 3 has a value"),
        ("a.csv", "1,x\n2,y", "line 1: the header looks like data"),
        ("a.csv", "a,b\n1,2\na,b", "line 3: the header is repeated"),
        ("a.csv", "a;b,c\n1;2,3", "line 1: the delimiter may be"),
        ("a.csv", "name\nDoe, Jo\nRoe, Al", "line 1: this may be a title"),
        ("a.csv", "Orders\nid\n1\n2", "line 1: this may be a title"),
        ("a.csv", b"a,b\n1,2\n3,K\xf6ln", "line 3: not UTF-8"),
        ("a.json", "[1,\n2,\n]", "line 3: a value is missing"),
        ("a.json", '[1,\n{"a": 2', "line 2: a bracket or quote"),
        ("a.json", "[1,\n\n2 3]", "line 3: the payload is not JSON"),
        ("a.json", "[1]\n[2]", "line 2: text after the array"),
        ("a.xlsx", "PK\x03\x04", "line 1: this is a workbook"),
        ("a", "1\n2", "line 1: cannot tell the format"),
    ],
)
def test_bad_files_are_refused(enqueue, name, content, message):
    assert message in enqueue(name, content)


def test_an_array_given_as_lines_is_one_job_with_a_note(run, client):
    result = run("enqueue", "mail", "--lines", "-", input="[1, 2]")
    assert client.get_job(int(result.stdout)).payload == [1, 2]
    assert "JSON array" in result.stderr


TEXTS = st.text('\\"[]{},é\n a', max_size=6)
VALUES = st.recursive(
    st.none() | st.integers() | TEXTS,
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
    assert reader.bytes_read < 100_000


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


ORDER = '{\n  "id": 1,\n  "items": [\n    {"id": 2}\n  ]\n}\n'


def test_one_object_is_a_job_if_it_has_the_key(enqueue):
    [job] = enqueue("a.json", ORDER, "--key-field", "id")
    assert (job.singleton_key, job.payload) == ("1", json.loads(ORDER))


@pytest.mark.parametrize(
    ("content", "options", "message"),
    [
        (ORDER, [], "line 1: this is one object with an array in its field 'items'"),
        (ORDER, ["--format", "jsonl"], "line 1: this is not JSON by itself"),
        ('{\n"a": 1\n}\n{\n"a": 2\n', [], "line 4: a bracket or quote is not closed"),
        ('{\n"a": 1\n}\n7', [], "line 4: expected an object"),
        ('{\n"a": 1\n}\n{\n"a" 2\n}', [], "line 4: the payload is not JSON"),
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


@pytest.mark.parametrize("keys", [["A", "A "], ["\u00a0A", "A"], ["A b", "A"]])
def test_spaces_around_a_key_get_a_note(run, client, keys):
    lines = "\n".join(json.dumps({"id": key}) for key in keys)
    done = run("enqueue", "orders", "--lines", "-", "--key-field", "id", input=lines)
    assert [client.get_job(int(job)).singleton_key for job in done.stdout.split()] == keys
    spaced = [str(line) for line, key in enumerate(keys, 1) if key != key.strip()]
    assert re.findall(r"line (\d+): the key has spaces .* key 'A'", done.stderr) == spaced


@pytest.mark.parametrize(
    ("column", "cell", "warning"),
    [
        ("expires_in", "3.600", "3.600 is read as 3.6, not 3600"),
        ("delay", "1.440 min", "1.440 is read as 1.44, not 1440"),
        ("retry_delay", "86.400s", "86.400 is read as 86.4, not 86400"),
        ("delay", "10 000 hours", "10 000 is not read as 10000"),
        *(("delay", cell, None) for cell in ("3600", "3.6", "0.250", "3.6000", "0:00:10.500")),
        ("singleton_key", "3.600", None),
    ],
)
def test_a_duration_with_grouped_digits_warns_once(run, client, column, cell, warning):
    client.set_fifo_mode("mail", False)
    content = f"job_type;{column}\na;60\nb;{cell}\nc;{cell}\n"
    result = run("enqueue", "mail", "--jobs", "--file", "-", "--format", "csv", input=content)
    assert (result.exit_code, len(result.stdout.split())) == (0, 3)
    expected = [f"line 3: in the column {column}, {warning}"] if warning else []
    assert re.findall("warning: (.*?);", result.stderr) == expected


@pytest.mark.parametrize("column", ["priority", "max_attempts"])
def test_an_integer_with_grouped_digits_is_refused(enqueue, column):
    assert f"line 2: {column}" in enqueue("a.csv", f"job_type;{column}\na;1.000\n", "--jobs")
