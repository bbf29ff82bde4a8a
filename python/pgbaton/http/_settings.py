"""The gateway's settings and its tokens file."""

from __future__ import annotations

import hashlib
import re
import tomllib
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

from pgbaton._connection.policy import Dsn, checked
from pgbaton._util.encoding import TextReader
from pgbaton._util.text import quoted

CLEANUP_INTERVAL = timedelta(seconds=60)
MAX_BODY = 1 << 20
MAX_TOKENS_FILE = 16 << 20
ALONE = "anyone"
LOOPBACK = ("127.0.0.1", "localhost", "[::1]")


class SettingsError(ValueError):
    """A tokens file that cannot be used."""


@dataclass(frozen=True)
class Caller:
    """An identity that may call the gateway.

    An application that mounts the gateway admits a request by setting
    `request.state.pgbaton_caller` to one.

    Args:
        name (str): as it appears among the workers.
        role (str): the database role that its calls have; None for the gateway's own.
    """

    name: str
    role: str | None = None

    def __post_init__(self) -> None:
        """Refuses names with which SET ROLE would select another role.

        "none" means the login role, and a name is cut at a NUL or after 63 bytes.
        """
        role = self.role
        if role is not None and (role in ("", "none") or "\0" in role or len(role.encode()) > 63):
            raise SettingsError(
                f"{quoted(self.name)}: {quoted(role)} cannot be the name of a database role."
                " To revoke a token, remove its entry"
            )


@dataclass(frozen=True)
class Settings:
    """Settings of a gateway.

    Args:
        dsn (str | Callable[[], str]): the database, or a function that returns its connection
            string for each new connection.
        callers (dict[str, Caller]): by the SHA-256 of their token, in hex; None: no tokens, and
            only local callers are served, with the rights of the DSN.
        hosts (tuple[str, ...]): names by which local callers reach the gateway when there are
            no tokens, so that no other page in a browser can call it under a name of its own.
        cleanup_interval (timedelta): between two runs of maintenance; 0 turns it off.
        max_body (int): bytes of a request at most.
        connections (int): to the database at most, besides the one that listens.
        ping (float): seconds without a message after which a stream sends a ping.
        refresh (float): seconds between queries of the queues while the dashboard is open.
        request_timeout (float): seconds after which a request must have arrived, head and body.
        keep_alive (int): seconds for which `pgbaton serve` keeps an idle HTTP connection open.
    """

    dsn: Dsn = field(repr=False)
    callers: dict[str, Caller] | None = None
    hosts: tuple[str, ...] = LOOPBACK
    cleanup_interval: timedelta = CLEANUP_INTERVAL
    max_body: int = MAX_BODY
    connections: int = 10
    ping: float = 15
    refresh: float = 2
    request_timeout: float = 30
    keep_alive: int = 620
    anyone: Caller = field(default=Caller(ALONE), init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "dsn", checked(self.dsn))

    def caller_of(self, token: bytes | None) -> Caller | None:
        """The caller with this token; None if the token is unknown.

        Raises:
            TypeError: the token is a str.
        """
        if isinstance(token, str):
            raise TypeError("token must be bytes, as in the request's header, not str")
        if self.callers is None:
            return self.anyone
        if token is None:
            return None
        return self.callers.get(hashlib.sha256(token).hexdigest())


def read_tokens(path: Path) -> dict[str, Caller]:
    """Reads the callers from a tokens file, which has one table each, with sha256 and role.

    Args:
        path (Path): the file, in TOML.

    Returns:
        dict[str, Caller]: by the SHA-256 of the token.

    Raises:
        SettingsError: it says something else.
        OSError: it cannot be read.
    """
    try:
        with path.open("rb") as file:
            text = TextReader(file).read(MAX_TOKENS_FILE + 1)
        if len(text) > MAX_TOKENS_FILE:
            raise ValueError("a tokens file may have 16 MB")
        tables = tomllib.loads(text)
    except ValueError as error:
        raise SettingsError(f"{path}: {error}") from None
    callers: dict[str, Caller] = {}
    for name, table in tables.items():
        match table:
            case {"sha256": str(digest), "role": str(role)} if len(table) == 2:
                digest = digest.lower()  # PowerShell prints hashes in upper case
            case _:
                raise SettingsError(
                    f"{path}: {quoted(name)} needs sha256 and role, and nothing else"
                )
        if not re.fullmatch("[0-9a-f]{64}", digest):
            raise SettingsError(
                f"{path}: the sha256 of {quoted(name)} is not 64 hexadecimal digits"
            )
        if digest in callers:
            raise SettingsError(
                f"{path}: {quoted(name)} and {quoted(callers[digest].name)} have the same token"
            )
        callers[digest] = Caller(name, role)
    if not callers:
        raise SettingsError(f"{path}: the file defines no callers")
    return callers
