"""What the programs of the pipeline share: where Kafka and PostgreSQL are, and which hour a run is for."""

import os
from datetime import datetime, timedelta, timezone

BROKERS = os.environ.get("PIPELINE_BROKERS", "localhost:9092")
DATABASE = os.environ.get("PIPELINE_DATABASE", "postgresql://pipeline@localhost:5432/pipeline")
TOPIC = os.environ.get("PIPELINE_TOPIC", "pipeline.orders")

HOUR = timedelta(hours=1)


def due_hour():
    """The last whole hour before the run's due time, also when it is a retry or a backfill."""
    due = datetime.fromisoformat(os.environ["BELFRY_DUE"])
    return due.replace(minute=0, second=0, microsecond=0) - HOUR


def fence():
    """A number that grows each time Belfry hands out a run of this job."""
    return int(os.environ["BELFRY_FENCE"])


def write_count(count: int) -> None:
    """Hands the number of orders to the jobs that need this one."""
    if path := os.environ.get("BELFRY_OUTPUT"):
        with open(path, "a") as file:
            print(f"count={count}", file=file)


def count_of(job: str) -> int | None:
    """The number of orders that pipeline/JOB reported for this due time; None with --ignore-needs."""
    text = os.environ.get(f"BELFRY_NEEDS_PIPELINE_{job.upper()}_COUNT")
    return int(text) if text else None


def milliseconds(instant):
    return int(instant.astimezone(timezone.utc).timestamp() * 1000)
