"""Whom a mounted gateway serves without a token. The peers are only values in the ASGI scope."""

import asyncio
import hashlib
from contextlib import contextmanager
from datetime import timedelta

import pytest
from app_routes import targets
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.testclient import TestClient

from pgbaton.http import Caller, Settings, gateway
from pgbaton.http._state import Gateway

REMOTE = {"client": ("192.0.2.7", 1)}
PROXY_HEADERS = ("Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP")


@contextmanager
def mounted(dsn, **settings):
    """Yields a function that sends a request, with changes to its scope and the site's caller."""
    inner = gateway(Settings(dsn, cleanup_interval=timedelta(0), **settings))
    site = Starlette(lifespan=lambda _: inner.router.lifespan_context(inner))
    site.mount("/jobs", inner)
    current = {}

    async def app(scope, receive, send):
        if scope["type"] == "http":
            scope |= current["changes"]
            if current["caller"] is not None:
                Request(scope).state.pgbaton_caller = current["caller"]
        await site(scope, receive, send)

    def ask(path, method="GET", headers=None, caller=None, **changes):
        current.update(caller=caller, changes=changes)
        return http.request(method, f"/jobs{path}", headers=headers)

    with TestClient(app, "http://localhost") as http:
        yield ask


@pytest.fixture(scope="module")
def ask(gateway_dsn):
    with mounted(gateway_dsn, hosts=("localhost", "shop.example")) as ask:
        yield ask


@pytest.mark.parametrize(
    ("scope", "status"),
    [
        ({}, 200),
        *(({"client": (host, 1)}, 200) for host in ("127.0.0.1", "127.0.0.2", "::1")),
        ({"client": ("::ffff:127.0.0.1", 1)}, 200),
        ({"client": None, "server": ("/run/shop.sock", None)}, 200),
        *(({"client": (host, 1)}, 403) for host in ("192.0.2.7", "10.0.0.1", "2001:db8::1", "")),
        ({"client": ("::ffff:192.0.2.7", 1)}, 403),
        ({"client": ("127.0.0.1.example", 1)}, 403),
        ({"client": None}, 403),
        ({"client": None, "server": None}, 403),
        ({"client": ("127.0.0.1", 1), "http_version": "1.0"}, 403),
        ({"client": None, "server": ("/run/shop.sock", None), "http_version": "1.0"}, 403),
    ],
    ids=str,
)
def test_only_a_local_peer_gets_a_message(ask, client, queue, scope, status):
    client.enqueue_job(queue)
    assert ask(f"/{queue}/api/queue/poll", **scope).status_code == status
    assert client.live_stats(queue)[0].processing == (status == 200)


@pytest.mark.parametrize("name", PROXY_HEADERS)
def test_a_forwarded_request_is_not_local(ask, name):
    for scope in ({"client": ("127.0.0.1", 1)}, REMOTE):
        assert ask("/ui/me", headers={name: "127.0.0.1"}, **scope).status_code == 403


def test_no_route_or_host_name_admits_a_remote_caller(ask):
    for target in targets({"queue": "q", "id": 1}):
        answer = ask(target.path, target.method, {"Host": "shop.example"}, **REMOTE)
        assert answer.status_code == 403, target
    assert ask("/ui/me", headers={"Host": "shop.example"}).status_code == 200


def test_the_application_admits_a_caller_for_one_request(ask, roles, queue):
    path, headers = f"/{queue}/api/queue/stats", {"Host": "any.example", "Via": "1.1 proxy"}
    for role, status in ((None, 200), (roles["eye"], 200), (roles["till"], 403)):
        caller = Caller("ann", role)
        assert ask(path, headers=headers, caller=caller, **REMOTE).status_code == status
    assert ask(path, **REMOTE).status_code == 403
    elsewhere = {"Origin": "https://other.example"}
    assert ask(path, headers=elsewhere, caller=Caller("ann")).status_code == 403
    with pytest.raises(TypeError, match="Caller"):
        ask(path, caller="ann")


def test_callers_of_one_name_share_no_streams_or_live_data(gateway_dsn):
    async def check():
        running, one, other = Gateway(Settings(gateway_dsn)), Caller("bob"), Caller("bob", "eye")
        assert running.watch(one) is running.watch(Caller("bob"))
        assert running.watch(one) is not running.watch(other)
        assert running.hub(one, "q") is not running.hub(other, "q")

    asyncio.run(check())


def test_a_proxy_that_sends_a_token_is_served(gateway_dsn):
    callers = {hashlib.sha256(b"secret").hexdigest(): Caller("proxy")}
    headers = {"Authorization": "Bearer secret", "X-Forwarded-For": "192.0.2.7"}
    with mounted(gateway_dsn, callers=callers) as ask:
        assert ask("/ui/me", headers=headers, http_version="1.0", **REMOTE).status_code == 200
        assert ask("/ui/me", caller=Caller("ann"), **REMOTE).status_code == 200
        assert ask("/ui/me").status_code == 401
