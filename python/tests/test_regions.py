"""Tests of masks= and boxes=, against the real program."""

import csv
from pathlib import Path
from typing import Any

import dploda
import numpy as np
from dploda import staging
from dploda.examples import Examples
from dploda.regions import Regions
from test_synthesizer import IMAGES, LABELS, NAMES, PATIENTS, Case, needs

KINDS = ["tumour", 'cyst, "large"']
MASKS = np.zeros((120, 28, 28), np.int64)
MASKS[::2, 4:12, 6:20], MASKS[::3, 16:24, 2:10] = 1, 2
BOXES = [[[6, 4, 20, 12, 0]] * (i % 2 == 0) + [[2, 16, 10, 24, 1]] * (i % 3 == 0) for i in range(120)]


class Staging(Case):
    def stage(self, data: Any, **regions: Any) -> Path:
        (folder := self.work / str(len(list(self.work.iterdir())))).mkdir()
        staging.stage(Examples(data, None, None, None, [], regions=Regions(**regions)), folder, None)
        return folder

    @needs("PIL", "pandas")
    def test_every_form_of_masks_gives_the_same_values(self) -> None:
        import pandas
        from PIL import Image

        paths = [str(self.work / f"{i}.png") for i in range(6)]
        for path, mask in zip(paths, MASKS, strict=False):
            picture = Image.fromarray(mask.astype(np.uint8))
            picture.putpalette([0, 0, 0, 128, 0, 0, 0, 128, 0])
            picture.save(path)
        images, masks, frame = IMAGES[:6], MASKS[:6], pandas.DataFrame({"image": list(IMAGES[:6]), "gt": paths})
        forms: list[tuple[Any, Any]] = [
            (images, masks), (images, masks[:, None].astype("f4")), (images, masks[:, None] == np.array([1, 2])[:, None, None]), (images, paths),
            (frame, "gt"), (frame, frame["gt"][::-1].to_dict()), (list(zip(images, masks, strict=True)), 1),
        ]
        for data, given in forms:
            files = sorted((self.stage(data, masks=given, kinds=KINDS) / "masks").iterdir())
            np.testing.assert_array_equal([Image.open(file) for file in files], masks)

    def test_boxes_get_a_row_each(self) -> None:
        boxes: list[Any] = [np.array([[1, 2, 3, 4, 1], [5, 6, 7, 8, 0]]), [], (1.5, 2, 3, 4, "tumour")]
        with open(self.stage(IMAGES[:3], boxes=boxes, kinds=KINDS) / "boxes.csv", encoding="utf-8", newline="") as file:
            rows = [[Path(name).stem, *cells] for name, *cells in csv.reader(file)][1:]
        self.assertEqual(rows, [["00000000", KINDS[1], *"1234"], ["00000000", "tumour", *"5678"], ["00000001", *[""] * 5], ["00000002", "tumour", "1.5", *"234"]])


class Reading(Case):
    def preview(self, *args: Any, names: Any = None, **options: Any) -> dploda.Preview:
        return dploda.Synthesizer("s", epsilon=8, nominal_size=100, class_names=names, encoder="none", state=self.work).preview(IMAGES, *args, **options)

    def test_regions_go_with_classes_labels_and_groups(self) -> None:
        found = self.preview(LABELS, PATIENTS, names=NAMES, masks=MASKS, kinds={"lesion": [1, 2]})
        self.assertEqual((found.kinds, found.class_names, found.unit), (("lesion",), tuple(NAMES), "group"))
        found = self.preview(np.arange(120)[:, None] >> np.arange(2) & 1, boxes=BOXES, kinds=KINDS)
        self.assertEqual((found.kinds, found.class_names, len(found.attributes)), (tuple(KINDS), ("0", "1"), 1))
        self.assertNotIn("not used", " ".join(found.warnings))
        found = self.preview(None, PATIENTS, masks=MASKS > 0)
        self.assertEqual((found.kinds, found.class_names, found.unit), (("region",), (), "group"))

    def test_mistakes_get_a_remedy(self) -> None:
        mistakes: list[tuple[str, dict[str, Any]]] = [
            ("threshold", {"masks": MASKS / 4}), ("differ in length", {"masks": MASKS[1:]}), ("either", {"masks": MASKS, "boxes": BOXES}),
            ("nearest neighbour", {"masks": MASKS[:, 1:]}),
            ("convert dicts", {"boxes": [{"boxes": box} for box in BOXES]}), ("counted from 0", {"boxes": BOXES, "kinds": ["one"]}),
        ]
        for remedy, options in mistakes:
            with self.subTest(remedy), self.assertRaisesRegex((ValueError, TypeError, dploda.Error), remedy):
                self.preview(**options)
        self.assertIn("outside its image", " ".join(self.preview(boxes=[[[40, 40, 90, 90, 0]], *BOXES[1:]]).warnings))

    def test_a_missing_mask_spends_nothing(self) -> None:
        synth = dploda.Synthesizer("s", epsilon=8, nominal_size=100, class_names=None, encoder="none", state=self.work)
        with self.assertRaisesRegex(dploda.Error, 'unannotated="empty"'):
            synth.fit(IMAGES, masks=[None, *MASKS[1:]])
        self.assertEqual(synth.budget().fraction_left, 1)


class Pairs(Case):
    @needs("PIL", "pyarrow")
    def test_masks_in_and_out(self) -> None:
        synth = dploda.Synthesizer("pairs", epsilon=20, nominal_size=100, class_names=None, encoder="none", state=self.work / "state", base="builtin:demo",
                                   score=None, sample__images=16, guide__steps=5, finetune__steps=2, evaluate={"classifiers": []})
        synth.fit(IMAGES, masks=MASKS, kinds=KINDS, skip_checks="noise")
        self.assertEqual(synth.share.statement()["settings_declared_public"]["region_kinds"], KINDS)
        images, masks = synth.sample(16, where={"tumour": True})
        self.assertTrue(masks.shape == images.shape[:3] and (masks == 1).any((1, 2)).all())
        own = synth.share.samples()
        assert own.masks is not None and own.boxes is not None
        self.assertEqual((own.kinds, len(own.boxes)), (KINDS, 16))
        for mask, boxes in zip(own.masks, own.boxes, strict=True):
            self.assertEqual(set(boxes[:, 4] + 1), set(mask.ravel()) - {0})
            self.assertTrue(all((mask[top:bottom, left:right] == 1 + kind).any() for left, top, right, bottom, kind in boxes))
        np.testing.assert_array_equal(synth.share.dataset("masks")[3][1], own.masks[3])
        np.testing.assert_array_equal(synth.share.dataset("boxes")[3][1]["labels"], own.boxes[3][:, 4] + 1)
        for form in "folder", "parquet":
            dploda.command("sample", "--own", "--run", synth.share.folder, "--format", form, "--out", self.work / form)
            again = dploda.Share(self.work / form).samples()
            np.testing.assert_array_equal(again.images, own.images)
            np.testing.assert_array_equal(again.masks, own.masks)
