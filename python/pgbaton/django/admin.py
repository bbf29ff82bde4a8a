"""A read-only list of jobs in Django's admin."""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import psycopg
from django.contrib import admin
from django.core.exceptions import PermissionDenied
from django.db import DEFAULT_DB_ALIAS, transaction
from django.http import HttpRequest, HttpResponse
from django.template.response import TemplateResponse

from pgbaton._serde.arguments import JobSearch
from pgbaton._util.text import sentence
from pgbaton.client import Client
from pgbaton.django._connections import client
from pgbaton.django._queues import our_backends
from pgbaton.django.models import Job
from pgbaton.models import JobState, ListedJob, LiveStat

if TYPE_CHECKING:
    ModelAdmin = admin.ModelAdmin[Job]
else:
    ModelAdmin = admin.ModelAdmin

ROWS = 100
MAX_COUNT = 10_000
"""Counts stop here, so that the page costs the same however long the backlog is."""


@admin.register(Job)
class JobAdmin(ModelAdmin):
    """A read-only view for users with the permission `pgbaton.view_job`."""

    def has_add_permission(self, request: HttpRequest) -> bool:
        """Jobs are enqueued by programs."""
        return False

    def has_change_permission(self, request: HttpRequest, obj: Job | None = None) -> bool:
        """Jobs are repaired in pgbaton's dashboard."""
        return False

    def has_delete_permission(self, request: HttpRequest, obj: Job | None = None) -> bool:
        """Jobs are deleted in pgbaton's dashboard."""
        return False

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Shows the queues with their counts, and the jobs, newest first."""
        if not self.has_view_permission(request):
            raise PermissionDenied
        options = [backend.get("OPTIONS", {}) for backend in our_backends()] or [{}]
        databases = list(dict.fromkeys(o.get("database", DEFAULT_DB_ALIAS) for o in options))
        using = request.GET.get("database", "")
        context = {
            **self.admin_site.each_context(request),
            **(extra_context or {}),
            "title": "Jobs",
            "opts": self.opts,
            "databases": databases if len(databases) > 1 else [],
            "states": list(JobState),
            "given": request.GET,
            "pages": [o["page"] for o in options if "page" in o],
            **page_data(using if using in databases else databases[0], request.GET),
        }
        request.current_app = self.admin_site.name
        return TemplateResponse(request, "admin/pgbaton/job/change_list.html", context)


def page_data(using: str, given: Any) -> dict[str, Any]:
    """The data of the page. A database error is shown in its place."""
    queues: list[dict[str, Any]] = []
    jobs: list[ListedJob] = []
    following = None
    try:
        with transaction.atomic(using=using):
            ours = client(using)
            queues = [counts_of(queue) for queue in ours.live_stats(most=MAX_COUNT)]
            jobs, following = found(ours, given)
    except psycopg.DatabaseError as error:
        return {"queues": queues, "jobs": jobs, "problem": sentence(error)}
    address = given.copy()
    if following is not None:
        address["after"] = following
    return {
        "queues": queues,
        "jobs": jobs,
        "following": None if following is None else address.urlencode(),
    }


def counts_of(queue: LiveStat) -> dict[str, Any]:
    """The fields of a queue, with + after a count that may lack jobs."""
    cut = {name for name in ("scheduled", "waiting", "dlq") if getattr(queue, name) >= MAX_COUNT}
    if queue.pending + queue.retrying + queue.recovered >= MAX_COUNT:  # they share one read
        cut |= {"pending", "retrying"}
    return asdict(queue) | {name: f"{getattr(queue, name)}+" for name in cut}


def found(ours: Client, given: Any) -> tuple[list[ListedJob], str | None]:
    """One page of the jobs that match the query string, and the cursor of the next page."""
    wanted = JobSearch()
    if queue := given.get("queue"):
        wanted["queue"] = queue
    if state := given.get("state"):
        wanted["states"] = [state]
    page = ours.find_jobs(wanted, ROWS, given.get("after") or None)
    return ours.list_jobs(page.job_ids), page.next_after
