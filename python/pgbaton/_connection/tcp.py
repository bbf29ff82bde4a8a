"""TCP timeouts that detect a vanished peer, and spare one that is only not reading."""

from __future__ import annotations

import socket
import sys
from contextlib import suppress
from typing import Any

import psycopg

# The kernel notices a vanished server within half a minute, also where no probe can.
KEEPALIVE = {
    "keepalives_idle": 10,
    "keepalives_interval": 5,
    "keepalives_count": 3,
    "tcp_user_timeout": 25_000,
}
# Fields of Linux's struct tcp_info. Kernels before 5.4 lack the second.
_UNACKED = slice(24, 28)
_SEND_WINDOW = slice(228, 232)


def socket_of(connection: psycopg.BaseConnection[Any]) -> socket.socket:
    """A duplicate, which the caller closes."""
    return socket.socket(fileno=socket.dup(connection.fileno()))


def suspend_user_timeout(connection: psycopg.BaseConnection[Any]) -> bool:
    """Turns the default tcp_user_timeout off unless the peer owes an acknowledgement.

    Linux also applies it to a closed window, and a pooler reads nothing from a client in its queue.
    Returns whether it did so.
    """
    if sys.platform == "linux":
        with suppress(OSError, psycopg.Error), socket_of(connection) as tcp:
            info = tcp.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _SEND_WINDOW.stop)
            timeout = tcp.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)
            has_answered = bytes(4) in (info[_UNACKED], info[_SEND_WINDOW])
            if has_answered and timeout == KEEPALIVE["tcp_user_timeout"]:
                tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 0)
                return True
    return False


def restore_user_timeout(connection: psycopg.BaseConnection[Any]) -> None:
    if sys.platform == "linux":
        with suppress(OSError, psycopg.Error), socket_of(connection) as tcp:
            timeout = KEEPALIVE["tcp_user_timeout"]
            tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, timeout)
