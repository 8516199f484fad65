"""Further ways in which tools write masks and boxes, of the kinds in test_annotations.py. All images are drawn."""

import io
import json
import pathlib
import shutil

import numpy as np
import pytest
from PIL import Image, ImageDraw
from ruamel.yaml import YAML
from test_annotations import (BOX, COCO_BOX, IMAGES, OTHER, SIDE, YOLO_BOX, N, coco, dploda, each, images, kinds, mask, outlined, own_folders, place,  # noqa: F401
                          previewed, read, table, volumes, with_palette, without_regions, write)

CORNERS = "image,xmin,ymin,xmax,ymax"
TURNED = (14, 4, 18, 28)  # a box of 24 x 4 pixels at the centre, rotated by 90 degrees


def stops(pattern, *flags):
    assert read(*flags, refusal=pattern) is None, "init went on"
    assert not pathlib.Path("run.yaml").exists()


def settings():
    return YAML().load(pathlib.Path("run.yaml"))["data"]["annotations"]


def edit_coco(change, name="annotations.json"):
    content = json.loads(place(name).read_text())
    change(content)
    write(name, json.dumps(content))


def voc(name="rust", box="<bndbox><xmin>5</xmin><ymin>7</ymin><xmax>20</xmax><ymax>16</ymax></bndbox>"):
    return f"<annotation><size><width>{SIDE}</width><height>{SIDE}</height></size><object><name>{name}</name>{box}</object></annotation>"


def png(picture):
    (picture if isinstance(picture, Image.Image) else Image.fromarray(picture)).save(file := io.BytesIO(), "PNG")
    return dict(bytes=file.getvalue(), path="")


# Each of these writes annotations that give every image BOX, and the flags that init needs.
READ = {
    "pose with visibility": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX} 0.2 0.25 2 0 0 0\n"), write("data.yaml", "kpt_shape: [2, 3]\nnames: [a]\n")),
    "pose without data.yaml": lambda: each("labels/{}.txt", f"0 {YOLO_BOX} 0.2 0.25 2 0.5 0.4 1\n") or ["--boxes"],
    "oriented YOLO": lambda: each("labels/{}.txt", "0 0.125 0.1875 0.625 0.1875 0.625 0.5 0.125 0.5\n"),
    "tracks": lambda: each("labels/{}.txt", f"0 {YOLO_BOX} 17\n"),
    "YOLO padded with zeros": lambda: each("labels/{}.txt", f"0 {YOLO_BOX}\n0 0 0 0 0\n"),
    "polygons in fractions": lambda: coco(dict(segmentation=[[v / SIDE for v in (4, 6, 20, 6, 20, 16, 4, 16)]])),
    "a list of points": lambda: coco(dict(bbox=[0, 0, 1, 1], segmentation=[[4, 6], [20, 6], [20, 16], [4, 16]])),
    "a polygon of zeros": lambda: coco(dict(segmentation=[[0] * 8])),
    "Detectron2": lambda: coco(dict(bbox=list(BOX), bbox_mode=0)),
    "ids as floats": lambda: coco(lambda n: dict(image_id=float(n), category_id=1.0)),
    "Infinity": lambda: coco(dict(area=float("-inf"), note='NaN "NaN"')),
    "UTF-16": lambda: coco({}, encoding="utf-16"),
    "an image entry for each object": lambda: coco({}) or edit_coco(lambda c: c["images"].extend(c["images"][:5])),
    "VOC in fractions": lambda: each("xml/{}.xml", voc(box="<bndbox><xmin>0.125</xmin><ymin>0.1875</ymin><xmax>0.625</xmax><ymax>0.5</ymax></bndbox>")),
    "the size of the box beside corners": lambda: table(CORNERS + ",width,height", lambda n: f"{n}.png,4,6,20,16,16,10"),
    "the image's size in other words": lambda: table("image,img_w,img_h,x,y,width,height", lambda n: f"{n}.png,32,32,4,6,16,10"),
    "a column that names its format": lambda: table("image,bbox_xyxy", lambda n: f'{n}.png,"[4, 6, 20, 16]"'),
    "angles of zero": lambda: table(CORNERS + ",angle", lambda n: f"{n}.png,4,6,20,16,0"),
    "pandas' index": lambda: table("," + CORNERS, lambda n: f"{N - 1 - n},{n}.png,4,6,20,16"),
    "a row's id before the name": lambda: table("id,name,xmin,ymin,xmax,ymax", lambda n: f"{N - 1 - n},{n}.png," + ("22,20,28,26" if n else "4,6,20,16")),
    "notes of several lines": lambda: table(CORNERS + ",note", lambda n: f'{n}.png,4,6,20,16,"large,\nand red"'),
    "Hugging Face's objects": lambda: write("metadata.jsonl", "".join(
        json.dumps(dict(file_name=f"images/{n}.png", objects=dict(bbox=[COCO_BOX], categories=[0]))) + "\n" for n in range(N))),
    "npy": lambda: [np.save(place(f"masks/{n}.npy"), mask(BOX).astype(bool)) for n in range(N)] and None,
    "npy in Fortran order": lambda: [np.save(place(f"images/{n}_mask.npy"), np.asfortranarray(mask(BOX))) for n in range(N)] and None,
    "a palette with a coloured background": lambda: each("masks/{}.png", lambda n: (p := with_palette(mask(BOX))).putpalette([68, 1, 84, 253, 231, 37]) or p),
    "a palette of black and white, by index": lambda: each("masks/{}.png", lambda n: (p := with_palette(mask(BOX))).putpalette([0] * 3 + [255] * 3) or p) or ["--kind", "a=1"],
    "a palette of black and white, by grey": lambda: each("masks/{}.png", lambda n: (p := with_palette(mask(BOX))).putpalette([0] * 3 + [255] * 3) or p) or ["--kind", "a=255"],
    "void": lambda: each("masks/{}.png", mask(BOX) + mask(OTHER, 255)),
    "JPEG": lambda: each("masks/{}.jpg", mask(BOX, 255)),
    "a dark JPEG, as advised": lambda: each("masks/{}.jpg", mask(BOX, 100)) or ["--kind", "a=100"],
}


@pytest.mark.parametrize("name", READ)
def test_is_read(name):
    images()
    flags = READ[name]()
    assert without_regions(read(*(flags if isinstance(flags, list) else []))) == 0 and outlined() == [BOX]


def scattered(n):
    """Corners in all parts of the image."""
    return n % 20, n * 7 % 20, n % 20 + 9, n * 7 % 20 + 9


RUNS = " ".join(f"{x * SIDE + 7} 10" for x in range(4, 20))

# Each of these writes annotations at which init stops, and names the cause.
STOPS = {
    "keypoints": lambda: each("labels/{}.txt", f"0 {YOLO_BOX} 0.2 0.25 2 0.5 0.4 1\n"),
    "rotation": lambda: each("labels/{}.txt", f"0 {YOLO_BOX} 37.5\n"),
    "may rotate": lambda: table(CORNERS + ",angle", lambda n: f"{n}.png,4,14,28,18,90"),
    "corners": lambda: coco(lambda n: dict(bbox=scattered(n))),
    "by their area": lambda: coco(dict(bbox=list(BOX), area=160)),
    "states the format": lambda: table("image,bbox,bbox_format", lambda n: f'{n}.png,"[4, 6, 20, 16]",xyxy'),
    r"quads\.csv": lambda: table("image,x1,y1,x2,y2,x3,y3,x4,y4", lambda n: f"{n}.png,4,6,20,7,20,16,4,16", "quads.csv"),
    r"boxes\.csv.*UTF-8": lambda: write("boxes.csv", (CORNERS + ",class\n" + "".join(f"{n}.png,4,6,20,16,риск\n" for n in range(N))).encode("cp1251")),
    r"data\.yaml.*\[\d": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n"), write("data.yaml", "nc: 1\nnames: [rust\n")),
    r"masks\.zip": lambda: write("masks.zip", b"PK"),
    "black regions on white": lambda: each("masks/{}.png", 255 - mask(BOX, 255)),
    "centres": lambda: table("image,x,y,w,h", lambda n: f"{n}.png," + YOLO_BOX.replace(" ", ",")),
    "top left quarter": lambda: table(CORNERS, lambda n: f"{n}.png," + ",".join(str(v / 2) for v in scattered(n))),
    "one or two pixels": lambda: coco(lambda n: dict(bbox=[*scattered(n)[:2], 0, 0])),
    "covers most images": lambda: coco(dict(bbox=[0, 0, SIDE, SIDE])),
    "shades": lambda: each("masks/{}.jpg", np.dstack([mask(BOX, 128), mask(OTHER, 128), mask(BOX, 0)])),
    "line 3.*column 7": lambda: write("a.json", '{"annotations": [],\n"images": [{"file_name": "0.png", "id": 0},\n{"id" 1}]}'),
    'entry 41 of "images"': lambda: coco({}) or edit_coco(lambda c: c["images"].append(dict(id=3, file_name="other.png"))),
    'entry 2 of "categories"': lambda: coco({}) or edit_coco(lambda c: c["categories"].append(dict(id=1, name="dent"))),
    'entry 41 of "annotations"': lambda: coco({}) or edit_coco(lambda c: c["annotations"].append([1, 2])),
    r"annotations\.json.*UTF-8": lambda: coco(dict(note="größer"), encoding="latin-1"),
    r"0\.xml.*UTF-8": lambda: each("xml/{}.xml", lambda n: voc(["риск", "скол"][n % 2]).encode("cp1251")),
    r"classes\.txt.*UTF-8": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n"), write("classes.txt", "риск\n".encode("cp1251"))),
    "different names": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n"), write("mine.yaml", "names: [rust]\n"), write("coco8.yaml", "names: [person]\n")),
    r"first\.json and second\.json": lambda: (coco({}, name="first.json"), coco(dict(bbox=[22, 20, 6, 6]), name="second.json")),
    r"more\.csv": lambda: (table(CORNERS, lambda n: f"{n}.png,4,6,20,16"), table("image,x,y,w,h", lambda n: f"{n}.png,22,20,6,6", "more.csv")),
    r"0_seg\.png": lambda: (each("images/{}_mask.png", mask(BOX)), each("images/{}_seg.png", mask(OTHER))),
    "labels_old": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n"), each("labels_old/{}.txt", "0 0.5 0.5 0.25 0.25\n")),
    "person_keypoints": lambda: coco({}, name="annotations/person_keypoints.json"),
    "one format": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n", range(30)), each("xml/{}.xml", voc(), range(30, N))),
    "no image takes 10": lambda: table(CORNERS, lambda n: f"{n if n < 30 else f'scan {n}'}.png,4,6,20,16"),
    r"labels/IMG_3\d\.txt": lambda: (each("labels/{}.txt", f"0 {YOLO_BOX}\n", range(30)), each("labels/IMG_{}.txt", f"0 {YOLO_BOX}\n", range(30, N))),
    "--unannotated": lambda: each("masks/{}.png", mask(BOX), range(0, N, 3)),
    "LabelMe": lambda: each("images/{}.json", json.dumps(dict(shapes=[dict(label="a", points=[[4, 6], [20, 16]], shape_type="rectangle")]))),
    "Label Studio": lambda: write("export.json", json.dumps([dict(annotations=[dict(result=[dict(value=dict(x=1, y=1, width=9, height=9, rectanglelabels=["a"]))])])])),
    r"annotations\.xml": lambda: write("annotations.xml", '<annotations><image name="0.png"><box label="a" xtl="4" ytl="6" xbr="20" ybr="16"/></image></annotations>'),
    r"via\.json": lambda: write("via.json", json.dumps({"0.png": dict(regions=[dict(shape_attributes=dict(name="rect", x=4, y=6, width=16, height=10))])})),
    r"labelTxt/0\.txt": lambda: each("labelTxt/{}.txt", "4 6 20 6 20 16 4 16 plane 0\n"),
    r"label_2/0\.txt": lambda: each("label_2/{}.txt", "Car 0.00 0 -1.58 4 6 20 16 1.65 1.67 3.64 -0.65 1.71 46.70 -1.59\n"),
    r"masks/0\.mat": lambda: each("masks/{}.mat", b"MATLAB 5.0"),
    "rle_mask": lambda: table("id,rle_mask", lambda n: f"{n},{RUNS}"),
    "few images decide whether the regions are boxes": lambda: coco(lambda n: dict(segmentation=[[4, 6, 20, 6, 20, 16]] if n % 2 else [])),
    "few images decide whether the value 255": lambda: each("masks/{}.png", lambda n: mask(BOX, 255) + mask(OTHER, int(n == 0))),
    "serve few units": lambda: (table(CORNERS, lambda n: f"{n}.png,4,6,20,16", numbers=range(1, N)), table(CORNERS, lambda n: f"{n}.png,4,6,20,16", "smith.csv", [0])),
    "rare or long": lambda: each("labels/{}.txt", f"0 {YOLO_BOX}\n", [0]),
}


@pytest.mark.parametrize("cause", STOPS)
def test_stops(cause):
    images()
    STOPS[cause]()
    stops(cause)
    assert read("--annotations", "none", "--paths", "**", "--train", "images") and not kinds()


@pytest.mark.parametrize("files, flags", [
    (lambda: each("xml/{}.xml", voc(box="<robndbox><cx>16</cx><cy>16</cy><w>24</w><h>4</h><angle>1.570796</angle></robndbox>")), []),
    (lambda: each("xml/{}.xml", voc(box="<bndbox><xmin>5</xmin><ymin>15</ymin><xmax>28</xmax><ymax>18</ymax></bndbox>"
                                        "<attributes><attribute><name>rotation</name><value>90.0</value></attribute></attributes>")), []),
    (lambda: table(CORNERS + ",angle", lambda n: f"{n}.png,4,14,28,18,90"), ["--box-columns", "rotation=angle"]),
])
def test_rotated_boxes(files, flags):
    images()
    files()
    assert read(*flags) and outlined() == [TURNED]


def test_rotation_is_clockwise():
    """As in CVAT, whose y grows downward."""
    images()
    coco(dict(bbox=[6, 14, 20, 4], attributes=dict(rotation=45)))
    read("--boxes=false")
    line = Image.new("1", (SIDE, SIDE))
    ImageDraw.Draw(line).line([(9, 9), (22, 22)], fill=1, width=8)
    pixels = np.array(Image.open("run.private.png").convert("RGB"))
    y, x = np.argwhere((pixels == 224).all(2))[0] + 1
    marked = np.ptp(pixels[y:y + 2 * SIDE:2, x:x + 2 * SIDE:2], axis=2) > 0
    assert (marked & np.array(line)).sum() > 0.8 * marked.sum() > 0


def test_voc_that_declares_its_code_page():
    images()
    each("xml/{}.xml", lambda n: ('<?xml version="1.0" encoding="GB2312"?>' + voc(["裂纹", "划痕"][n % 2])).encode("gbk"))
    assert read() and sorted(kinds()) == ["划痕", "裂纹"]


def test_two_annotators_when_both_are_named():
    images()
    coco({}, name="first.json")
    coco(dict(bbox=[22, 20, 6, 6]), name="second.json")
    assert read("--annotations", "first.json", "--annotations", "second.json") and outlined() == [(4, 6, 28, 26)]


def test_a_table_for_each_category():
    images()
    table(CORNERS + ",class", lambda n: f"{n}.png,4,6,20,16,dent", "dents.csv")
    table(CORNERS + ",class", lambda n: f"{n}.png,22,20,28,26,rust", "rust.csv", range(20))
    assert read() and outlined() == [BOX, OTHER]


@pytest.mark.parametrize("packed", [False, True])
def test_coco_beside_class_folders(packed):
    for n in range(N):
        write(f"images/{'ab'[n % 2]}/{n}.png", IMAGES[n])
    coco({}, name="coco.json")
    edit_coco(lambda c: [entry.update(file_name=f"{'ab'[entry['id'] % 2]}/{entry['id']}.png") for entry in c["images"]], "coco.json")
    if packed:
        archive = shutil.make_archive("set", "zip", "data")
        shutil.rmtree("data")
        shutil.move(archive, place("set.zip"))
    assert "2 classes" in read() and outlined() == [BOX]


def test_yolo_in_class_folders():
    for n in range(N):
        write(f"images/{'ab'[n % 2]}/{n}.png", IMAGES[n])
        write(f"labels/{'ab'[n % 2]}/{n}.txt", f"0 {YOLO_BOX}\n")
    assert "2 classes" in read() and outlined() == [BOX]


def test_hugging_face_shards_with_masks():
    arrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    for name, part in ("train-00000-of-00002", IMAGES[:20]), ("train-00001-of-00002", IMAGES[20:]), ("test-00000-of-00001", 255 - IMAGES[:10]):
        parquet.write_table(arrow.table(dict(label=[png(mask(BOX))] * len(part), pixel_values=list(map(png, part)))), place(f"data/{name}.parquet"))
    said = read()
    assert "40 images" in said and "10 separate test images" in said and outlined() == [BOX]


def test_yolo_beside_its_images_in_a_tar_archive():
    """Elsewhere such files are WebDataset's labels."""
    images("images/a{}.png")
    each("images/a{}.txt", lambda n: f"{n % 2} {YOLO_BOX}\n")
    archive = shutil.make_archive("set", "tar", "data")
    shutil.rmtree("data")
    shutil.move(archive, place("set.tar"))
    assert without_regions(read()) == 0 and len(kinds()) == 2 and outlined() == [BOX]


def test_a_table_of_boxes_in_parquet():
    arrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    images()
    parquet.write_table(arrow.table(dict(image=[f"{n}.png" for n in range(N)], bbox=[COCO_BOX] * N)), place("boxes.parquet"))
    assert read() and outlined() == [BOX]


def test_masks_beside_arrays():
    np.savez(place("set.npz"), x_train=IMAGES, y_train=np.arange(N) % 2, masks_train=np.stack([mask(BOX)] * N).astype("i8"))
    assert read() and outlined() == [BOX]


def test_a_mask_volume_with_another_origin():
    shifted = np.eye(4)
    shifted[0, 3] = 8
    stops("origin", *volumes(np.dstack([mask(BOX)] * 3), shifted))


def test_one_image_s_many_boxes_decide_nothing():
    images()
    coco(dict(segmentation=[[4, 6, 20, 6, 20, 16]]))
    edit_coco(lambda c: c["annotations"].extend([dict(image_id=0, category_id=1, bbox=COCO_BOX)] * 300))
    assert read() and "boxes" not in settings()


def test_one_unit_s_many_images_decide_nothing():
    images()
    coco(lambda n: dict(segmentation=[] if n < 25 else [[4, 6, 20, 6, 20, 16]]))
    table("image,unit", lambda n: f"images/{n}.png,p{max(n, 24)}", "people.csv")
    assert read("--units", "people.csv", "--nominal-size", 16) and "boxes" not in settings()


def test_one_image_s_own_categories_remove_no_regions():
    for n in range(N):
        write(f"images/{'ab'[n % 2]}/{n}.png", IMAGES[n])
    each("labels/{}.txt", lambda n: "".join(f"{k} {YOLO_BOX}\n" for k in range(1 if n else 17)))
    stops("more than 16")


@pytest.mark.parametrize("row", ["0,0,0,0", "-1,-1,-1,-1", "0.0,0.0,0.0,0.0"])
def test_rows_that_stand_for_no_box(row):
    images()
    table("image,class,x,y,w,h", lambda n: f"{n}.png," + ("rust,4,6,16,10" if n % 2 else "none," + row))
    assert without_regions(read()) == N // 2 and kinds() == ["rust"]


def test_no_finding_is_no_category():
    """VinDr gives such images a box of one pixel."""
    images()
    table("image_id,class_name,x_min,y_min,x_max,y_max", lambda n: f"{n}," + ("No finding,0,0,1,1" if n % 4 else "Nodule,4,6,20,16"))
    assert read() and kinds() == ["Nodule"]


def test_the_index_of_pandas_in_the_first_of_two_tables():
    images()
    table(",subject,dx", lambda n: f"{n},p{N - 1 - n},{'xy'[(N - 1 - n) % 2]}", "findings.csv")
    table("image,subject", lambda n: f"{n}.png,p{n}", "scans.csv")
    read("--table", "findings.csv", "--table", "scans.csv", "--label", "dx")
    files = json.loads(dploda("inspect", "data", "--list", "--json", "run.yaml")[1])["files"]
    assert {f["file"]: f["class"] for f in files} == {f"images/{n}.png": "xy"[n % 2] for n in range(N)}


def test_uncertain_grades():
    images()
    table("image,view,grade", lambda n: f"{n}.png,{'AB'[n // 4 % 2]},{n % 4 - 1}", "labels.csv")
    stops("no effect", "--label", "view", "--label", "grade", "--uncertain", "view=unknown")
    read("--label", "view", "--label", "grade", "--uncertain", "grade=unknown")
    files = json.loads(dploda("inspect", "data", "--list", "--json", "run.yaml")[1])["files"]
    assert {f["labels"].get("grade") for f in files} == {None, "0", "1", "2"}


def test_a_broken_table_in_json_names_its_place():
    images()
    write("labels.json", "[\n" + ",\n".join(json.dumps(dict(image=f"{n}.png", label="ab"[n % 2])) for n in range(N)) + ",\n]")
    stops(f"line {N + 2}.*not valid JSON", "--table", "labels.json")


@pytest.mark.parametrize("regions", [
    dict(boxes=[[[*BOX, 1], [*OTHER, 2], [0, 0, 0, 0, -1]]] * N),
    dict(masks=[np.stack([1 - mask(BOX) - mask(OTHER), mask(BOX), mask(OTHER)])] * N),
    dict(masks=[np.stack([mask(BOX), mask(OTHER)])] * N),
])
def test_python_with_a_background_among_the_kinds(regions):
    names, boxes = previewed(None, kinds=["__background__", "rust", "dent"], **regions)
    assert names == ["rust", "dent"] and boxes == [BOX, OTHER]


def test_torchvision_boxes_of_another_size():
    tensors = pytest.importorskip("torchvision.tv_tensors")
    assert previewed(None, boxes=[tensors.BoundingBoxes([[12, 11, 16, 10]], format="CXCYWH", canvas_size=(SIDE, SIDE))] * N)[1] == [BOX]
    assert previewed("another size", boxes=[tensors.BoundingBoxes([[2, 3, 10, 8]], format="XYXY", canvas_size=(16, 16))] * N) is None
