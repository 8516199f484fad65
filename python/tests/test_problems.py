"""What stops a fit before anything is spent, and the keyword that decides it."""

from unittest import mock

import dploda
from test_synthesizer import IMAGES, LABELS, PATIENTS, Case, needs


class TestProblems(Case):
    def refused(self, synth: dploda.Synthesizer, *args: object, **options: str) -> dploda.Error:
        with self.assertRaises(dploda.Error) as caught:
            synth.fit(*args, **options)
        self.assertNotIn("secret", str(caught.exception))
        self.assertFalse((self.work / "state" / "ledger").exists())
        return caught.exception

    @needs("pandas")
    def test_a_column_of_patients(self) -> None:
        import pandas as pd
        table = pd.DataFrame({"image": list(IMAGES), "label": LABELS, "patient_id": PATIENTS})
        error = self.refused(self.synthesizer(), table, "label")
        self.assertEqual(error.checks, ("people",))
        self.assertRegex(str(error), '(?s)groups=.*skip_checks="people"')
        self.assertIn("fit will stop", str(self.synthesizer().preview(table, "label").warnings))
        overruled = self.synthesizer(data__skip_checks=["people"]).preview(table, "label")
        self.assertNotIn("unless this is mended", str(overruled.warnings))

    def test_a_person_is_asked_who_is_protected(self) -> None:
        def begin(answers: object, *args: object) -> str | None:
            """Returns data.protects of the config that fit would run."""
            synth = self.synthesizer()
            with (mock.patch("dploda.people.can_ask", return_value=True), mock.patch("builtins.input", side_effect=answers),
                  mock.patch.object(synth, "_register", side_effect=InterruptedError), self.assertRaises(InterruptedError)):
                synth.fit(IMAGES, LABELS, *args)
            return synth._workspace.stored_config()["data"].get("protects")

        self.assertEqual(begin(["", "N"]), "person")
        self.assertIsNone(begin(NotImplementedError))
        self.assertIsNone(begin(AssertionError, PATIENTS))
        with self.assertRaisesRegex(dploda.Error, "groups=patients"):
            begin(["y"])

    def test_a_message_without_a_kind_is_not_quoted(self) -> None:
        for name in "train-images-idx3-ubyte", "train.bin":
            (self.work / "secret").mkdir(exist_ok=True)
            (self.work / "secret" / name).touch()
        self.assertIn("several kinds", self.refused(self.synthesizer(), self.work / "secret").details)

    def test_a_wrong_option_is_quoted(self) -> None:
        self.assertIn("grey or rgb", str(self.refused(self.synthesizer(), IMAGES, LABELS, channels="blue")))

    @needs("pandas")
    def test_a_column_that_the_caller_has_not_named_stays_private(self) -> None:
        import pandas as pd
        files = self.files()
        pd.DataFrame({"image": files, "secret": [[1.5, 2], [3, 4]] * 60}).to_csv(self.work / "files" / "labels.csv", index=False)
        self.assertIn("vectors of numbers", str(self.refused(self.synthesizer(class_names=None), self.work / "files", table="labels.csv", label="*")))

    def test_copies(self) -> None:
        images = IMAGES.copy()
        images[3::6] = IMAGES[::6]
        self.assertIn("copies count once", str(self.synthesizer().preview(images, LABELS).warnings))
        images[1::6] = IMAGES[::6]  # under another label
        error = self.refused(self.synthesizer(), images, LABELS)
        self.assertEqual(error.checks, ("copies",))
        self.assertRegex(str(error), '(?s)groups=.*skip_checks="copies"')
        self.assertIn("unless this is mended", str(self.synthesizer().preview(images, LABELS).warnings))
        overruled = self.synthesizer(data__skip_checks=["copies"]).preview(images, LABELS, skip_checks="noise")
        self.assertNotIn("unless this is mended", str(overruled.warnings))

    def test_noise_is_refused_before_the_domain_has_a_budget(self) -> None:
        error = self.refused(self.synthesizer(data__skip_checks=None), IMAGES, LABELS)
        self.assertEqual(error.checks, ("noise",))
        self.assertIn("epsilon=", str(error))
