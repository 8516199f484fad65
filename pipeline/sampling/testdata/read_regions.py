"""read_regions.py [FOLDER PARQUET]...: holds each format of masks and boxes, as its own library reads it, against samples.npz."""

import csv
import sys
from pathlib import Path
from typing import Any

import datasets
import numpy as np
import torch
import yaml
from pycocotools import mask as rle
from pycocotools.coco import COCO
from scipy import ndimage

# MONAI 1.6 imports all its networks, and one has this decorator, which PyTorch has dropped.
vars(torch.jit).setdefault("interface", lambda cls: cls)
from monai.transforms import LoadImage  # noqa: E402


def check(folder: Path, packed: Path) -> None:
    arrays = dict(np.load(folder / "samples.npz"))
    n, height, width, _ = arrays["arr_0"].shape
    kinds, masks = arrays["kind_names"].tolist(), arrays.get("masks")
    assert 0 < len(set(arrays["box_images"])) < n < 2 * len(arrays["boxes"]), "some images must have no region, and others several"
    assert (masks is None) == (folder / "boxes.csv").exists() != (folder / "masks").exists()
    coco, tables = COCO(folder / "coco.json"), [datasets.load_dataset(str(path), split="train") for path in (folder, packed)]
    assert [coco.cats[1 + k]["name"] for k in range(len(kinds))] == kinds == list(yaml.safe_load((folder / "data.yaml").read_bytes())["names"].values())
    for table in tables:
        assert len(table) == n and table.features["objects"]["category"].feature.names == kinds
    listed: list[list[Any]] = []
    for i, rows in enumerate(zip(*tables, strict=True)):
        name, objects, own = coco.imgs[i]["file_name"], coco.imgToAnns[i], arrays["box_images"] == i
        corners, categories = arrays["boxes"][own], arrays["box_kinds"][own].tolist()
        boxes = np.hstack([corners[:, :2], corners[:, 2:] - corners[:, :2]])
        listed += [[name, kinds[k], *map(str, box)] for k, box in zip(categories, corners, strict=True)]
        assert [(o["category_id"] - 1, o["bbox"]) for o in objects] == list(zip(categories, boxes.tolist(), strict=True))
        for row in rows:
            assert (np.array(row.pop("image")) == arrays["arr_0"][i, ..., 0]).all()
            assert row["objects"] == {"bbox": boxes.tolist(), "category": categories}
            assert masks is None or (np.array(row.pop("mask")) == masks[i]).all()
        assert rows[0] == rows[1], rows
        lines = [line.split() for line in (folder / "labels" / name).with_suffix(".txt").read_text().splitlines()]
        assert [int(line[0]) for line in lines] == categories
        shapes = [np.array(line[1:], float).reshape(-1, 2) * [width, height] for line in lines]
        if masks is None:
            assert np.allclose(np.reshape([[centre - size / 2, size] for centre, size in shapes], (-1, 4)), boxes, atol=1e-4)
            continue
        assert (np.asarray(LoadImage(image_only=True)(str(folder / "masks" / name))).T == masks[i]).all()
        assert (sum(o["category_id"] * coco.annToMask(o) for o in objects) == masks[i]).all()
        for o, polygon in zip(objects, shapes, strict=True):
            assert rle.area(coco.annToRLE(o)) == o["area"] and rle.toBbox(coco.annToRLE(o)).tolist() == o["bbox"]
            filled = rle.decode(rle.frPyObjects([polygon.round(3).ravel().tolist()], height, width))[..., 0]
            assert (filled == ndimage.binary_fill_holes(coco.annToMask(o))).all()
    if masks is None:
        with open(folder / "boxes.csv", encoding="utf-8", newline="") as file:
            assert list(csv.reader(file))[1:] == listed


for pair in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
    check(*map(Path, pair))
