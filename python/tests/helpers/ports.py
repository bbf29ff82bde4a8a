"""Ports for servers that a test starts on a port of its choice."""

import atexit
import fcntl
import socket
import tempfile
from contextlib import contextmanager
from pathlib import Path

# Below the range from which the kernel assigns ports, so no other socket gets one by chance.
# Above 15002, which Spark Connect needs.
CANDIDATES = range(15100, 20000)


def free_port():
    """An unused port that no other test process is given while this one lives."""
    for port in CANDIDATES:
        reservation = socket.socket(type=socket.SOCK_DGRAM)
        try:
            reservation.bind(("127.0.0.1", port))  # the UDP port stands for the TCP port
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", port))
        except OSError:
            reservation.close()
        else:
            atexit.register(reservation.close)
            return port
    raise OSError(f"no free port in {CANDIDATES}")


@contextmanager
def spark_connect_port():
    """Lets one test process at a time start Spark Connect, whose local mode has a fixed port."""
    with Path(tempfile.gettempdir(), "pgbaton-spark-connect.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
