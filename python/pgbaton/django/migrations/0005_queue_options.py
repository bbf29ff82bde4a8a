"""Adds the table in which `migrate` remembers the queues' options."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """The table is filled at the end of `migrate`."""

    dependencies = (("pgbaton", "0004_operate_job"),)
    operations = (
        migrations.CreateModel(
            name="QueueOptions",
            fields=[
                ("queue", models.CharField(max_length=63, primary_key=True, serialize=False)),
                ("options", models.JSONField()),
            ],
            options={"default_permissions": ()},
        ),
    )
