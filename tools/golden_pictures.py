"""Writes dataset/testdata/pictures.tsv: small image files as cameras, scanners and Python's
libraries write them, and the pixels that they hold.

    pip install pillow tifffile pydicom numpy imagecodecs pyjpegls    # and OpenJPEG's opj_compress
    python tools/golden_pictures.py > dataset/testdata/pictures.tsv

A line is a name, the window or background that the picture needs, how far a pixel may be off
(decoders of JPEG differ), channels, height and width, the pixels channel by channel, and the
file; the last two in base64. Lossless files must give the pixels that went into them. A line of
three columns is a name, a file, and what must be said of it, for it is not read. One of four is
"same", a name, and two files that must give the same pixels.
"""

import base64
import io
import struct
import subprocess
import tempfile
import warnings
from pathlib import Path

import imagecodecs
import jpeg_ls
import numpy as np
import pydicom
import tifffile
from PIL import Image, ImageOps, TiffImagePlugin
from pydicom.dataset import FileDataset, FileMetaDataset
from pydicom.uid import UID, ExplicitVRLittleEndian

warnings.simplefilter("ignore")
DECLARE_SLICES = "say with data.slices.count (--slices N of 'dploda init') how many slices of each volume to read; the volume is then the unit"
H, W = 5, 7
y, x = np.mgrid[:H, :W]
GREY = (x * 37 + y * 53 + x * y * 11).astype(np.uint8)
RGB = np.stack([GREY, x * 30 + 9, 240 - y * 41], -1).astype(np.uint8)
SMOOTH = np.stack([x * 12 + 90, y * 20 + 60, 200 - x * 9 - y * 6], -1).astype(np.uint8)
CLEAR = np.dstack([RGB, (255 - 50 * y).astype(np.uint8)])
DEEP = (GREY.astype(np.uint16) * 16 + x * 3 + y).astype(np.uint16)  # 12 bits
NOISE = np.random.default_rng(1).integers(0, 90, (21, 27, 3), np.uint8) + np.arange(27, dtype=np.uint8)[:, None] * 6
NOISE[4:12, 3:] = 77  # for runs


def windowed(v, low, high):
    return np.floor((np.clip(np.asarray(v, np.float64), low, high) - low) * 255 / (high - low) + 0.5).astype(np.uint8)


def planes(a):
    a = np.asarray(a)
    return a[None] if a.ndim == 2 else np.moveaxis(a, -1, 0)


def line(name, content, pixels, window="", off=0):
    p = planes(pixels)
    print(name, window, off, *p.shape, *(base64.b64encode(b).decode() for b in (p.astype(np.uint8).tobytes(), content)), sep="\t")


def refused(name, content, reason):
    print(name, base64.b64encode(content).decode(), reason, sep="\t")


def flattened(a, behind):
    colours, opacity = a[..., :3].astype(int), a[..., 3:].astype(int)
    return ((colours * opacity + behind * (255 - opacity) + 127) // 255).astype(np.uint8)


def pillow(a, kind, mode=None, **how):
    out = io.BytesIO()
    image = a if isinstance(a, Image.Image) else Image.fromarray(a)
    (image.convert(mode) if mode else image).save(out, kind, **how)
    return out.getvalue()


def opened(content):
    return np.asarray(ImageOps.exif_transpose(Image.open(io.BytesIO(content))).convert("RGB"))


def tiff(a, **how):
    out = io.BytesIO()
    tifffile.imwrite(out, a, metadata=None, software=False, **how)
    return out.getvalue()


def exif(orientation):
    e = Image.Exif()
    e[0x0112] = orientation
    return e


def dicom(pixels, syntax=ExplicitVRLittleEndian, fragments=None, **tags):
    meta = FileMetaDataset()
    meta.TransferSyntaxUID = UID(syntax)
    meta.MediaStorageSOPClassUID = UID("1.2.840.10008.5.1.4.1.1.7")
    meta.MediaStorageSOPInstanceUID = UID("1.2.3")
    d = FileDataset("", {}, file_meta=meta, preamble=b"\0" * 128)
    d.SOPClassUID, d.PatientName, d.PatientID = meta.MediaStorageSOPClassUID, "Doe^Jane", "P 17 "
    inner = pydicom.Dataset()
    inner.ReferencedSOPInstanceUID = "1.2.3.4"
    d.ReferencedImageSequence = [inner]
    d.Rows, d.Columns = pixels.shape[:2]
    d.SamplesPerPixel = 1 if pixels.ndim == 2 else 3
    d.PhotometricInterpretation = "MONOCHROME2" if pixels.ndim == 2 else "RGB"
    if pixels.ndim == 3:
        d.PlanarConfiguration = 0
    d.BitsAllocated = d.BitsStored = 8 * pixels.itemsize
    d.HighBit = d.BitsStored - 1
    d.PixelRepresentation = int(pixels.dtype.kind == "i")
    for key, value in tags.items():
        if isinstance(value, tuple):  # with its type
            d.add_new(key, *value)
        else:
            setattr(d, key, value)
    data = pixels.tobytes()
    if fragments is not None:
        data = pydicom.encaps.encapsulate(fragments)
    elif syntax == "1.2.840.10008.1.2.2":
        data = pixels.byteswap().tobytes()
    d.PixelData = data + b"\0" * (len(data) % 2)
    d["PixelData"].VR = "OW" if pixels.itemsize == 2 else "OB"
    d["PixelData"].is_undefined_length = fragments is not None
    out = io.BytesIO()
    pydicom.dcmwrite(out, d, enforce_file_format=True)
    return out.getvalue()


def pictures():
    # TIFF
    for compression in ["none", "lzw", "zlib", "packbits"]:
        line(f"tiff {compression}", tiff(RGB, photometric="rgb", compression=compression), RGB)
        line(f"tiff {compression} grey", tiff(GREY, compression=compression), GREY)
        line(f"tiff {compression} 12 of 16 bits", tiff(DEEP, compression=compression), windowed(DEEP, 0, 4095), "0..4095")
    line("tiff zlib predictor", tiff(RGB, photometric="rgb", compression="zlib", predictor=True), RGB)
    line("tiff lzw predictor 16 bits", tiff(DEEP, compression="lzw", predictor=True), windowed(DEEP, 100, 3000), "100..3000")
    line("tiff big-endian 16 bits", tiff(DEEP, byteorder=">"), windowed(DEEP, 0, 4095), "0..4095")
    line("tiff 16 bits RGB", tiff(RGB.astype(np.uint16) * 257, photometric="rgb"), RGB, "0..65535")
    line("tiff 16 bits with a sign", tiff(DEEP.astype(np.int16) - 1024), windowed(DEEP - 1024.0, -160, 240), "-160..240")
    line("tiff its own range", tiff(DEEP), windowed(DEEP, DEEP.min(), DEEP.max()), "minmax")
    line("tiff tiles", tiff(np.tile(GREY, (5, 5)), tile=(16, 16)), np.tile(GREY, (5, 5)))
    line("tiff white is zero", tiff(GREY, photometric="miniswhite"), 255 - GREY)
    line("tiff with smaller copies", pyramid(), GREY)
    line("tiff black and white", pillow(Image.fromarray(GREY).convert("1", dither=0), "TIFF"), np.where(GREY > 127, 255, 0))
    line("tiff black and white, fax", pillow(Image.fromarray(GREY).convert("1", dither=0), "TIFF", compression="group4"), np.where(GREY > 127, 255, 0))
    line("tiff palette", pillow(Image.fromarray(RGB).quantize(16), "TIFF"), np.asarray(Image.fromarray(RGB).quantize(16).convert("RGB")))
    for o in range(1, 9):
        content = pillow(Image.fromarray(RGB), "TIFF", exif=exif(o))
        line(f"tiff orientation {o}", content, opened(content))

    # BMP, GIF, WebP
    line("bmp", pillow(RGB, "BMP"), RGB)
    line("bmp grey", pillow(GREY, "BMP"), GREY)
    line("bmp 32 bits", bmp32(), RGB)
    line("bmp black and white", pillow(Image.fromarray(GREY).convert("1", dither=0), "BMP"), np.where(GREY > 127, 255, 0))
    line("gif", pillow(Image.fromarray(RGB).quantize(64), "GIF"), np.asarray(Image.fromarray(RGB).quantize(64).convert("RGB")))
    line("gif grey", pillow(GREY, "GIF"), GREY)
    line("webp lossless", pillow(RGB, "WEBP", lossless=True), RGB)
    line("webp lossless turned", pillow(RGB, "WEBP", lossless=True, exif=exif(6)), np.rot90(RGB, -1))
    for name, a in {"colours": RGB, "odd": RGB[:4, :6], "one pixel": RGB[:1, :1], "large": np.tile(RGB, (7, 7, 1))}.items():
        content = pillow(a, "WEBP", quality=80)
        line(f"webp {name}", content, opened(content))
    content = pillow(SMOOTH, "WEBP", quality=80, exif=exif(8))
    line("webp turned", content, opened(content))

    # PNG
    line("png 16 bits", pillow(DEEP, "PNG"), windowed(DEEP, 0, 4095), "0..4095")
    line("png its own range", pillow(DEEP, "PNG"), windowed(DEEP, DEEP.min(), DEEP.max()), "minmax")
    for o in range(1, 9):
        content = pillow(RGB, "PNG", exif=exif(o))
        line(f"png orientation {o}", content, opened(content))

    # transparent
    line("png on white", pillow(CLEAR, "PNG"), flattened(CLEAR, 255), "white")
    line("png on black", pillow(CLEAR, "PNG"), flattened(CLEAR, 0), "black")
    line("tiff on white", tiff(CLEAR, photometric="rgb", extrasamples=["unassalpha"]), flattened(CLEAR, 255), "white")
    line("webp on white", pillow(CLEAR, "WEBP", lossless=True, exact=True), flattened(CLEAR, 255), "white")
    lossy = pillow(CLEAR, "WEBP", quality=80)
    line("webp lossy on black", lossy, flattened(np.asarray(Image.open(io.BytesIO(lossy)).convert("RGBA")), 0), "black")
    holes = Image.fromarray(RGB).quantize(8)
    shown = np.dstack([np.asarray(holes.convert("RGB")), np.where(np.asarray(holes) == 3, 0, 255).astype(np.uint8)])
    line("gif on white", pillow(holes, "GIF", transparency=3), flattened(shown, 255), "white")
    line("png palette on black", pillow(holes, "PNG", transparency=3), flattened(shown, 0), "black")

    # JPEG
    content = pillow(SMOOTH, "JPEG", "CMYK", quality=95)
    line("jpeg inks", content, opened(content), off=5)
    content = ycck()
    line("jpeg inks as YCCK", content, opened(content), off=5)
    for o in range(1, 9):
        content = pillow(GREY, "JPEG", quality=95, exif=exif(o))
        at = content.index(b"\xff\xe1")
        filled = content[:at] + b"\xff" * 3 + content[at:]
        line(f"jpeg fill bytes, orientation {o}", filled, np.asarray(ImageOps.exif_transpose(Image.open(io.BytesIO(content)))), off=2)

    # DICOM
    hounsfield = DEEP.astype(np.int16) - 1024
    for name, syntax in {"explicit": "1.2.840.10008.1.2.1", "implicit": "1.2.840.10008.1.2", "deflated": "1.2.840.10008.1.2.1.99", "big-endian": "1.2.840.10008.1.2.2"}.items():
        line(f"dicom {name}", dicom(DEEP, syntax, BitsStored=12, HighBit=11), windowed(DEEP, 0, 4095), "0..4095")
    line("dicom hounsfield", dicom(DEEP, RescaleSlope="1", RescaleIntercept="-1024"), windowed(hounsfield, -160, 240), "-160..240")
    line("dicom signed", dicom(hounsfield), windowed(hounsfield, -1350, 150), "-1350..150")
    line("dicom 12 bits with a sign", dicom((hounsfield & 0xFFF).astype(np.uint16), BitsStored=12, HighBit=11, PixelRepresentation=1),
         windowed((hounsfield.astype(int) & 0xFFF ^ 0x800) - 0x800, -160, 240), "-160..240")
    line("dicom slope", dicom(DEEP, RescaleSlope="0.25", RescaleIntercept="7.5"), windowed(DEEP * 0.25 + 7.5, 10, 900), "10..900")
    line("dicom its window", dicom(DEEP, WindowCenter=["1000", "40"], WindowWidth=["801", "400"]), windowed(DEEP, 599.5, 1399.5), "dicom")
    line("dicom its exact window", dicom(DEEP, WindowCenter="1000", WindowWidth="800", VOILUTFunction="LINEAR_EXACT"), windowed(DEEP, 600, 1400), "dicom")
    line("dicom inverted", dicom(DEEP, PhotometricInterpretation="MONOCHROME1"), 255 - windowed(DEEP, 0, 4095), "0..4095")
    line("dicom 8 bits", dicom(GREY), GREY)
    line("dicom 8 bits inverted", dicom(GREY, PhotometricInterpretation="MONOCHROME1"), 255 - GREY)
    line("dicom RGB", dicom(RGB), RGB)
    line("dicom RGB in planes", dicom(np.moveaxis(RGB, -1, 0).copy().reshape(RGB.shape), PlanarConfiguration=1), RGB)
    line("dicom YBR", dicom(np.asarray(Image.fromarray(SMOOTH).convert("YCbCr")), PhotometricInterpretation="YBR_FULL"), SMOOTH, off=3)
    jpeg = pillow(SMOOTH, "JPEG", quality=95, subsampling=0)
    line("dicom JPEG", dicom(SMOOTH, "1.2.840.10008.1.2.4.50", [jpeg], PhotometricInterpretation="YBR_FULL_422"), opened(jpeg), off=5)
    lossless = lambda a, predictor, bits: [imagecodecs.jpeg8_encode(a, lossless=True, predictor=predictor, bitspersample=bits)]
    for predictor in range(1, 8):
        line(f"dicom lossless JPEG, predictor {predictor}", dicom(DEEP, "1.2.840.10008.1.2.4.57", lossless(DEEP, predictor, 12), BitsStored=12, HighBit=11),
             windowed(DEEP, 0, 4095), "0..4095")
    wide = (DEEP * 16 + 9).astype(np.uint16)
    line("dicom lossless JPEG, 16 bits", dicom(wide, "1.2.840.10008.1.2.4.70", lossless(wide, 1, 16)), windowed(wide, 0, 65535), "0..65535")
    line("dicom lossless JPEG, grey", dicom(GREY, "1.2.840.10008.1.2.4.70", lossless(GREY, 1, 8)), GREY)
    line("dicom lossless JPEG, RGB", dicom(RGB, "1.2.840.10008.1.2.4.70", lossless(RGB, 1, 8)), RGB)
    for name, a, how in [("grey", GREY, {}), ("RGB", RGB, {}), ("16 bits", DEEP, {"window": "0..4095"})]:
        d = pydicom.dcmread(io.BytesIO(dicom(a)))
        d.compress(pydicom.uid.RLELossless)
        out = io.BytesIO()
        d.save_as(out)
        line(f"dicom RLE {name}", out.getvalue(), windowed(a, 0, 4095) if how else a, **how)


def same(name: str, content: bytes, twin: bytes) -> None:
    print("same", name, *(base64.b64encode(b).decode() for b in (content, twin)), sep="\t")


def openjpeg(a: np.ndarray, flags: str, ending: str = "j2k") -> tuple[bytes, np.ndarray]:
    """A JPEG 2000 file, and what OpenJPEG reads of it."""
    with tempfile.TemporaryDirectory() as folder:
        source, out = Path(folder, "in.pgm" if a.ndim == 2 else "in.ppm"), Path(folder, "out." + ending)
        Image.fromarray(a).save(source)
        subprocess.run(["opj_compress", "-i", source, "-o", out, *([] if "-n" in flags else ["-n", "4"]), *flags.split()], check=True, capture_output=True)
        return out.read_bytes(), imagecodecs.jpeg2k_decode(out.read_bytes())


def compressed() -> None:
    grey, deep = NOISE[..., 0].copy(), NOISE[..., 0] * np.uint16(16) + NOISE[..., 1] % 16
    for order in ["LRCP", "RLCP", "RPCL", "PCRL", "CPRL"]:
        line(f"jpeg 2000 {order}", openjpeg(NOISE, f"-n 3 -p {order} -r 8,3,1 -c [16,16],[8,8] -b 4,8 -d 5,3 -t 20,19 -T 2,1")[0], NOISE)
    for flags in ["-n 1", "-SOP -EPH -r 5,1", "-t 13,10 -d 1,1 -TP R", "-M 1 -r 4,2,1", "-M 2", "-M 4", "-M 8", "-M 16", "-M 32", "-M 63"]:
        line(f"jpeg 2000 {flags}", *openjpeg(grey, flags))
    for flags, a in {"-I": NOISE, "-I -r 6 -d 3,1 -t 16,16": grey, "-r 4": grey}.items():
        line(f"jpeg 2000 lossy {flags}", *openjpeg(a, flags, "jp2"), off=int("-I" in flags))
    line("dicom JPEG 2000 RGB", dicom(NOISE, "1.2.840.10008.1.2.4.90", [openjpeg(NOISE, "")[0]], PhotometricInterpretation="YBR_RCT"), NOISE)
    signed = deep.astype(np.int16) - 1024
    line("dicom JPEG 2000 with a sign", dicom(signed, "1.2.840.10008.1.2.4.90", [imagecodecs.jpeg2k_encode(signed, codecformat="j2k", reversible=True)]),
         windowed(signed, -160, 240), "-160..240")
    line("dicom JPEG-LS 16 bits", dicom(deep, "1.2.840.10008.1.2.4.80", [bytes(jpeg_ls.encode(deep))]), windowed(deep, 1200, 1455), "1200..1455")
    for mode in range(3):
        a = np.moveaxis(NOISE, -1, 0).copy() if mode == 0 else NOISE
        line(f"jpeg-ls interleave {mode}", bytes(jpeg_ls.encode(a, interleave_mode=mode)), NOISE)
    content = bytes(jpeg_ls.encode(grey, lossy_error=3))
    line("jpeg-ls near-lossless", content, imagecodecs.jpegls_decode(content))
    content = imagecodecs.jpeg8_encode(deep, 90, bitspersample=12)
    line("dicom JPEG 12 bits", dicom(deep, "1.2.840.10008.1.2.4.51", [content], BitsStored=12, HighBit=11), windowed(imagecodecs.jpeg8_decode(content), 1200, 1455), "1200..1455", 1)


def as_stored() -> None:
    """What devices and archives write beside the usual."""
    for subsampling in range(3):
        for how in [{"restart_marker_blocks": 1}, {"restart_marker_blocks": 5}, {"restart_marker_rows": 1}]:
            same(f"jpeg progressive, subsampling {subsampling}, {how}", pillow(NOISE[:19, :21], "JPEG", progressive=True, subsampling=subsampling, **how),
                 pillow(NOISE[:19, :21], "JPEG", optimize=True, subsampling=subsampling))
    photo = pillow(RGB, "JPEG", optimize=True)
    same("jpeg before a video", photo + b"\0\0\0\x18ftypmp42" + b"\xff\xda\0\2" * 201, photo)
    for compression in ["raw", "tiff_lzw", "packbits", "tiff_adobe_deflate", "group4"]:
        a = Image.fromarray(GREY).convert("1" if compression == "group4" else "L")
        TiffImagePlugin.WRITE_LIBTIFF = True  # which reverses the bits
        same(f"tiff fill order 2, {compression}", pillow(a, "TIFF", compression=compression, tiffinfo={266: 2}), pillow(a, "TIFF"))
        TiffImagePlugin.WRITE_LIBTIFF = False
    for syntax in ["1.2.840.10008.1.2", "1.2.840.10008.1.2.1", "1.2.840.10008.1.2.2"]:
        content = dicom(DEEP, syntax)
        same(f"dicom {syntax} without a preamble", content[132:], content)
        same(f"dicom {syntax} without group 2", content[144 + struct.unpack_from("<I", content, 140)[0]:], content)
    outside = x + y < 3
    padded = np.where(outside, -2000 - x, DEEP).astype(np.int16)
    inside = np.where(outside, 0, windowed(DEEP, DEEP[~outside].min(), DEEP[~outside].max()))
    padding = {"PixelPaddingValue": ("SS", -2000), "PixelPaddingRangeLimit": ("SS", -2002)}
    line("dicom padding", dicom(padded, **padding), inside, "minmax")
    line("dicom padding, inverted", dicom(padded, PhotometricInterpretation="MONOCHROME1", **padding), np.where(outside, 0, 255 - inside), "minmax")
    line("dicom sigmoid", dicom(DEEP, WindowCenter="2000", WindowWidth="1500", VOILUTFunction="SIGMOID"), np.round(255 / (1 + np.exp(-4 * (DEEP - 2000.0) / 1500))), "dicom")
    table = NOISE.reshape(-1, 3)[:200]
    for bits, entries in {8: table, 16: table * np.uint16(256) + 9}.items():
        palette = {}
        for c, colour in enumerate(["Red", "Green", "Blue"]):
            palette[f"{colour}PaletteColorLookupTableDescriptor"] = ("US", [200, 20, bits])
            palette[f"{colour}PaletteColorLookupTableData"] = ("OW", entries[:, c].tobytes())
        line(f"dicom palette of {bits} bits", dicom(GREY, PhotometricInterpretation="PALETTE COLOR", **palette), table[np.clip(GREY, 20, 219) - 20])


def unread():
    frames = [Image.fromarray(GREY), Image.fromarray(255 - GREY)]
    for kind in ["GIF", "WEBP", "PNG"]:
        refused(f"{kind} in motion", pillow(frames[0], kind, save_all=True, append_images=frames[1:]), "is animated; keep one picture of it")
    refused("tiff pages", pillow(frames[0], "TIFF", save_all=True, append_images=frames[1:]), "holds several pictures: " + DECLARE_SLICES)
    refused("tiff floats", tiff(GREY / np.float32(255)), "has floating-point numbers, and nothing says which are black and white: save it with 8 or 16 bits a channel")
    refused("tiff inks", tiff(CLEAR, photometric="separated"), "is a TIFF file in the inks of a printer: save it as RGB")
    refused("tiff planes", tiff(np.moveaxis(RGB, -1, 0).copy(), photometric="rgb", planarconfig="separate"),
            "is a TIFF file with a plane for each channel: save it with the channels of a pixel together (planar configuration 1)")
    refused("tiff preview", tiff(GREY, subfiletype=1), "is a camera's raw file, or holds a preview alone: convert it to PNG")
    refused("tiff jpeg", tiff(np.tile(GREY, (4, 4)), compression="jpeg"), "cannot be decoded (tiff: unsupported feature: compression value 7): convert it to PNG")
    refused("tiff 32 bits", tiff(DEEP.astype(np.uint32)), "cannot be decoded (tiff: unsupported feature: BitsPerSample of 32): convert it to PNG")
    refused("avif", pillow(RGB, "AVIF"), "is an AVIF photo, which is not read: convert it to PNG")
    content = pillow(SMOOTH, "JPEG", "CMYK")
    refused("jpeg inks without a marker", content[:2] + content[content.index(b"Adobe") + 12:],
            "is a JPEG file in the inks of a printer that does not say which value is full ink: convert it to RGB")
    refused("dicom frames", dicom(np.vstack([GREY, GREY]), Rows=H, NumberOfFrames="2"), "holds 2 frames: " + DECLARE_SLICES)
    refused("dicom high-throughput", dicom(GREY, "1.2.840.10008.1.2.4.201", [b"1234"]),
            "is a DICOM file compressed as high-throughput JPEG 2000, which is not read: unpack it first, for example with gdcmconv --raw")
    refused("dicom cut JPEG 2000", dicom(NOISE[..., 0], "1.2.840.10008.1.2.4.90", [openjpeg(NOISE[..., 0], "")[0][:-60]]), "is truncated")
    refused("dicom cut JPEG-LS", dicom(NOISE[..., 0], "1.2.840.10008.1.2.4.80", [bytes(jpeg_ls.encode(NOISE[..., 0].copy()))[:-60]]), "is truncated")
    refused("jpeg 2000 with a region", openjpeg(GREY, "-n 2 -ROI c=0,U=3")[0], "cannot be decoded (unsupported: JPEG 2000 with a region of interest): convert it to PNG")
    refused("dicom cut", dicom(DEEP)[:-9], "is truncated")
    refused("dicom without its palette", dicom(GREY, PhotometricInterpretation="PALETTE COLOR"), "is a DICOM file whose palette is segmented or incomplete, which is not read: save it as RGB")


def pyramid():
    out = io.BytesIO()
    with tifffile.TiffWriter(out) as t:
        t.write(GREY, metadata=None, software=False)
        t.write(GREY[::2, ::2], metadata=None, software=False, subfiletype=1)
    return out.getvalue()


def bmp32():
    """As Windows' clipboard has it: the fourth byte means nothing."""
    rows = np.dstack([RGB[::-1, :, ::-1], np.zeros((H, W), np.uint8)]).tobytes()
    return b"BM" + struct.pack("<IIIIiiHHIIiiII", 54 + len(rows), 0, 54, 40, W, H, 1, 32, 0, len(rows), 2835, 2835, 0, 0) + rows


def ycck():
    """Photoshop's kind: RGB from inverted inks, made YCbCr, and black beside it."""
    inks = np.full((H, W, 4), [200, 120, 40, 180], np.uint8)
    return imagecodecs.jpeg8_encode(inks, 95, colorspace="CMYK", outcolorspace="YCCK")


pictures()
compressed()
as_stored()
unread()
