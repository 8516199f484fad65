"""Reading a samples.npz that has several labels."""

import importlib.util
import tempfile
import unittest
from pathlib import Path

import numpy as np

import dploda


class TestSeveralLabels(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        np.savez(Path(folder.name, "samples.npz"), arr_0=np.zeros((2, 4, 4, 1), np.uint8), arr_1=[0, 0], class_names=["all"],
                 metadata=[["None", "1"], ["01", "0"]], metadata_columns=["grade", "Mass"], metadata_types=["string", "int64"],
                 attributes=[[0, 1], [1, 0]], attribute_names=["grade", "Mass"])
        self.share = dploda.Share(Path(folder.name))

    @unittest.skipUnless(importlib.util.find_spec("pandas"), "pandas is not installed")
    def test_labels_keep_their_text(self) -> None:
        self.assertEqual(self.share.samples().table().to_dict("list"), {"grade": ["None", "01"], "Mass": [1, 0]})

    @unittest.skipUnless(importlib.util.find_spec("torch"), "torch is not installed")
    def test_a_dataset_has_attributes_and_no_class(self) -> None:
        self.assertEqual(self.share.dataset("attributes")[0][1].tolist(), [0, 1])
        with self.assertRaisesRegex(ValueError, "no class"):
            self.share.dataset()
