"""The programs that a Spark task of `process` starts."""
