"""Writes internal/format/tfevents/testdata/golden.tfevents with TensorBoard's own code, and checks one of ours.

    pip install tensorboard
    python tools/golden_events.py internal/format/tfevents/testdata/golden.tfevents
    python tools/golden_events.py --read RUN    # what TensorBoard sees in a folder, as JSON
"""

import json
import struct
import sys
import zlib

from tensorboard.backend.event_processing import event_accumulator
from tensorboard.compat.proto import event_pb2, summary_pb2
from tensorboard.summary.writer.record_writer import RecordWriter


def png(width, height):
    """A grey PNG file."""

    def chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    # Stored, not compressed: the same bytes by every zlib.
    pixels = zlib.compress(b"".join(b"\0" + b"\x80" * width for _ in range(height)), 0)
    header = struct.pack(">IIBBBBB", width, height, 8, 0, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


def write(path):
    value, image = summary_pb2.Summary.Value, summary_pb2.Summary.Image
    with open(path, "wb") as file:
        writer = RecordWriter(file)
        writer.write(event_pb2.Event(wall_time=0, file_version="brain.Event:2").SerializeToString())
        for step, loss in [(1, 0.75), (2, -0.1), (300, 1e-9)]:
            values = [value(tag="loss", simple_value=loss), value(tag="ε", simple_value=step / 64)]
            if step == 300:
                values.append(value(tag="samples", image=image(height=3, width=5, colorspace=4, encoded_image_string=png(5, 3))))
            event = event_pb2.Event(wall_time=step, step=step, summary=summary_pb2.Summary(value=values))
            writer.write(event.SerializeToString())


def read(folder):
    seen = event_accumulator.EventAccumulator(folder, size_guidance={"scalars": 0, "images": 0, "tensors": 0})
    seen.Reload()
    tags = seen.Tags()
    scalars = {tag: [[e.wall_time, e.step, e.value] for e in seen.Scalars(tag)] for tag in tags["scalars"]}
    images = {tag: [[e.wall_time, e.step, e.width, e.height] for e in seen.Images(tag)] for tag in tags["images"]}
    json.dump({"scalars": scalars, "images": images}, sys.stdout)


if __name__ == "__main__":
    if sys.argv[1] == "--read":
        read(sys.argv[2])
    else:
        write(sys.argv[1])
