"""Writes a large data set of nearly black images, no two alike, with a base and a run of three
steps on it: for measuring memory (docs/data.md#memory). It needs nothing but Python and dploda.

    python tools/large_set.py DIR folder|npz IMAGES SIDE CHANNELS
    cd DIR && dploda pretrain base.yaml --out base
    dploda domain register large --epsilon 1 --delta 1e-7 --state state
    /usr/bin/time dploda run run.yaml --state state --out out
"""

import struct
import sys
import zlib
from pathlib import Path


def chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))


def write_folder(out: Path, n: int, side: int, channels: int) -> None:
    head = b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", struct.pack(">IIBBBBB", side, side, 8, channels - 1, 0, 0, 0))
    start = bytes(side * (1 + side * channels) - 4)
    packer = zlib.compressobj(wbits=-15)
    packed = b"\x78\x9c" + packer.compress(start) + packer.flush(zlib.Z_FULL_FLUSH)
    checksum = zlib.adler32(start)
    for name in "01":
        (out / name).mkdir()
    for i in range(n):
        last = struct.pack(">I", i)  # in a stored block of its own
        pixels = packed + b"\x01\x04\x00\xfb\xff" + last + struct.pack(">I", zlib.adler32(last, checksum))
        with open(f"{out}/{i % 2}/image_{i:07}.png", "wb", buffering=0) as file:
            file.write(head + chunk(b"IDAT", pixels) + chunk(b"IEND", b""))


def write_arrays(out: Path, n: int, side: int, channels: int) -> None:
    def header(*shape: int) -> bytes:
        return b"\x93NUMPY\x01\x00\x76\x00" + repr({"descr": "|u1", "fortran_order": False, "shape": shape}).encode().ljust(117) + b"\n"

    (out / "labels.npy").write_bytes(header(n) + bytes(i % 2 for i in range(n)))
    with open(out / "images.npy", "wb") as file:
        file.write(header(n, side, side, channels))
        for i in range(n):
            file.write(struct.pack(">I", i).ljust(side * side * channels, b"\0"))


def main(out: Path, kind: str, n: int, side: int, channels: int) -> None:
    for name, count in {"images": n, "public": 4}.items():
        (out / name).mkdir(parents=True)
        {"folder": write_folder, "npz": write_arrays}[kind](out / name, count, side, channels)
    (out / "base.yaml").write_text(f"""name: base
data: {{kind: {kind}, folder: public, public: true}}
unet: {{sample_size: {side // 4}, block_out_channels: [8], layers_per_block: 1, down_block_types: [DownBlock2D], up_block_types: [UpBlock2D], norm_num_groups: 4}}
codec: {{unshuffle: 4}}
train: {{images: 4, batch: 4, warmup: 0}}
""")
    (out / "run.yaml").write_text(f"""name: large
data: {{kind: {kind}, folder: images, nominal_size: {n}, class_names: ["0", "1"], skip_checks: [noise, copies]}}
base: base
privacy: {{epsilon: 1, delta: 1e-7, domain: large}}
adapter: {{rank: 1}}
finetune: {{batch: 64, steps: 3, copies: 1}}
sample: {{images: 2, sampler: ddim, steps: 1, guidance: 0}}
evaluate: {{epochs: 1}}
workers: {{count: 1, threads: 1}}
""")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], *map(int, sys.argv[3:6]))
