"""Decides which values of arrays are black and white, and converts them to 8 or 16 bits."""

import os
import re
import struct
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

TOLERANCE = 0.01  # by which rounding may have pushed a float past the end of its range
SIGNED = "-1..1"
NEAR_BLACK = -0.6  # in that range; images that were only centred, from -0.5 to 0.5, never get there
FEWEST_UNITS = 5

UNCLEAR_FLOATS = ("the range of the floats is unclear: they lie neither from 0 to 1 nor plainly from -1 to 1, and are not whole numbers up to 255. "
                  'Say which values are black and white, as window="0..255" or window="-1..1", which also clips; or undo the normalisation')
UNCLEAR_INTEGERS = ('the range of the integers is not 0 to 255: say which values are black and white, as window="0..4095" for 12 bits, '
                    'window="-160..240" for soft tissue in Hounsfield units, or window="0.5%..99.5%" for each image\'s own percentiles')
ZEROS_AND_ONES = 'the range is unclear: there are images of only 0 and 1, and 1 may be white or nearly black. Pass window="0..1" or window="0..255"'


def is_file(image: Any) -> bool:
    """Whether the program decodes it. PIL images of 32 bits count as arrays."""
    return isinstance(image, str | os.PathLike | Mapping) or (hasattr(image, "getexif") and image.mode not in ("I", "F"))


def to_numpy(image: Any) -> NDArray[Any]:
    if hasattr(image, "detach"):
        image = (image.float() if "bfloat" in str(image.dtype) else image).detach().cpu()
    return np.asarray(image)


def as_array(image: Any) -> NDArray[Any]:
    """Returns an image as [height, width, channels]."""
    array = to_numpy(image)
    if array.dtype.kind not in "buif" or array.ndim not in (2, 3) or array.size == 0:
        raise ValueError("an image is missing, or is not a path, a PIL image or an array of numbers with a height, a width and optionally channels")
    if array.ndim == 2:
        return array[..., None]
    first, _, last = array.shape
    if first in (1, 3) and last in (1, 3) and array.dtype != np.uint8:
        raise ValueError("the channels may come first or last: pass uint8 with the shape [height, width, channels]")
    for channels in (1, 3), (4,):
        if last in channels:
            return array
        if first in channels:
            return array.transpose(1, 2, 0)
    raise ValueError("an image must have 1 (grey), 3 (RGB) or 4 (RGBA) channels, first or last: choose channels, or pass a volume's slices with groups=")


class Extent(NamedTuple):
    """An array without its pixels."""

    shape: tuple[int, ...]
    dtype: np.dtype[Any]
    low: float
    high: float
    whole: bool

    @classmethod
    def of(cls, image: Any) -> Extent:
        array = as_array(image)
        low, high = float(array.min()), float(array.max())
        if not np.isfinite([low, high]).all():
            raise ValueError("an image holds NaN or infinity: replace those values, as with numpy.nan_to_num")
        return cls(array.shape, array.dtype, low, high, array.dtype.kind != "f" or bool((array == np.trunc(array)).all()))


class Conversion:
    """How a set of arrays is read. One unit more or less may lead to a refusal, but never to another reading of the others."""

    def __init__(self, extents: Sequence[Extent], units: Sequence[Any], window: str | None) -> None:
        dtype = extents[0].dtype
        if any(extent.dtype != dtype for extent in extents):
            raise ValueError("the arrays differ in type: make them alike")
        self.window = window  # for the config
        self.range: tuple[float, float] | None = None  # black and white; None: the program applies the window
        self.remarks = []
        if window is None:
            self.range = usual_range(extents, units)
            if self.range == (-1, 1):
                self.window = SIGNED
                self.remarks.append("the floats are read with -1 as black and 1 as white; window= declares another range")
        elif dtype.kind == "b" or dtype == np.uint8 or window == "dicom":
            raise ValueError('window= has no effect on images of 8 bits, and arrays have no window "dicom": leave it out, or pass other values')
        elif (ends := re.fullmatch(r"(-?\d+)\.\.(-?\d+)", window)) and not (dtype.kind != "f" and all(map(has_16_bits, extents))):
            self.range = float(ends[1]), float(ends[2])
            if self.range[0] >= self.range[1]:
                raise ValueError("window= names the value for black, and then a larger one for white")
        if any(extent.shape[2] == 4 for extent in extents):
            self.remarks.append("the fourth channel is read as opacity (RGBA); background= says what lies behind it")
        # Whether all fit into one array that the program reads.
        self.stackable = self.range is not None and extents[0].shape[2] != 4 and all(extent.shape == extents[0].shape for extent in extents)

    def __call__(self, image: Any) -> NDArray[Any]:
        array = as_array(image)
        if array.dtype == np.uint8:
            return array
        if self.range is not None:
            return scaled(array, *self.range, 255).astype(np.uint8)
        extent = Extent.of(image)
        if extent.whole and has_16_bits(extent):  # unchanged, so that the ledger recognises the same images in files
            return array.astype(np.int16 if extent.low < 0 else np.uint16)
        return scaled(array, extent.low, extent.high if extent.high > extent.low else extent.low + 1, 65535).astype(np.uint16)


def usual_range(extents: Sequence[Extent], units: Sequence[Any]) -> tuple[float, float]:
    kind, low, high = extents[0].dtype.kind, min(extent.low for extent in extents), max(extent.high for extent in extents)
    if kind == "b" or (kind == "f" and -TOLERANCE <= low and high <= 1 + TOLERANCE):
        return 0, 1
    if kind == "f" and max(-low, high) <= 1 + TOLERANCE:
        dark = {unit for unit, extent in zip(units, extents, strict=True) if extent.low < NEAR_BLACK}
        if len(dark) >= max(FEWEST_UNITS, len(set(units)) / 10):
            return -1, 1
    if low < 0 or high > 255 or not all(extent.whole for extent in extents):
        raise ValueError(UNCLEAR_FLOATS if kind == "f" else UNCLEAR_INTEGERS)
    if any(extent.high == 1 for extent in extents) if kind == "f" else high == 1 and extents[0].dtype != np.uint8:
        raise ValueError(ZEROS_AND_ONES)
    return 0, 255


def has_16_bits(extent: Extent) -> bool:
    return extent.low >= -(1 << 15) and extent.high < (1 << 15 if extent.low < 0 else 1 << 16)


def scaled(array: NDArray[Any], black: float, white: float, most: int) -> NDArray[np.float64]:
    result: NDArray[np.float64] = np.floor((array.astype(np.float64) - black) * most / (white - black) + 0.5).clip(0, most)
    return result


def tiff(array: NDArray[Any]) -> bytes:
    """An uncompressed TIFF file of integers [height, width, channels]. Pillow is optional, and writes no colours of 16 bits."""
    (height, width, channels), bits = array.shape, 8 * array.itemsize
    head = struct.pack("<8H", *[bits] * 4, *[2 if array.dtype.kind == "i" else 1] * 4)  # BitsPerSample and SampleFormat, at 8 and 16
    data = array.astype(array.dtype.newbyteorder("<")).tobytes()
    data += bytes(len(data) % 2)
    short, long = 3, 4
    entries = [(256, long, 1, width), (257, long, 1, height), (258, short, channels, 8 if channels > 1 else bits), (259, short, 1, 1),
               (262, short, 1, 2 if channels > 1 else 1), (273, long, 1, 24), (277, short, 1, channels), (278, long, 1, height),
               (279, long, 1, array.nbytes), *[(338, short, 1, 2)] * (channels == 4), (339, short, channels, 16 if channels > 1 else head[8])]
    directory = struct.pack("<H", len(entries)) + b"".join(struct.pack("<HHII", *entry) for entry in entries) + bytes(4)
    return struct.pack("<2sHI", b"II", 42, 24 + len(data)) + head + data + directory
