"""Tests of several labels an image, as far as the config and the files that a run would read."""

from typing import Any

import dploda
import numpy as np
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
