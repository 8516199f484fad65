"""detector.py PAIRS DATA [--no-real] [--sheet FILE]: what synthetic boxes teach a detector that dploda does not know.

PAIRS, DATA/train and DATA/test each have images/ and boxes.csv, with the columns image, class, xmin, ymin, xmax and ymax in pixels.
An image without a row has no box. A pretrained MobileNetV3 with an anchor-free head is fine-tuned at 128 pixels, on up to 1,000
images. Needs torch, timm, pycocotools and pillow.

  ap        the mean over the classes of the AP at IoU 0.5 on real test images, from the synthetic pairs and from as many real ones
  by_class  each class's AP
"""

import argparse
import contextlib
import csv
import io
import json
import pathlib
from typing import Any, NamedTuple

import numpy as np
import timm
import torch
from PIL import Image, ImageDraw
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval
from torch import Tensor, nn
from torch.nn import functional as F
from torchvision import ops

SIDE, CELLS, WIDTH = 128, 16, 32
CENTRES = (torch.cartesian_prod(torch.arange(CELLS), torch.arange(CELLS)).flip(1) + 0.5) * SIDE / CELLS  # x and y of each cell
COLOURS = ["lime", "magenta", "yellow", "cyan", "orange", "red", "blue", "white"]


class Pairs(NamedTuple):
    images: Tensor  # from -1 to 1
    boxes: list[Tensor]  # of each image, [boxes, 4] in pixels of SIDE
    classes: list[Tensor]


def rows_of(folder: pathlib.Path) -> list[dict[str, str]]:
    with open(folder / "boxes.csv", encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def read(folder: pathlib.Path, names: list[str], most: int | None = None) -> Pairs:
    rows: dict[str, list[dict[str, str]]] = {}
    for row in rows_of(folder):
        rows.setdefault(pathlib.PurePath(row["image"]).stem, []).append(row)
    files = sorted(file for file in (folder / "images").rglob("*.*") if file.suffix.lower() in Image.registered_extensions())
    if lost := rows.keys() - {file.stem for file in files}:
        raise SystemExit(f"{folder}/boxes.csv names {min(lost)}, which images/ lacks")
    images, boxes, classes = [], [], []
    for i in np.random.default_rng(0).permutation(len(files))[:most]:
        image, own = Image.open(files[i]), [row for row in rows.get(files[i].stem, []) if row["class"] in names]
        images.append(image.convert("RGB").resize((SIDE, SIDE), Image.BICUBIC))
        corners = torch.tensor([[float(row[side]) for side in ("xmin", "ymin", "xmax", "ymax")] for row in own]).view(-1, 4)
        boxes.append(corners * SIDE / torch.tensor(image.size * 2))
        classes.append(torch.tensor([names.index(row["class"]) for row in own], dtype=torch.long))
    return Pairs(torch.tensor(np.stack(images)).permute(0, 3, 1, 2) / 127.5 - 1, boxes, classes)


class Detector(nn.Module):
    """Each cell scores the classes, and gives its distances to the sides of a box, as in FCOS."""

    def __init__(self, classes: int) -> None:
        super().__init__()
        self.encoder = timm.create_model("mobilenetv3_small_100.lamb_in1k", pretrained=True, features_only=True, out_indices=(2, 3, 4))
        self.sides = nn.ModuleList(nn.Sequential(nn.Conv2d(c, WIDTH, 1), nn.BatchNorm2d(WIDTH)) for c in self.encoder.feature_info.channels())
        self.mixes = nn.ModuleList(nn.Sequential(nn.Conv2d(WIDTH, WIDTH, 3, padding=1), nn.BatchNorm2d(WIDTH), nn.ReLU()) for _ in self.sides)
        self.head = nn.Conv2d(WIDTH, classes + 4, 3, padding=1)

    def forward(self, x: Tensor) -> tuple[Tensor, Tensor]:
        y = None
        for f, side, mix in reversed(list(zip(self.encoder((2.2 * x + 0.2).contiguous(memory_format=torch.channels_last)), self.sides, self.mixes))):
            y = mix(side(f) + (0 if y is None else F.interpolate(y, f.shape[2:], mode="bilinear")))
        out = self.head(y).flatten(2).transpose(1, 2)
        reach = 16 * out[..., -4:].clamp(max=3).exp()
        return out[..., :-4] - 3, torch.cat([CENTRES - reach[..., :2], CENTRES + reach[..., 2:]], -1)


def augmented(pairs: Pairs, batch: int) -> Pairs:
    """Mirrors, scales and shifts images with their boxes, and changes their brightness."""
    chosen = torch.randint(len(pairs.images), (batch,))
    zoom, shift = (0.1 * torch.randn(batch, 2)).exp(), 0.06 * torch.randn(batch, 2)
    zoom[:, 0] *= torch.randn(batch).sign()
    grid = F.affine_grid(torch.cat([zoom.diag_embed(), shift[..., None]], 2), [batch, 3, SIDE, SIDE], False)
    images = (F.grid_sample(pairs.images[chosen], grid, "bilinear", "border", False) + 1) * (0.15 * torch.randn(batch, 1, 1, 1)).exp() - 1
    boxes, classes = [], []
    for i, z, s in zip(chosen, zoom, shift):
        moved = (((2 * pairs.boxes[i].view(-1, 2, 2) / SIDE - 1 - s) / z + 1) * SIDE / 2).sort(1).values.clamp(0, SIDE)
        seen = (moved[:, 1] - moved[:, 0]).amin(1) > 0.5
        boxes.append(moved.flatten(1)[seen])
        classes.append(pairs.classes[i][seen])
    return Pairs(images, boxes, classes)


def loss(logits: Tensor, guessed: Tensor, truth: Pairs) -> Tensor:
    """A cell belongs to the box to whose centre it is nearest, by a Gaussian of the box's shape. That is also its score."""
    scores, weights, wanted = torch.zeros_like(logits), torch.zeros(logits.shape[:2]), guessed.detach().clone()
    for i, (boxes, classes) in enumerate(zip(truth.boxes, truth.classes)):
        if len(boxes):
            centre, size = (boxes[:, :2] + boxes[:, 2:]) / 2, (boxes[:, 2:] - boxes[:, :2]).clamp(min=SIDE / CELLS)
            distance = ((CENTRES[:, None] - centre) / (0.2 * size)).square().sum(2)
            near = (-(distance - distance.amin(0)) / 2).exp()
            score, owner = near.max(1)
            scores[i].scatter_(1, classes[owner, None], score[:, None])
            weights[i], wanted[i] = score / near.sum(0)[owner].sqrt(), boxes[owner]
    focal = F.binary_cross_entropy_with_logits(logits, scores, reduction="none") * (logits.sigmoid() - scores).square()
    overlap = ops.generalized_box_iou_loss(guessed, wanted)
    return 4 * focal.sum() / scores.sum().clamp(min=1) + 2 * (weights * overlap).sum() / weights.sum().clamp(min=1)


def train(pairs: Pairs, classes: int, steps: int = 420, batch: int = 12) -> Detector:
    torch.manual_seed(0)
    net = Detector(classes).to(memory_format=torch.channels_last)
    for early in net.encoder.conv_stem, net.encoder.bn1, net.encoder.blocks[:2]:  # their gradients would cost the most time
        early.requires_grad_(False)
    adam = torch.optim.Adam([{"params": part.parameters()} for part in net.children()], fused=True)
    rate = torch.optim.lr_scheduler.OneCycleLR(adam, [2e-3, 8e-3, 8e-3, 8e-3], total_steps=steps, pct_start=0.15)
    for _ in range(steps):
        some = augmented(pairs, batch)
        logits, boxes = net(some.images)
        adam.zero_grad()
        loss(logits, boxes, some).backward()
        adam.step()
        rate.step()
    return net.eval().requires_grad_(False)


def entry(image: int, box: Tensor, kind: Tensor) -> dict[str, Any]:
    left, top, right, bottom = box.tolist()
    return {"image_id": image, "category_id": int(kind), "bbox": [left, top, right - left, bottom - top], "area": (right - left) * (bottom - top), "iscrowd": 0}


def detect(net: Detector, images: Tensor) -> list[dict[str, Any]]:
    found = []
    for i, (logits, boxes) in enumerate(pair for some in images.split(32) for pair in zip(*net(some))):
        scores, at = logits.sigmoid().flatten().topk(200)
        boxes, kinds = boxes[at // logits.shape[1]].clamp(0, SIDE), at % logits.shape[1]
        found += [entry(i, boxes[j], kinds[j]) | {"score": float(scores[j])} for j in ops.batched_nms(boxes, scores, kinds, 0.4)[:100]]
    return found


def precision(found: list[dict[str, Any]], test: Pairs, names: list[str]) -> dict[str, Any]:
    real = [entry(i, box, kind) for i in range(len(test.images)) for box, kind in zip(test.boxes[i], test.classes[i])]
    with contextlib.redirect_stdout(io.StringIO()):
        truth = COCO()
        truth.dataset = {"info": {}, "images": [{"id": i} for i in range(len(test.images))], "categories": [{"id": k} for k in range(len(names))],
                         "annotations": [box | {"id": 1 + j} for j, box in enumerate(real)]}
        truth.createIndex()
        scorer = COCOeval(truth, truth.loadRes(found), "bbox")
        scorer.params.iouThrs, scorer.params.areaRng, scorer.params.maxDets = np.array([0.5]), scorer.params.areaRng[:1], [100]
        scorer.evaluate()
        scorer.accumulate()
    by_class = scorer.eval["precision"][0, :, :, 0, 0].mean(0)
    return {"ap": round(float(by_class.mean()), 3), "by_class": dict(zip(names, by_class.round(3).tolist()))}


def sheet(real: Pairs, drawn: Pairs) -> Image.Image:
    """Real pairs, above synthetic images without their boxes and with them."""
    picture = Image.new("RGB", (10 * SIDE, 3 * SIDE))
    for row, (pairs, outlined) in enumerate([(real, True), (drawn, False), (drawn, True)]):
        for i, pixels in enumerate(pairs.images[:10]):
            image = Image.fromarray(((pixels + 1) * 127.5).round().byte().permute(1, 2, 0).numpy())
            for box, kind in zip(pairs.boxes[i], pairs.classes[i]) if outlined else ():
                ImageDraw.Draw(image).rectangle(box.clamp(max=SIDE - 1).tolist(), outline=COLOURS[kind % len(COLOURS)])
            picture.paste(image, (i * SIDE, row * SIDE))
    return picture


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pairs", type=pathlib.Path)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--no-real", action="store_true", help="does not train on real pairs")
    parser.add_argument("--sheet", help="writes real above synthetic pairs")
    args = parser.parse_args()
    names = sorted({row["class"] for row in rows_of(args.data / "test")})
    drawn, test = read(args.pairs, names, 1000), read(args.data / "test", names)
    real = read(args.data / "train", names, len(drawn.images))
    if args.sheet:
        sheet(real, drawn).save(args.sheet)
    sets = {"synthetic": drawn} if args.no_real else {"synthetic": drawn, "real": real}
    print(json.dumps({"pairs": len(drawn.images)} | {name: precision(detect(train(pairs, len(names)), test.images), test, names) for name, pairs in sets.items()}))


if __name__ == "__main__":
    main()
