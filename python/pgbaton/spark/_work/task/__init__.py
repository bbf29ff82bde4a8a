"""The side of `process` that runs in a Spark task."""
