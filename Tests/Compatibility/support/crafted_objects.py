"""Stored objects that no test could have a broker write, because they are too large."""

import struct

from kafka.record._crc32c import crc_update

TOPIC_ID = "AAAAAAAAAAEAAAAAAAAAAQ"
PARTITION = f"topics/{TOPIC_ID}/{0:010}/"
IDENTITY_KEY = f"identity/{TOPIC_ID}"
MANIFEST_KEY = f"{PARTITION}manifests/{0:010}-{0:020}"
ID = struct.pack(">qq", 1, 1)


def product(left, right):
    """The product of two polynomials, modulo that of CRC-32C and with its order of bits."""
    result = 0
    for bit in reversed(range(32)):
        result ^= right if left >> bit & 1 else 0
        right = right >> 1 ^ (0x82F63B78 if right & 1 else 0)
    return result


def front(kind, body, zeros=0):
    """The beginning of an object that ends with so many zero bytes."""
    state, factor = crc_update(0, body) ^ 0xFFFFFFFF, 1 << 23
    for bit in range(zeros.bit_length()):
        state = product(state, factor) if zeros >> bit & 1 else state
        factor = product(factor, factor)
    return struct.pack(">BBI", 1, kind, state ^ 0xFFFFFFFF) + body


IDENTITY = front(1, ID + struct.pack(">h", 7) + b"cluster")


def manifest(producer_bytes=0):
    """The beginning and the size of a manifest of the topic `large` that ends at offset 7. All other bytes are zero."""
    body = ID + struct.pack(">iiqh5siqqqiiii", 0, 0, 0, 5, b"large", 0, 7, 7, 0, 0, 0, 0, producer_bytes)
    beginning = front(3, body, producer_bytes + 24)
    return beginning, len(beginning) + producer_bytes + 24
