"""From an outcome to the server, the log and the failure hooks."""
