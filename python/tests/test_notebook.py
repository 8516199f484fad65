"""Runs the example notebook in a Jupyter kernel."""

import os
import re
from pathlib import Path
from unittest import mock

from test_synthesizer import Case, needs

NOTEBOOK = Path(__file__).resolve().parents[2] / "examples/quickstart.ipynb"


class Notebook(Case):
    @needs("nbclient", "ipykernel", "sklearn")
    def test_quickstart(self) -> None:
        import nbclient
        import nbformat

        notebook = nbformat.read(NOTEBOOK, as_version=4)
        for cell in notebook.cells:  # one cohort of each digit is enough here
            cell.source = re.sub(r'("images": |sample\()1000', r"\g<1>160", cell.source)
        with mock.patch.dict(os.environ, XDG_STATE_HOME=str(self.work / "state")):
            nbclient.execute(notebook, cwd=str(self.work), timeout=600)
        shown = str([cell.get("outputs") for cell in notebook.cells])
        for text in "real images of each class", "samples of each class", "% to ", "100%", "runs=1":
            self.assertIn(text, shown)
        # Guessing gives 10 %, and a working run more than 80 %.
        self.assertGreater(int(re.findall(r"(\d+)% of real digits", shown)[0]), 40)
