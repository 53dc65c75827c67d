"""Adds up the orders of one hour by region with Spark, and stores the sums in PostgreSQL.

It keeps nothing of its own. The hour follows from BELFRY_DUE, so a retry or a backfill computes the same rows;
BELFRY_FENCE keeps an attempt that was given up, and is still running somewhere, from overwriting a later one.
"""

import glob
import os
import sys

import psycopg
from pyspark import SparkContext
from pyspark.sql import SparkSession, functions as F

from settings import BROKERS, DATABASE, HOUR, TOPIC, count_of, due_hour, fence, milliseconds, write_count

JARS = os.environ.get("PIPELINE_JARS", os.path.join(os.path.dirname(os.path.abspath(__file__)), "jars"))


def sums(spark, hour):
    """Rows (region, orders, cents). An order that the topic holds twice counts once."""
    raw = (
        spark.read.format("kafka")
        .option("kafka.bootstrap.servers", BROKERS)
        .option("subscribe", TOPIC)
        .option("startingTimestamp", milliseconds(hour))
        .option("startingOffsetsByTimestampStrategy", "latest")  # there may be no order since
        .load()
        .where((F.col("timestamp") >= F.lit(hour)) & (F.col("timestamp") < F.lit(hour + HOUR)))
    )
    order = F.from_json(F.col("value").cast("string"), "id string, region string, cents long")
    return (
        raw.select(order.alias("order")).select("order.*")
        .dropDuplicates(["id"])
        .groupBy("region").agg(F.count("*"), F.sum("cents"))
        .collect()
    )


def store(hour, rows, fence):
    """Replaces the hour's rows in one transaction; False if a later attempt was here first."""
    with psycopg.connect(DATABASE) as db:
        ours = db.execute(
            """INSERT INTO loaded (hour, fence) VALUES (%s, %s)
               ON CONFLICT (hour) DO UPDATE SET fence = excluded.fence WHERE loaded.fence <= excluded.fence""",
            (hour, fence),
        ).rowcount
        if not ours:
            return False
        db.execute("DELETE FROM sales WHERE hour = %s", (hour,))
        with db.cursor() as cursor:
            cursor.executemany(
                "INSERT INTO sales (hour, region, orders, cents) VALUES (%s, %s, %s, %s)",
                [(hour, *row) for row in rows],
            )
        return True


def stop(spark: SparkSession) -> None:
    """Stops Spark and waits for its Java process, which would otherwise outlive this program for a moment."""
    spark.stop()
    gateway = SparkContext._gateway  # PySpark has no public way to end the process
    java = getattr(gateway, "proc", None)  # None under spark-submit, where Java starts Python
    if gateway is not None and java is not None:
        gateway.shutdown()
        java.stdin.close()  # it exits at the end of its input
        java.wait()


def main():
    spark = (
        SparkSession.builder.appName("hourly")
        .master(os.environ.get("PIPELINE_SPARK", "local[1]"))
        .config("spark.jars", ",".join(glob.glob(os.path.join(JARS, "*.jar"))))
        .config("spark.sql.session.timeZone", "UTC")
        .config("spark.sql.shuffle.partitions", 4)
        .config("spark.ui.enabled", False)
        .getOrCreate()
    )
    hour = due_hour()
    try:
        rows = sums(spark, hour)
    finally:
        stop(spark)
    count, written = sum(row[1] for row in rows), count_of("orders")
    if written is not None and count < written:
        sys.exit(f"{hour}: Spark has read {count} of {written} orders; nothing was changed")
    if not store(hour, rows, fence()):
        sys.exit(f"{hour}: a later attempt has stored this hour; nothing was changed")
    write_count(count)
    print(f"{hour}: {count} orders in {len(rows)} regions; written: {written}")


if __name__ == "__main__":
    main()
