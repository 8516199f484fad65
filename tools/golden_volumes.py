"""Writes dataset/testdata/volumes.tsv: volumes, Netpbm files and Motion JPEG frames as nibabel,
pydicom, tifffile and Pillow write them, and the images that they hold.

    pip install nibabel pydicom tifffile pillow numpy
    python tools/golden_volumes.py > dataset/testdata/volumes.tsv

A line is a name, the plane, the window, how far a pixel may be off, the width, the pixels of all
slices and the file; the last two in base64. With the window "refused", the pixels are a word of the
refusal. The file of a "pair" is its .hdr, padded to 540 bytes, and then its .img.
"""

import base64
import gzip
import io
import itertools
import pathlib
import re
import tempfile
from typing import Any

import nibabel as nib
import numpy as np
import pydicom
import tifffile
from PIL import Image
from pydicom import uid

RANDOM = np.random.default_rng(1)
CT = RANDOM.integers(-1000, 1000, (4, 3, 5), np.int16)
RGB = RANDOM.integers(0, 256, (4, 3, 5, 3), np.uint8)
GREY = RGB[..., 0].copy()


def windowed(v: Any, low: float = -1000, high: float = 1000) -> Any:
    return np.floor((np.clip(v.astype(float), low, high) - low) * 255 / (high - low) + 0.5)


def line(name: str, file: bytes, slices: Any, plane: str = "axial", window: str = "fixed", off: int = 0) -> None:
    a = np.asarray(slices).astype(np.uint8)
    pixels = np.moveaxis(a, 3, 1) if a.ndim == 4 else a
    print(name, plane, window, off, a.shape[2], *(base64.b64encode(b).decode() for b in (pixels.tobytes(), file)), sep="\t")


def nifti(name: str, image: Any, plane: str = "axial", off: int = 0) -> None:
    file = image.to_bytes()
    ras = nib.as_closest_canonical(type(image).from_bytes(file)).get_fdata()
    ras = ras[..., 0] if ras.ndim == 4 else ras
    slices = np.moveaxis(ras, ["sagittal", "coronal", "axial"].index(plane), 0).transpose(0, 2, 1)[:, ::-1, ::-1]
    pixels = slices if image.get_data_dtype() == np.uint8 else windowed(slices)
    line("nifti " + name, file if name == "i2" else gzip.compress(file, mtime=0), pixels, plane, off=off)


def niftis() -> None:
    tilt = nib.eulerangles.euler2mat(0.2, -0.1, 0.3)
    for i, (axes, plane) in enumerate(itertools.product(itertools.permutations(range(3)), ["axial", "coronal", "sagittal"])):
        affine = np.eye(4)
        affine[:3, :3] = tilt @ np.eye(3)[:, axes] * RANDOM.choice([-1, 1], 3) * [0.5, 1, 7]
        image = (nib.Nifti2Image if i % 5 == 0 else nib.Nifti1Image)(CT, None)
        (image.set_qform if i % 2 else image.set_sform)(affine, 1)
        nifti("".join(nib.aff2axcodes(affine)), image, plane)
    for kind in ["u1", "i1", "i2", "u2", "i4", "i8", "f8"]:
        nifti(kind, nib.Nifti1Image((abs(CT) if kind[0] == "u" else CT).astype(kind), np.eye(4), dtype=kind))
    nifti("fractions", nib.Nifti1Image(CT * 0.731, np.eye(4), dtype="f4"), off=1)
    nifti("scaled", nib.Nifti1Image(CT * 0.731 + 99, np.eye(4), dtype="i2"), off=1)
    nifti("big-endian", nib.Nifti1Image(CT, np.eye(4), nib.Nifti1Header(endianness=">")))
    series = nib.Nifti1Image(np.stack([CT, -CT], -1), np.eye(4))
    series.header.extensions.append(nib.nifti1.Nifti1Extension("comment", b"an extension"))
    nifti("series", series)


def dataset(**tags: Any) -> pydicom.Dataset:
    d = pydicom.Dataset()
    d.update(tags)
    return d


def frames(a: Any, **tags: Any) -> pydicom.Dataset:
    d = dataset(SOPClassUID=uid.EnhancedCTImageStorage, SOPInstanceUID="1.2.3", PatientID="P1", **tags)
    d.set_pixel_data(a, "RGB" if a.ndim == 4 else "MONOCHROME2", 8 * a.itemsize, generate_instance_uid=False)
    return d


def saved(d: pydicom.Dataset) -> bytes:
    out = io.BytesIO()
    d.save_as(out, enforce_file_format=True)
    return out.getvalue()


def pillow(a: Any, kind: str, **how: Any) -> bytes:
    out = io.BytesIO()
    Image.fromarray(a).save(out, kind, **how)
    return out.getvalue()


def opened(file: bytes, mode: str = "L") -> Any:
    return np.asarray(Image.open(io.BytesIO(file)).convert(mode))


def dicoms() -> None:
    line("dicom rgb", saved(frames(RGB)), RGB)
    d = frames(CT)
    d.compress(uid.RLELossless, generate_instance_uid=False)
    line("dicom rle", saved(d), windowed(CT))
    for table in (False, True):
        d, jpegs = frames(GREY), [pillow(a, "JPEG", optimize=True) for a in GREY]
        d.file_meta.TransferSyntaxUID = uid.JPEGBaseline8Bit
        d.PixelData = pydicom.encaps.encapsulate(jpegs, 2, table)
        line(f"dicom jpeg fragments, table {table}", saved(d), [opened(j) for j in jpegs], off=1)
    for syntax, undefined in itertools.product([uid.ExplicitVRLittleEndian, uid.ImplicitVRLittleEndian], [False, True]):
        window = dataset(WindowCenter=0, WindowWidth=2000, VOILUTFunction="LINEAR_EXACT")
        each = [dataset(PixelValueTransformationSequence=[dataset(RescaleSlope=2, RescaleIntercept=100 * i)]) for i in range(4)]
        d = frames(CT, SharedFunctionalGroupsSequence=[dataset(FrameVOILUTSequence=[window])], PerFrameFunctionalGroupsSequence=each)
        d.file_meta.TransferSyntaxUID = syntax
        for e in d.iterall():
            for item in e.value if e.VR == "SQ" else []:
                e.is_undefined_length = item.is_undefined_length_sequence_item = undefined
        values = 2 * CT + 100 * np.arange(4)[:, None, None]
        line(f"dicom enhanced {syntax}, undefined lengths {undefined}", saved(d), windowed(values), window="dicom")


def tiffs() -> None:
    line("tiff lzw", pillow(RGB[0], "TIFF", save_all=True, append_images=[Image.fromarray(a) for a in RGB[1:]], compression="tiff_lzw"), RGB)
    out = io.BytesIO()
    tifffile.imwrite(out, CT, imagej=True, byteorder=">", metadata={"axes": "ZYX"})
    line("tiff imagej", out.getvalue(), windowed(CT))
    ranged = [windowed(a, np.percentile(a, 10, method="lower"), np.percentile(a, 80, method="higher")) for a in CT]
    line("tiff percentiles", out.getvalue(), ranged, window="percentiles")


def stills() -> None:
    line("ppm", pillow(RGB[0], "PPM"), RGB[:1])
    line("pgm", pillow(GREY[0], "PPM"), GREY[:1])
    line("pgm 16 bits", pillow(abs(CT[0]).astype(np.uint16), "PPM"), windowed(abs(CT[:1])))
    line("pbm", pillow(GREY[0] > 99, "PPM"), 255 * (GREY[:1] > 99))
    for file in [b"P1 3 2\n010\n1 10", b"P2\n# a comment\n2 2\n15\n0 7\n8 15\n", b"P3\r\n1 2\r\n255\r\n1 2 3 4 5 6"]:
        line(file[:2].decode(), file, [opened(file, "RGB" if file[:2] == b"P3" else "L")])
    file = pillow(RANDOM.integers(0, 256, (8, 16, 3), np.uint8), "JPEG", subsampling=0)
    bare = re.sub(rb"(?s)\xff\xc4.*?(?=\xff\xda)", b"", file, count=1)
    line("jpeg without huffman tables", bare, [opened(file, "RGB")], off=3)


def refused(name: str, file: bytes, word: str) -> None:
    line(name, file, [[list(word.encode())]], window="refused")


def axial(image: Any) -> Any:
    return np.moveaxis(nib.as_closest_canonical(image).get_fdata(), 2, 0).swapaxes(1, 2)[:, ::-1, ::-1]


def vector(a: Any, intent: int) -> Any:
    image = nib.Nifti1Image(a[:, :, :, None], np.eye(4))
    image.header.set_intent(intent)
    return image


def other_niftis() -> None:
    for plane in ["axial", "coronal", "sagittal"]:
        nifti("without codes", nib.Nifti1Image(CT, None), plane)
    for name, a, intent in [("rgb vector", RGB, 2003), ("itk vector", RGB, 1007), ("deep rgb vector", RGB.astype("i2") * 3, 2003)]:
        image = vector(a, intent)
        slices = axial(image)[:, :, :, 0]
        line("nifti " + name, gzip.compress(image.to_bytes(), mtime=0), slices if a is RGB else windowed(slices))
    refused("nifti displacements", vector(RGB.astype("f4"), 1006).to_bytes(), "vectors")
    refused("nifti two components", vector(RGB[..., :2], 0).to_bytes(), "vectors")
    ranged = nib.AnalyzeImage(CT, None)
    for key, value in dict(glmin=-1000, glmax=1000, cal_min=0, cal_max=500).items():
        ranged.header[key] = value
    pairs = [
        nib.Nifti1Pair(CT, np.diag([2, -1, 1, 1])), nib.Nifti2Pair(CT, np.eye(4)), nib.AnalyzeImage(CT, None, nib.AnalyzeHeader(endianness=">"), dtype="i2"),
        nib.Spm2AnalyzeImage(CT * 0.731, None, dtype="i2"), ranged,
    ]
    for image in pairs:
        with tempfile.TemporaryDirectory() as folder:
            header, voxels = pathlib.Path(folder, "x.hdr"), pathlib.Path(folder, "x.img")
            image.to_filename(voxels)
            line("pair " + type(image).__name__, header.read_bytes().ljust(540, b"\0")[:540] + voxels.read_bytes(), windowed(axial(nib.load(voxels))), off=1)


def tiff(a: Any, **how: Any) -> bytes:
    out = io.BytesIO()
    tifffile.imwrite(out, a, **{"photometric": "minisblack", **how})
    return out.getvalue()


def other_tiffs() -> None:
    dimensions = (b"X", CT.shape[2]), (b"Y", CT.shape[1]), (b"Ch", len(CT))
    fluoview = (bytes(284) + b"".join(name.ljust(16, b"\0") + size.to_bytes(84, "little") for name, size in dimensions)).ljust(1450, b"\0")
    slices = {"axes": "ZYX"}
    unsigned = (CT.astype(int) + 32768).astype("u2")
    for name, file, want in [
        ("bigtiff", tiff(CT, bigtiff=True, rowsperstrip=1), windowed(CT)),
        ("bigtiff big-endian", tiff(RGB, bigtiff=True, byteorder=">", photometric="rgb", compression="zlib"), RGB),
        ("bigtiff single", tiff(GREY[0], bigtiff=True), GREY[:1]),
        ("truncated", tiff(CT, truncate=True), windowed(CT)),
        ("imagej with one page", tiff(CT, imagej=True, truncate=True, metadata=slices), windowed(CT)),
        ("imagej calibrated", tiff(unsigned, imagej=True, metadata={**slices, "cf": 0, "c0": -32768, "c1": 1}), windowed(CT)),
        ("two descriptions", tiff(CT, description="a note"), windowed(CT)),
        ("times and slices", tiff(CT.reshape(2, 2, 3, 5), metadata={"axes": "TZYX"}), windowed(CT)),
        ("ome rgb", tiff(RGB, photometric="rgb", ome=True, metadata={"axes": "ZYXS", "UUID": "0" * 32}), RGB),
        ("page of a split stack", tiff(GREY[0], metadata=None, description="ImageJ=1.54\nimages=400\nslices=400\n"), GREY[:1]),
        ("planar with one sample", pillow(GREY[0], "TIFF", tiffinfo={284: 2}), GREY[:1]),
    ]:
        line("tiff " + name, file, want)
    channels = CT.reshape(2, 2, 3, 5)
    for name, file, word in [
        ("ZCYX", tiff(channels, metadata={"axes": "ZCYX"}), "channels"),
        ("CYX with one page", tiff(CT, metadata={"axes": "CYX"}, truncate=True), "channels"),
        ("CYX in bigtiff", tiff(CT, metadata={"axes": "CYX"}, bigtiff=True, description="a note"), "channels"),
        ("unnamed axes", tiff(channels), "channels"),
        ("channels last", tiff(np.zeros((8, 8, 2), "u1")), "channels"),
        ("channels as samples", tiff(RGB[..., :2], planarconfig="contig"), "channels"),
        ("imagej channels", tiff(channels, imagej=True), "channels"),
        ("ome without elements", tiff(CT, metadata=None, description='<ome:OME><ome:Pixels SizeC="2" SizeZ="2"/></ome:OME>'), "channels"),
        ("scanimage", tiff(CT, metadata=None, software="SI.hChannels.channelSave = [1;2]"), "channels"),
        ("fluoview", tiff(CT, metadata=None, extratags=[(34361, "B", len(fluoview), fluoview, True)]), "channels"),
        ("volumetric", tiff(CT, volumetric=True), "a page for each plane"),
        ("imagej curve", tiff(unsigned, imagej=True, metadata={**slices, "cf": 1, "c0": 0, "c1": 1, "c2": 1}), "calibration"),
    ]:
        refused("tiff " + name, file, word)


niftis()
dicoms()
tiffs()
stills()
other_niftis()
other_tiffs()
