"""The asynchronous client. `make sync` derives `pgbaton._client.sync` from it."""
