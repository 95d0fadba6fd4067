"""How Kafka maps a group or a transactional id to a partition of its coordinator's topic."""


def java_hash(text):
    value = 0
    for character in text:
        value = (value * 31 + ord(character)) & 0xFFFFFFFF
    return value - (1 << 32) if value >> 31 else value


def same_partition(one, other, count=50):
    return abs(java_hash(one)) % count == abs(java_hash(other)) % count
