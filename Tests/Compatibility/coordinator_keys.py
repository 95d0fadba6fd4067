"""How Kafka maps a group or a transactional id to a partition of its coordinator's topic."""


def java_hash(text):
    value = 0
    for character in text:
        value = (value * 31 + ord(character)) & 0xFFFFFFFF
    return value - (1 << 32) if value >> 31 else value


def same_partition(one, other, count=50):
    def partition(text):
        value = 0
        for letter in text:
            value = (31 * value + ord(letter)) & 0xFFFFFFFF
        # The absolute value of a signed number.
        return min(value, 2**32 - value) % count
    return partition(one) == partition(other)
