"""Writes made-up orders to Kafka: the same ones for the same hour, however often it runs.

    orders.py                                          the hour that BELFRY_DUE names
    orders.py 2026-01-01T00:00+00:00 2026-01-02T00:00+00:00    all hours from the first up to the second
"""

import json
import random
import sys
from datetime import datetime

from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from settings import BROKERS, HOUR, TOPIC, due_hour, milliseconds, write_count

REGIONS = ["north", "east", "south", "west"]


def orders(hour):
    """Yields (instant in ms, order) of one hour, seeded by the hour."""
    chance = random.Random(hour.isoformat())
    for number in range(chance.randint(200, 600)):
        order = {
            "id": f"{hour:%Y%m%d%H}-{number}",
            "region": chance.choice(REGIONS),
            "cents": chance.randint(100, 20_000),
        }
        yield milliseconds(hour) + chance.randrange(3_600_000), order


def create_topic():
    """Creates the topic unless it is there. Kafka must not delete orders for being old: the past is loaded, too."""
    admin = AdminClient({"bootstrap.servers": BROKERS})
    try:
        admin.create_topics([NewTopic(TOPIC, 3, config={"retention.ms": "-1"})])[TOPIC].result(30)
    except KafkaException as error:
        if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise


def main():
    create_topic()
    first, end = [datetime.fromisoformat(text) for text in sys.argv[1:]] or (due_hour(), due_hour() + HOUR)
    producer = Producer({"bootstrap.servers": BROKERS, "enable.idempotence": True})
    hour, written, errors = first, 0, []

    def delivered(error, _):
        if error:
            errors.append(error)

    while hour < end:
        for instant, order in orders(hour):
            producer.produce(TOPIC, json.dumps(order), key=order["id"], timestamp=instant, on_delivery=delivered)
            written += 1
        hour += HOUR
        producer.poll(0)
    left = producer.flush(60)
    if left or errors:
        sys.exit(f"{left + len(errors)} of {written} orders were not written to {BROKERS}: {errors[0] if errors else 'no answer'}")
    write_count(written)
    print(f"{written} orders from {first} to {end}")


if __name__ == "__main__":
    main()
