"""The list of jobs in Django's admin, where they can be retried and cancelled."""

from __future__ import annotations

import re
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import psycopg
from django.contrib import admin, messages
from django.core.exceptions import BadRequest, PermissionDenied
from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.http import HttpRequest, HttpResponse, HttpResponseNotAllowed, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import URLPattern, path, reverse

from pgbaton._serde.arguments import JobSearch
from pgbaton._util.text import sentence
from pgbaton.client import Client
from pgbaton.django._actions import DONE, act
from pgbaton.django._connections import ThreadsConnection, client, may_call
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
    """Lists jobs for `pgbaton.view_job`. With `pgbaton.operate_job` too, retries and cancels."""

    def has_add_permission(self, request: HttpRequest) -> bool:
        """Jobs are enqueued by programs."""
        return False

    def has_change_permission(self, request: HttpRequest, obj: Job | None = None) -> bool:
        """Jobs have no form; payloads are corrected in pgbaton's dashboard."""
        return False

    def has_delete_permission(self, request: HttpRequest, obj: Job | None = None) -> bool:
        """Jobs are deleted in pgbaton's dashboard."""
        return False

    def has_operate_permission(self, request: HttpRequest) -> bool:
        """Whether the user may retry and cancel jobs."""
        user: Any = request.user  # the project's own model
        return self.has_view_permission(request) and user.has_perm("pgbaton.operate_job")

    def get_urls(self) -> list[URLPattern]:
        """Adds the address of `act_view`."""
        view = self.admin_site.admin_view(self.act_view)
        for using in connections:  # a job is reported as done only after its commit
            view = transaction.non_atomic_requests(using)(view)
        return [path("act/", view, name="pgbaton_job_act"), *super().get_urls()]

    def act_view(self, request: HttpRequest) -> HttpResponse:
        """Retries or cancels the selected jobs, and returns to the list."""
        if not self.has_operate_permission(request):
            raise PermissionDenied
        if request.method != "POST":
            return HttpResponseNotAllowed(["POST"])
        action, ids = request.POST.get("action", ""), request.POST.getlist("job")
        using = request.POST.get("database", "")
        are_ids = len(ids) <= ROWS and all(re.fullmatch("[0-9]{1,18}", id) for id in ids)
        if action not in DONE or using not in job_databases() or not are_ids:
            raise BadRequest("the action, the database or a job id is invalid")
        reason = f"by Django user {request.user.get_username()} (id {request.user.pk})"
        verdicts = act(using, action, sorted(set(map(int, ids))), reason)
        for level, text in verdicts or [(messages.WARNING, "No job was selected.")]:
            self.message_user(request, text, level)
        jobs = reverse("admin:pgbaton_job_changelist", current_app=self.admin_site.name)
        return HttpResponseRedirect(f"{jobs}?{request.GET.urlencode()}" if request.GET else jobs)

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Shows the queues with their counts, and the jobs, newest first."""
        if not self.has_view_permission(request):
            raise PermissionDenied
        options = [backend.get("OPTIONS", {}) for backend in our_backends()]
        databases = job_databases()
        using = request.GET.get("database", databases[0])
        if using not in databases or any(len(values) > 1 for _, values in request.GET.lists()):
            raise BadRequest("the database is unknown, or a parameter is repeated")
        context = {
            **self.admin_site.each_context(request),
            **(extra_context or {}),
            "title": "Jobs",
            "opts": self.opts,
            "databases": databases if len(databases) > 1 else [],
            "database": using,
            "states": list(JobState),
            "given": request.GET,
            "pages": [o["page"] for o in options if "page" in o],
            **page_data(using, request.GET, self.has_operate_permission(request)),
        }
        request.current_app = self.admin_site.name
        return TemplateResponse(request, "admin/pgbaton/job/change_list.html", context)


def job_databases() -> list[str]:
    """The aliases of the databases that hold jobs."""
    options = [backend.get("OPTIONS", {}) for backend in our_backends()] or [{}]
    return list(dict.fromkeys(o.get("database", DEFAULT_DB_ALIAS) for o in options))


def page_data(using: str, given: Any, is_operator: bool = False) -> dict[str, Any]:
    """The data of the page. A database error is shown in its place."""
    queues: list[dict[str, Any]] = []
    jobs: list[ListedJob] = []
    following = None
    try:
        with transaction.atomic(using=using):
            ours = client(using)
            queues = [counts_of(queue) for queue in ours.live_stats(most=MAX_COUNT)]
            jobs, following = found(ours, given)
            may_act = is_operator and may_call(ThreadsConnection(using), "act_on_jobs")
    except psycopg.DatabaseError as error:
        return {"queues": queues, "jobs": jobs, "problem": sentence(error)}
    address = given.copy()
    if following is not None:
        address["after"] = following
    return {
        "queues": queues,
        "jobs": jobs,
        "following": None if following is None else address.urlencode(),
        "may_act": may_act,
        "lacks_role": is_operator and not may_act,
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
    page = ours.find_jobs(wanted, ROWS, given.get("after") or None, max_calls=1)
    return ours.list_jobs(page.job_ids), page.next_after
