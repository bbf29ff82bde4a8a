"""The clients: one method for each public SQL function, with the same names and defaults."""

lazy from pgbaton._client.aio.caller import AsyncPool
lazy from pgbaton._client.aio.client import AsyncClient
lazy from pgbaton._client.sync.caller import Pool
lazy from pgbaton._client.sync.client import Client

__all__ = ["AsyncClient", "AsyncPool", "Client", "Pool"]
