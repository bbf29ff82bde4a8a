"""The side of `process` that runs in Spark's driver."""
