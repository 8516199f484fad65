"""What must come of masks and boxes, as labelling programs and scripts write them. All images are drawn."""

import io
import json
import os
import pathlib
import re
import subprocess

import numpy as np
import pytest
from PIL import Image
from ruamel.yaml import YAML

import dploda as package

N, SIDE = 40, 32
IMAGES = np.random.default_rng(0).integers(40, 200, (N, SIDE, SIDE)).astype("u1")
BOX, OTHER = (4, 6, 20, 16), (22, 20, 28, 26)  # left, top, right, bottom
COCO_BOX, YOLO_BOX = [4, 6, 16, 10], "0.375 0.34375 0.5 0.3125"  # both are BOX


@pytest.fixture(autouse=True)
def own_folders(tmp_path_factory, monkeypatch):
    """No path holds a test's name, which a message could be taken to say."""
    folder = tmp_path_factory.mktemp("w")
    for variable in "XDG_STATE_HOME", "XDG_CACHE_HOME", "HF_HOME":
        monkeypatch.setenv(variable, str(folder / variable.lower()))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("DPLODA_PAGE", "off")
    monkeypatch.chdir(folder)


def place(name):
    path = pathlib.Path("data", name)
    path.parent.mkdir(parents=True, exist_ok=True)
    return path


def write(name, content):
    if isinstance(content, str | bytes):
        place(name).write_bytes(content.encode() if isinstance(content, str) else content)
    else:
        (content if isinstance(content, Image.Image) else Image.fromarray(content)).save(place(name), quality=95)


def each(name, content, numbers=range(N)):
    for n in numbers:
        write(name.format(n), content(n) if callable(content) else content)


def images(name="images/{}.png"):
    each(name, lambda n: IMAGES[n])


def mask(box, value=1):
    pixels = np.zeros((SIDE, SIDE), "u1")
    pixels[box[1]:box[3], box[0]:box[2]] = value
    return pixels


def with_palette(pixels):
    picture = Image.fromarray(pixels)
    picture.putpalette([0, 0, 0, 200, 30, 30, 30, 30, 200])
    return picture


def coco(fields, kinds=("rust",), name="annotations.json", encoding="utf-8"):
    """Each image has one object."""
    objects = [dict(id=n, image_id=n, category_id=1 + n % len(kinds), bbox=COCO_BOX) | (fields(n) if callable(fields) else fields) for n in range(N)]
    content = dict(images=[dict(id=n, file_name=f"images/{n}.png", width=SIDE, height=SIDE) for n in range(N)],
                   categories=[dict(id=k, name=kind) for k, kind in enumerate(kinds, 1)], annotations=objects)
    write(name, json.dumps(content, ensure_ascii=False).encode(encoding))


def table(header, row, name="boxes.csv", numbers=range(N)):
    write(name, "\n".join([header, *map(row, numbers)]) + "\n")


def volumes(labels, affine):
    nibabel = pytest.importorskip("nibabel")
    for n in range(N):
        nibabel.Nifti1Image(np.dstack([IMAGES[n]] * 3), np.eye(4)).to_filename(place(f"images/{n}.nii.gz"))
        nibabel.Nifti1Image(labels, affine).to_filename(place(f"labels/{n}.nii.gz"))
    return "--slices", 1, "--window", "0..255"


def dploda(*words):
    done = subprocess.run([os.environ["DPLODA_BINARY"], *map(str, words)], capture_output=True, encoding="utf-8", errors="replace", stdin=subprocess.DEVNULL)
    assert not re.search("panic|unknown (flag|command)", done.stderr), done.stderr
    return done.returncode, done.stdout, done.stderr


def read(*flags, refusal=None, remark=None):
    """What init says, or nothing if it names the cause. A remark may also be a refusal."""
    code, out, err = dploda("init", "data", "--nominal-size", N, "--size", SIDE, *flags)
    said = (out + err).replace(os.getcwd(), "")
    stops = code != 0 or "a run refuses" in said
    if remark and re.search(remark, said, re.I) or refusal and stops and re.search(refusal, said, re.I):
        return None
    assert not stops, said
    return said


def kinds():
    return list(YAML().load(pathlib.Path("run.yaml"))["data"].get("annotations", {}).get("kinds", []))


def without_regions(said):
    return int(re.findall(r"none in (\d+)", said)[0])


def outlined(sheet="run.private.png"):
    """The box around each colour in the contact sheet's first image, which is grey, framed and twice its size."""
    pixels = np.array(Image.open(sheet).convert("RGB"))
    y, x = np.argwhere((pixels == 224).all(2))[0] + 1
    first = pixels[y:y + 2 * SIDE:2, x:x + 2 * SIDE:2]
    found = [np.nonzero((first == colour).all(2)) for colour in np.unique(first[np.ptp(first, axis=2) > 0], axis=0)]
    return sorted((int(x.min()), int(y.min()), int(x.max()) + 1, int(y.max()) + 1) for y, x in found)


def previewed(refusal, **regions):
    """The kinds and what is outlined, or nothing after a refusal that names the cause to a notebook."""
    synthesizer = package.Synthesizer("s", epsilon=8, nominal_size=N, class_names=None, progress=False)
    try:
        preview = synthesizer.preview(IMAGES, size=SIDE, contact_sheet=True, **regions)
    except (TypeError, ValueError, package.Error) as error:
        assert refusal and re.search(refusal, str(error), re.I), error
        return None
    return list(preview.kinds), outlined(io.BytesIO(preview.contact_sheet or b""))


def test_control():
    """Plain annotations are read and seen, or the other tests would prove nothing."""
    images()
    coco({})
    assert without_regions(read()) == 0 and kinds() == ["rust"] and outlined() == [BOX]
    assert previewed(None, masks=[mask(BOX) + mask(OTHER, 2)] * N, kinds=["rust", "dent"]) == (["rust", "dent"], [BOX, OTHER])


# A region lies where its file says.

def test_yolo_boxes_with_keypoints():
    """A box and two keypoints are no polygon of four vertices."""
    images()
    each("labels/{}.txt", f"0 {YOLO_BOX} 0.2 0.25 0.5 0.4\n")
    write("data.yaml", "kpt_shape: [2, 2]\nnames: [fish]\n")
    if read(refusal=r"key ?point|kpt_shape|\bpose\b"):
        assert outlined() == [BOX]


def test_a_coco_rectangle_whose_segmentation_is_two_corners():
    """It has no area, and the bbox is right."""
    images()
    coco(dict(segmentation=[list(BOX)]))
    if read(refusal="(two|2|three|3) (points|vertices|corners)|no area"):
        assert outlined() == [BOX]


def test_coco_boxes_in_fractions():
    images()
    coco(dict(bbox=[v / SIDE for v in COCO_BOX]))
    if read(refusal="fraction|normali[sz]|relative|0 (and|to) 1"):
        assert outlined() == [BOX]


def test_rotated_coco_boxes():
    """CVAT stores the box before it was turned about its centre, and the angle beside it."""
    images()
    coco(dict(bbox=[4, 14, 24, 4], segmentation=[], attributes=dict(rotation=90.0)))
    if read(refusal="rotat"):
        assert outlined() == [(14, 4, 18, 28)]


def test_a_table_made_for_images_of_another_size():
    """The images were enlarged afterwards. COCO and VOC files are refused for this."""
    images()
    table("filename,width,height,class,xmin,ymin,xmax,ymax", lambda n: f"{n}.png,16,16,rust,2,3,10,8")
    if read(refusal="16 ?x ?16"):
        assert outlined() == [BOX]


def test_torchvision_boxes_that_state_their_format():
    tensors = pytest.importorskip("torchvision.tv_tensors")
    if seen := previewed("XYWH|format", boxes=[tensors.BoundingBoxes([COCO_BOX], format="XYWH", canvas_size=(SIDE, SIDE))] * N):
        assert seen[1] == [BOX]


# What is no region does not become one.

def test_a_row_of_zeros_is_no_box():
    images()
    table("image,xmin,ymin,xmax,ymax", lambda n: f"{n}.png," + ("4,6,20,16" if n % 2 else "0,0,0,0"))
    if said := read(refusal="zero|no area|empty box|no size"):
        assert without_regions(said) == N // 2


def test_void_beside_a_single_kind():
    """Beside the values 1 and 2, 255 is background."""
    images()
    each("masks/{}.png", mask(BOX) + mask(OTHER, 255))
    if read(refusal="void|255"):
        assert BOX in outlined()


# No region is lost without a word.

def test_jpeg_masks_with_two_shades():
    images()
    each("masks/{}.jpg", mask(BOX, 100) + mask(OTHER, 255))
    if read(refusal="JPEG|shades|grey"):
        assert len(kinds()) == 2


def test_a_mask_volume_with_a_channel_for_each_kind():
    flags = volumes(np.stack([np.dstack([mask(box)] * 3) for box in (BOX, OTHER)], 3), np.eye(4))
    if read(*flags, refusal="channel|fourth|4 ?-?D|four dimensions"):
        assert len(kinds()) == 2


def test_a_coco_file_for_each_kind():
    images()
    coco({}, ["dent"], "annotations/first.json")
    coco(dict(bbox=[22, 20, 6, 6]), ["rust"], "annotations/second.json")
    if read(remark=r"second\.json"):
        assert kinds() == ["dent", "rust"]


def test_coco_objects_of_images_that_it_does_not_list():
    """Two files were merged, and only the images were numbered anew. Half of the images then count as flawless."""
    images()
    coco(lambda n: dict(image_id=n if n % 2 else n + 1000))
    assert not read(remark=r"image_id|(does not|no image) (list|ha)|not listed|unlisted"), "20 objects are dropped"


def test_boxes_of_masks_that_are_all_marked_as_crowds():
    """CVAT marks every brushed mask so."""
    images()
    coco(dict(iscrowd=1, segmentation=dict(size=[SIDE, SIDE], counts=[4 * SIDE + 6, *[10, SIDE - 10] * 15, 10, 12 * SIDE + 16])))
    if read("--boxes", refusal="crowd"):
        assert outlined() == [BOX]


# Kinds and labels keep their names.

def test_coco_in_a_windows_code_page():
    """Names of equal length must not become one kind."""
    images()
    coco({}, ["риск", "скол"], encoding="cp1251")
    if read(refusal="UTF-8|encoding"):
        assert kinds() == ["риск", "скол"]


def test_the_template_beside_data_yaml():
    images()
    each("labels/{}.txt", lambda n: f"{n % 2} {YOLO_BOX}\n")
    write("data.yaml", "train: images\nval: images\nnames: [dent, rust]\n")
    write("coco8.yaml", "path: ../elsewhere\ntrain: images/train\nval: images/val\nnames: [person, bicycle, car]\n")
    if read(refusal=r"coco8\.yaml"):
        assert kinds() == ["dent", "rust"]


def test_a_joined_table_with_the_index_of_pandas():
    """Its rows are patients, and the numbers before them name no images."""
    images()
    table(",image,patient,view", lambda n: f"{n},{n}.png,p{n},{'AB'[n // 2 % 2]}", "scans.csv")
    table(",subject,dx", lambda n: f"{n},p{N - 1 - n},{'xy'[(N - 1 - n) % 2]}", "findings.csv")
    if read("--table", "scans.csv", "--table", "findings.csv", "--label", "dx", "--label", "view", refusal=r"findings\.csv.*(key|join|shares|column)"):
        files = json.loads(dploda("inspect", "data", "--list", "--json", "run.yaml")[1])["files"]
        assert {f["file"]: f["labels"]["dx"] for f in files} == {f"images/{n}.png": "xy"[n % 2] for n in range(N)}


def test_kinds_that_begin_with_the_background():
    """Skipping the check, as is advised, would give each kind the name before its own."""
    if seen := previewed("background", masks=[mask(BOX) + mask(OTHER, 2)] * N, kinds=["background", "rust", "dent"]):
        assert seen == (["rust", "dent"], [BOX, OTHER])


# The budget does not go to a run without the regions that the folder has.

def test_yolo_labels_for_a_third_of_the_images():
    """docs/labels.md#masks-and-boxes makes --unannotated empty the default for YOLO."""
    images()
    each("labels/{}.txt", f"0 {YOLO_BOX}\n", range(0, N, 3))
    write("data.yaml", "names: [rust]\n")
    if read(refusal="--unannotated"):
        assert kinds() == ["rust"]


def test_masks_as_numpy_files():
    images()
    for n in range(N):
        np.save(place(f"masks/{n}.npy"), mask(BOX))
    if read(remark=r"\.npy|come without masks"):
        assert outlined() == [BOX]


def test_a_table_of_run_lengths():
    """Its pixels count from 1, down the columns. The kinds of region are no classes of whole images."""
    images()
    runs = " ".join(f"{x * SIDE + 7} 10" for x in range(4, 20))
    table("ImageId,ClassId,EncodedPixels", lambda n: f"{n}.png,{1 + n % 2},{runs}", "train.csv")
    if read(remark="EncodedPixels|run.length|come without masks"):
        assert outlined() == [BOX]


# A refusal is true, and names the cause.

def test_kinds_by_the_indices_of_a_palette():
    """PIL and the Python package read 1 and 2 here, as in the masks that sample writes."""
    images()
    each("masks/{}.png", with_palette(mask(BOX) + mask(OTHER, 2)))
    if read("--kind", "rust=1", "--kind", "dent=2", refusal="palette"):
        assert outlined() == [BOX, OTHER]


def test_parquet_with_images_and_masks():
    """So do datasets and sample write it. The column is already called image."""
    arrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")

    def cell(pixels):
        Image.fromarray(pixels).save(file := io.BytesIO(), "PNG")
        return dict(bytes=file.getvalue(), path="")

    parquet.write_table(arrow.table(dict(image=[cell(pixels) for pixels in IMAGES], mask=[cell(mask(BOX))] * N)), place("train.parquet"))
    if read(refusal=r"\bmasks?\b"):
        assert outlined() == [BOX]


def test_coco_with_an_area_that_is_no_number():
    """Python writes NaN, and pycocotools reads it. The images are named rightly."""
    images()
    coco(lambda n: dict(area=float("nan") if n == 3 else 160))
    if read(refusal=r"\bNaN\b|\b(no|not|invalid) (valid )?JSON"):
        assert outlined() == [BOX]


def test_a_table_with_the_size_of_the_image_and_of_the_box():
    images()
    table("image_id,width,height,x,y,w,h", lambda n: f"{n},{SIDE},{SIDE},4,6,16,10")
    if read(refusal="--box-columns"):
        assert outlined() == [BOX]


# One image changes nothing but its own part of what a run reads.


def lines():
    """The manifest's lines, or nothing where the collection is refused."""
    code, out, err = dploda("inspect", "data", "--list", "run.yaml")
    return None if code else {tuple(line.split()) for line in out.splitlines() if ".png" in line}


def test_quotes_in_one_image_s_rows_swallow_no_others():
    images()
    def row(n, note="ok"):
        return f"images/{n}.png,rust,4,6,20,16,{note}"
    rows = [*map(row, range(1, 10)), row(0, '"see below'), *map(row, range(10, 25)), row(0, 'about 2"'), *map(row, range(25, N))]
    write("boxes.csv", "\n".join(["image,class,xmin,ymin,xmax,ymax,note", *rows]) + "\n")
    said = read(refusal="quot")
    assert said is None or without_regions(said) == 0


def test_an_ambiguous_coco_record_leaves_out_no_other_image():
    names = [f"case{n}/scan.png" for n in range(N // 2)] + [f"case{n}/{n}.png" for n in range(N // 2, N)]
    def records(names):
        return json.dumps(dict(
            images=[dict(id=n, file_name=name, width=SIDE, height=SIDE) for n, name in enumerate(names)], categories=[dict(id=1, name="rust")],
            annotations=[dict(id=n, image_id=n, category_id=1, bbox=COCO_BOX) for n in range(len(names))]))
    for name, image in zip(names, IMAGES, strict=True):
        write("images/" + name, image)
    write("coco.json", records(names))
    read("--paths", "**", "--skip-checks", "unit_names")
    config = pathlib.Path("run.yaml")
    config.write_text(config.read_text().replace("# unusable: leave_out", "unusable: leave_out"))
    before = lines()
    assert len(before) == N
    write("images/late/scan.png", IMAGES[0].T.copy())
    write("coco.json", records([*names, "scan.png"]))
    after = lines()
    assert after is None or before <= after
