"""Writes what pydicom makes of its own sample files, for TestPydicomSamples to hold ours against.

    pip install pydicom pydicom-data numpy pillow pylibjpeg pylibjpeg-libjpeg pylibjpeg-openjpeg pyjpegls
    python tools/dicom_samples.py DIR
    DPLODA_DICOM_SAMPLES=DIR go test -v -run TestPydicomSamples ./internal/data/codec

DIR gets a link to each NAME.dcm and, where pydicom decodes one frame of it, NAME.dcm.want: a line
with how far a sample may be off, and the samples channel by channel as big-endian int32, with
-2**31 for those that are not to be compared.
"""

import io
import sys
import warnings
from pathlib import Path

import data_store
import numpy as np
import pydicom
from PIL import Image
from pydicom import uid
from pydicom.pixels import apply_color_lut, pixel_array

# Decoders of lossy formats round differently.
TOLERANCE = {uid.JPEGBaseline8Bit: 3, uid.JPEGExtended12Bit: 1, uid.JPEG2000: 1}
SKIP = -(2**31)


def colour_edges(ybr: np.ndarray) -> np.ndarray:
    """Where it matters that libjpeg interpolates subsampled colours and Go repeats them."""
    chroma = np.pad(ybr[..., 1:], ((1, 1), (1, 1), (0, 0)), mode="edge")
    around = np.lib.stride_tricks.sliding_window_view(chroma, (3, 3), axis=(0, 1))
    return np.ptp(around, axis=(-2, -1)).max(-1) > 1


def is_subsampled(d: pydicom.Dataset) -> bool:
    return Image.open(io.BytesIO(next(pydicom.encaps.generate_frames(d.PixelData)))).layer[0][1:3] != (1, 1)


def samples(d: pydicom.Dataset) -> tuple[int, np.ndarray]:
    if "TransferSyntaxUID" not in d.file_meta:
        d.file_meta.TransferSyntaxUID = uid.ImplicitVRLittleEndian
    if int(d.get("NumberOfFrames") or 1) > 1:
        raise ValueError("several frames")
    a = pixel_array(d)
    off = TOLERANCE.get(d.file_meta.TransferSyntaxUID, 0)
    if d.PhotometricInterpretation == "PALETTE COLOR":
        a = apply_color_lut(a, d)
        if d.file_meta.TransferSyntaxUID == uid.ExplicitVRBigEndian and "RedPaletteColorLookupTableData" in d:
            a = a.byteswap()  # pydicom reads such a palette as little-endian
        a = a >> 8 * (a.itemsize - 1)
    elif d.PhotometricInterpretation == "MONOCHROME1" and d.BitsAllocated == 8:
        a = 255 - a
    elif d.PhotometricInterpretation.startswith("YBR_FULL"):
        off = max(off, 1)
        if d.file_meta.TransferSyntaxUID == uid.JPEGBaseline8Bit and is_subsampled(d):
            a = np.where(colour_edges(pixel_array(d, raw=True))[..., None], SKIP, a.astype(np.int64))
    return off, np.moveaxis(a, -1, 0) if a.ndim == 3 else a


def main(out: Path) -> None:
    warnings.simplefilter("ignore")
    out.mkdir(exist_ok=True)
    folders = [Path(pydicom.__file__).parent / "data" / "test_files", Path(data_store.__file__).parent / "data"]
    for path in (path for folder in folders for path in folder.glob("*.dcm")):
        (out / path.name).unlink(missing_ok=True)
        (out / path.name).symlink_to(path)
        try:
            off, a = samples(pydicom.dcmread(path, force=True))
        except (AttributeError, ValueError, RuntimeError, TypeError):
            continue
        (out / f"{path.name}.want").write_bytes(f"{off}\n".encode() + a.astype(">i4").tobytes())


if __name__ == "__main__":
    main(Path(sys.argv[1]))
