"""Tests of several labels an image, as far as the config and the files that a run would read."""

from typing import Any

import dploda
import numpy as np
from dploda.examples import Examples
from dploda.program import query
from test_synthesizer import IMAGES, PATIENTS, Case, needs

HOT = np.arange(120)[:, None] >> np.arange(3) & 1


class SeveralLabels(Case):
    def read(self, class_names: Any, images: Any, labels: Any, groups: Any = None, **options: Any) -> list[dict[str, str]]:
        s = dploda.Synthesizer("s", epsilon=8, nominal_size=100, class_names=class_names, state=self.work)
        with s._workspace.open():
            s._configure(s._stage(images, labels, groups, None, options), "plan")
            return [file["labels"] for file in query("inspect", "data", "--list", s._workspace.folder / "plan.yaml")["files"]]

    def test_multi_hot_with_an_unknown_cell(self) -> None:
        labels = HOT.astype("f4")
        labels[6, 0] = np.nan
        self.assertEqual(self.read(["a", "b", "c"], IMAGES, labels)[5:7], [{"a": "1", "b": "0", "c": "1"}, {"b": "1", "c": "1"}])

    def test_a_few_rows_do_not_make_labels_multi_hot(self) -> None:
        labels = np.eye(3)[np.arange(120) % 3]
        labels[0] = 1
        with self.assertRaisesRegex(ValueError, "nearly every image"):
            self.read(["a", "b", "c"], IMAGES, labels)

    def test_rows_as_tuples(self) -> None:
        self.assertEqual(self.read(None, IMAGES, [tuple(row) for row in HOT.tolist()])[5], {"label_0": "1", "label_1": "0", "label_2": "1"})

    def test_masks_and_boxes_are_no_labels(self) -> None:
        boxes = np.arange(120)[:, None] % 3 + [1, 2, 9, 9]
        for labels in IMAGES > 127, boxes, boxes[:, None].repeat(2, 1), [{"boxes": box} for box in boxes]:
            for names in None, ["a", "b"]:
                with self.assertRaisesRegex(ValueError, "none will come out"):
                    self.read(names, IMAGES, labels)

    def test_a_single_label_of_ages(self) -> None:
        ages = np.arange(120) // 2 + 20
        for names in None, ["young", "old"]:
            with self.assertRaisesRegex((ValueError, dploda.Error), "bins="):
                self.read(names, IMAGES, ages)
        self.assertEqual(self.read(None, IMAGES, ages, bins=[40])[39:41], [{"label": "<40"}, {"label": "40+"}])
        with self.assertRaisesRegex(TypeError, "empty= is for"):
            self.read(["a", "b"], IMAGES, ages % 2, empty="no")

    def test_a_run_of_an_earlier_release_keeps_its_table(self) -> None:
        tables = [Examples(IMAGES, [tuple(row) for row in HOT.tolist()], None, None, [], earlier).table for earlier in (True, False)]
        self.assertEqual([table and list(table.columns) for table in tables], [["label"], ["label_0", "label_1", "label_2"]])

    @needs("pandas")
    def test_vectors_in_a_frame(self) -> None:
        import pandas as pd

        frame = pd.DataFrame({"dx": ["ill", "well"] * 60, "seen": [None, *HOT[1:]]})
        self.assertEqual(self.read(None, IMAGES, frame)[:2], [{"dx": "ill"}, {"dx": "well", "seen_0": "1", "seen_1": "0", "seen_2": "0"}])

    @needs("pandas")
    def test_true_reasons_name_the_column_alone(self) -> None:
        import pandas as pd

        cases: list[Any] = [(["Smith", "Secret"], {}, "names of people"), ([-1, 30], {"bins": {"surname": [40]}}, "missing={'surname'"), ([[1.5, 2], [3, 4]], {}, "vectors of numbers")]
        for cells, options, reason in cases:
            with self.assertRaisesRegex(dploda.Error, f"'surname': .*{reason}") as refusal:
                self.read(None, IMAGES, pd.DataFrame({"dx": ["ill", "well"] * 60, "surname": cells * 60}), **options)
            self.assertNotIn("Secret", str(refusal.exception) + self.stderr.getvalue())

    @needs("pandas")
    def test_frame(self) -> None:
        import pandas as pd

        frame = pd.DataFrame({"dx": ["ill", "well"] * 60, "age": range(120), "sex": ["F", None, "M"] * 40, "seen": [[], ["x", "y"], ["x"]] * 40})
        want = [{"dx": "ill", "age": "<40", "sex": "F", "x": "0", "y": "0"}, {"dx": "well", "age": "<40", "x": "1", "y": "1"}]
        self.assertEqual(self.read(None, IMAGES, frame, PATIENTS, bins={"age": [40, 60]})[:2], want)
        self.assertEqual(self.read(["well", "ill"], frame.assign(image=list(IMAGES)), list(frame), bins={"age": [40]})[:2], want)
        with self.assertRaisesRegex(dploda.Error, "values=") as refusal:
            self.read(None, IMAGES, frame[["dx"]].assign(note=["secret"] + ["usual"] * 119))
        self.assertNotIn("secret", str(refusal.exception) + self.stderr.getvalue())
