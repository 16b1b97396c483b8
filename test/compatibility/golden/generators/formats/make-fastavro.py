"""Writes the files in fastavro/ for cli/test/avro-files.test.ts. Needs `pip install fastavro cramjam`."""
from datetime import date, datetime, timezone
from decimal import Decimal
from pathlib import Path

import fastavro


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": type} for key, type in fields.items()]}


def logical(type, name, /, **attributes):
    return {"type": type, "logicalType": name, **attributes}


def write(name, schema, records, codec="null"):
    with open(Path(__file__).resolve().parents[2] / "fastavro" / f"{name}.avro", "wb") as file:
        # Each record gets its own block.
        fastavro.writer(file, schema, records, codec, sync_interval=1, sync_marker=b"0123456789abcdef")


ORDER = record(
    "shop.Order",
    id="long",
    status={"type": "enum", "name": "Status", "symbols": ["PENDING", "PAID", "CANCELLED"]},
    note=["null", "string"],
    paid=["null", logical("long", "timestamp-micros")],
    total=logical("bytes", "decimal", precision=30, scale=2),
    payment=[record("Card", last4="string"), record("Transfer", account="long")],
    lines={"type": "array", "items": record("Line", count="int", weight="float")},
    tags={"type": "map", "values": ["int", "double", "string", "boolean"]},
    hash={"type": "fixed", "name": "Hash", "size": 2},
)
ORDERS = [
    dict(id=-(2**63), status="PENDING", note=None, paid=None, total=Decimal("-0.05"),
         payment={"last4": "4242"}, lines=[], tags={}, hash=b"\0\xff"),
    dict(id=2**63 - 1, status="PAID", note="Grüße 😀", paid=datetime(2026, 3, 1, 10, 30, 0, 123000, timezone.utc),
         total=Decimal("12345678901234567890.10"), payment={"account": 7}, lines=[{"count": 2, "weight": 0.5}],
         tags={"__proto__": 1, "b": 1.5, "c": "x", "d": True}, hash=b"ab"),
]
for codec in ["null", "deflate", "snappy", "bzip2"]:
    write(f"orders-{codec}", ORDER, ORDERS, codec)

VALUES = {
    "safe": ("long", -(2**53 - 1)),
    "unsafe": ("long", 2**53 + 1),
    "day": (logical("int", "date"), date(2026, 3, 1)),
    "millis": (logical("long", "timestamp-millis"), 1000),
    "micros": (logical("long", "timestamp-micros"), -1),
    "nanos": (logical("long", "timestamp-nanos"), 1772361000123456789),
    "never": (logical("long", "timestamp-millis"), 2**63 - 1),
    "local": (logical("long", "local-timestamp-millis"), datetime(2026, 3, 1, 10, 30)),
    "time": (logical("int", "time-millis"), 1500),
    "price": (logical("fixed", "decimal", name="Price", size=8, precision=18, scale=2), Decimal("-19.90")),
    "whole": ("Price", Decimal("100.00")),
    "large": ("Price", Decimal("90071992547409.91")),
    "text": ("string", "2026-03-01T10:30:00Z"),
}
write(
    "values",
    record("Values", **{name: type for name, (type, _) in VALUES.items()}),
    [{name: value for name, (_, value) in VALUES.items()}],
)
