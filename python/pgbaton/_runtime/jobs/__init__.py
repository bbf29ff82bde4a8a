"""The state of the jobs that a worker holds."""
