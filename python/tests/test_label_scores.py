import unittest

from dploda import DiceScore, LabelScore, Score
from dploda.display import report_rows


class TestLabelScores(unittest.TestCase):
    def test_labels_without_a_class_have_rows_and_no_accuracy(self) -> None:
        labels = [{"name": "Mass", "verdict": "not carried", "auc": {"value": 0.51, "error": 0.02}}]
        report = {"name": "chest", "epsilon_spent": None, "labels": labels}
        self.assertEqual(Score.from_report(report), Score(None, labels={"Mass": LabelScore("not carried", 0.51, 0.02)}))
        self.assertEqual(list(report_rows(report).items())[2:], [("label Mass", "not carried; AUC 0.51 ± 0.02")])

    def test_labels_that_were_not_measured_are_no_score(self) -> None:
        self.assertIsNone(Score.from_report({"labels": [{"name": "Mass", "verdict": "not measured"}]}))

    def test_masks_without_a_class_have_a_dice_and_no_accuracy(self) -> None:
        part = {"verdict": "too few held-out units to tell", "dice": {"value": 0.6, "error": 0.1}, "kinds": [{"name": "cyst"}]}
        report = {"name": "kidney", "epsilon_spent": None, "segmentation": part}
        self.assertEqual(Score.from_report(report), Score(None, segmentation=DiceScore("too few held-out units to tell", 0.6, 0.1, None, {"cyst": None})))
        self.assertEqual(list(report_rows(report).items())[2:], [("Dice on real images", "0.60 ± 0.10: too few held-out units to tell")])
