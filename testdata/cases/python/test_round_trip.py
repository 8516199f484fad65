"""Labels come out as they went in, in every format and through every reader. All images are drawn."""

import dataclasses

import numpy as np
import pandas
import pytest
from test_labels import IMAGES, dploda, frame, own_folders, short_run, synthesizer, table  # noqa: F401

import dploda as package

FORMATS = {"npz": "samples.npz", "folder": "images", "parquet": "samples.parquet", "rgb": "samples-rgb.npz", "dpimagebench": "gen.npz"}


@pytest.mark.parametrize("columns", [{}, {"dx": ["<5", "b"]}, {"stain": ["=1+1", "weak"]}, {"dx": ["a|b", "a", "b"], "sick": [True, False]}])
def test_every_reader_takes_every_format(columns: dict) -> None:
    table(**columns)
    short_run()
    found = []
    for out, file in FORMATS.items():
        assert dploda("sample", "--run", "run/run", "--n", 6, "--format", out, "--out", out)[0] == 0
        for words in ["inspect", out], ["inspect", f"{out}/{file}"], ["nearest", "run.yaml", "--samples", out, "--json"]:
            code, nearest, said = dploda(*words)
            assert code == 0, said
        found.append((nearest, dataclasses.asdict(package.Share(out).samples())))
        np.testing.assert_equal(found[-1], found[0], out)


def test_types_come_back() -> None:
    labels = frame(dx=[0.1, 0.7], sick=[True, False, False], dose=[0.1, 0.3, 2, 2, 0.1], found=[[], ["rust"], ["dent"], []]).astype({"dx": "float32", "dose": "float32"})
    synth = synthesizer().fit(IMAGES, labels, size=16)
    want = {"dx": 0.7, "sick": False, "dose": 0.1, "found": "[]"}
    drawn = synth.sample(2, where=want | {"dose": np.float32(0.1), "found": []})[1]
    assert dploda("sample", "--run", synth.share.folder, "--n", 2, "--format", "parquet,folder", "--out", "o", *(f"--where={k}={v}" for k, v in want.items()))[0] == 0
    for got in drawn, pandas.read_parquet("o/samples.parquet"), pandas.read_csv("o/images/metadata.csv"):
        assert repr(got[list(want)].to_dict("records")[0]) == repr(want)
