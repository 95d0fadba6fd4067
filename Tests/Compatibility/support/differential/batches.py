"""Record batches for requests and for log files, and the part of fetched records that both sides have in common."""

import struct
import time
import zlib

from kafka.record.default_records import DefaultRecordBatchBuilder

START_TIME = int(time.time() * 1000)
HEADER = struct.Struct(">qiibIhiqqqhii")
# The length field counts the bytes after it.
LENGTH_END = 12
CONTROL, COMPRESSION = 0x20, 0x07


def built(records, producer=(-1, -1, -1), is_transactional=False, delay=0, codec=0):
    """A batch of keys and values. `producer` has id, epoch and first sequence number, and `delay` is added to the time."""
    builder = DefaultRecordBatchBuilder(2, codec, is_transactional, *producer, batch_size=1 << 24)
    for index, (key, value) in enumerate(records):
        builder.append(index, timestamp=START_TIME + delay + index, key=key, value=value, headers=[])
    return bytes(builder.build())


def headers(data):
    """The position and the header fields of each whole batch."""
    position = 0
    while position + HEADER.size <= len(data):
        fields = HEADER.unpack_from(data, position)
        if position + LENGTH_END + fields[1] > len(data):
            return
        yield position, fields
        position += LENGTH_END + fields[1]


def summary(data):
    """The whole batches in `data`, and the number of bytes after them."""
    batches, end = [], 0
    for position, (base, length, epoch, _, _, flags, delta, _, newest, *producer, count) in headers(data):
        end = position + LENGTH_END + length
        # Markers have the time of their broker, and gzip stores the time of the compression.
        content = 0 if flags & (CONTROL | COMPRESSION) else zlib.crc32(data[position + HEADER.size : end])
        batches.append(
            {
                "Offsets": (base, base + delta),
                "LeaderEpoch": epoch,
                "Contents": (length, flags, count, content, 0 if flags & CONTROL else newest - START_TIME),
                "Writer": {"ProducerId": producer[0], "Position": tuple(producer[1:])},
            }
        )
    return {"Batches": batches, "TrailingBytes": len(data) - end}


def append_to_log(folder, batch, offset=None):
    """Writes a batch to the last segment of a stopped node, by default at the log end offset."""
    segment = max(folder.glob("*.log"))
    ends = [fields[0] + fields[6] + 1 for _, fields in headers(segment.read_bytes())]
    base = max([int(segment.stem), *ends]) if offset is None else offset
    epochs = (folder / "leader-epoch-checkpoint").read_text().split()[2::2] if ends else []
    with open(segment, "ab") as file:
        file.write(struct.pack(">q", base) + batch[8:LENGTH_END])
        file.write(struct.pack(">i", int(epochs[-1]) if epochs else 0) + batch[LENGTH_END + 4 :])
