"""Derives the synchronous client from the asynchronous one.

The keywords async and await go, and so do lines that end with `# async only`. AsyncClient becomes
Client, and so on, in docstrings too.
"""

from __future__ import annotations

import io
import re
import tokenize

WORDS = {
    "AbstractAsyncContextManager": "AbstractContextManager",
    "AsyncClient": "Client",
    "AsyncConnection": "Connection",
    "AsyncConnectionPool": "ConnectionPool",
    "AsyncCursor": "Cursor",
    "AsyncDriverConnection": "DriverConnection",
    "AsyncIterator": "Iterator",
    "AsyncPool": "Pool",
    "AsyncWatchedConnection": "WatchedConnection",
    "__aenter__": "__enter__",
    "__aexit__": "__exit__",
    "aio": "sync",
    "asynccontextmanager": "contextmanager",
    "asyncio.sleep": "time.sleep",
    "asyncio": "threading",
    "resolve_async": "resolve",
    "several tasks": "threads",
}
WORD = re.compile(rf"\b(?:{'|'.join(WORDS)})\b")
ASYNC_ONLY = re.compile(r"^.*# async only\n", re.MULTILINE)


def without_async(source: str) -> str:
    return WORD.sub(lambda word: WORDS[word[0]], _without_keywords(ASYNC_ONLY.sub("", source)))


def _without_keywords(source: str) -> str:
    """Comments and strings keep these words."""
    lines = io.StringIO(source).readlines()
    for token in reversed(list(tokenize.generate_tokens(io.StringIO(source).readline))):
        if token.type == tokenize.NAME and token.string in ("async", "await"):
            (number, start), (_, end) = token.start, token.end
            line = lines[number - 1]
            lines[number - 1] = line[:start] + line[end:].lstrip(" ")
    return "".join(lines)
