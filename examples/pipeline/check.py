"""Fails if an hour's sums in PostgreSQL are not those of the orders in Kafka, added up without Spark."""

import json
import sys

import psycopg
from confluent_kafka import Consumer, TopicPartition

from settings import BROKERS, DATABASE, HOUR, TOPIC, count_of, due_hour, milliseconds


def in_kafka(hour):
    """(orders, cents) of the hour."""
    consumer = Consumer({"bootstrap.servers": BROKERS, "group.id": "pipeline.check", "enable.auto.commit": False})
    partitions = consumer.list_topics(TOPIC, timeout=30).topics[TOPIC].partitions
    first, end = milliseconds(hour), milliseconds(hour + HOUR)
    cents = {}
    for partition in partitions:
        place = TopicPartition(TOPIC, partition)
        at, last = consumer.get_watermark_offsets(place, timeout=30)
        consumer.assign([TopicPartition(TOPIC, partition, at)])
        while at < last:
            message = consumer.poll(30)
            if message is None or message.error():
                sys.exit(f"{TOPIC}/{partition}: {message.error() if message else 'no answer for 30 s'}")
            at = message.offset() + 1
            if first <= message.timestamp()[1] < end:
                order = json.loads(message.value())
                cents[order["id"]] = order["cents"]
    consumer.close()
    return len(cents), sum(cents.values())


def in_database(hour):
    with psycopg.connect(DATABASE) as db:
        row = db.execute("SELECT coalesce(sum(orders), 0), coalesce(sum(cents), 0) FROM sales WHERE hour = %s", (hour,)).fetchone()
    return tuple(int(value) for value in row)


if __name__ == "__main__":
    hour = due_hour()
    kafka, database = in_kafka(hour), in_database(hour)
    if kafka != database:
        sys.exit(f"{hour}: Kafka has {kafka[0]} orders of {kafka[1]} cents, PostgreSQL {database[0]} of {database[1]}")
    stored = count_of("hourly")
    if stored not in (None, database[0]):
        sys.exit(f"{hour}: Spark has stored {stored} orders, PostgreSQL has {database[0]}")
    print(f"{hour}: {kafka[0]} orders of {kafka[1]} cents in both; stored: {stored}")
