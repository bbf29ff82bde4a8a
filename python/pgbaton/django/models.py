"""The app's models. Jobs and queues themselves are in the schema `pgbaton`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from django.db import models

if TYPE_CHECKING:
    Manager = models.Manager[Any]
else:
    Manager = models.Manager


class NoRows(Manager):
    """An empty manager, for commands that read every model, such as `dumpdata`."""

    def get_queryset(self) -> models.QuerySet[Any]:
        """Makes no query."""
        return super().get_queryset().none()


class Job(models.Model):
    """Has a list in the admin, and the permissions `pgbaton.view_job` and `pgbaton.operate_job`."""

    id: models.BigAutoField[int, int] = models.BigAutoField(primary_key=True)

    objects = NoRows()

    class Meta:
        """No table."""

        managed = False
        default_permissions = ("view",)
        permissions = (("operate_job", "Can retry and cancel jobs"),)
        base_manager_name = "objects"


class QueueOptions(models.Model):
    """The options that a queue had in TASKS at the last `migrate`, which applies only edits."""

    queue: models.CharField[str, str] = models.CharField(max_length=63, primary_key=True)
    options: models.JSONField[Any, Any] = models.JSONField()

    class Meta:
        """Only `migrate` writes it."""

        default_permissions = ()
