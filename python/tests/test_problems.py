"""What stops a fit before anything is spent, and the keyword that decides it."""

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

    def test_copies(self) -> None:
        images = IMAGES.copy()
        images[::3] = IMAGES[0]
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
