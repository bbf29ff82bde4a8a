"""A job's tenant is stored as the tag `tenant:NAME`."""

from __future__ import annotations

from collections.abc import Iterable

from pgbaton._util.text import quoted

PREFIX = "tenant:"
DEFAULT_TENANT = "default"
"""The server's name for the jobs without such a tag."""
MAX_BYTES = 255 - len(PREFIX)


def tenant_of(tags: Iterable[str]) -> str | None:
    for tag in tags:
        if tag.startswith(PREFIX) and tag != PREFIX:
            return tag[len(PREFIX) :]
    return None


def tag_of(tenant: str) -> str:
    """Raises ValueError for a name that is empty or too long."""
    if not 0 < (size := len(tenant.encode())) <= MAX_BYTES:
        raise ValueError(
            f"the name {quoted(tenant)} has {size} bytes: pass one of 1 to {MAX_BYTES}"
        )
    return PREFIX + tenant
