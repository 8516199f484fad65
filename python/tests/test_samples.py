"""Reading a samples.npz that has several labels."""

from pathlib import Path

import numpy as np
import pytest

import dploda


def test_several_labels_keep_their_text(tmp_path: Path) -> None:
    np.savez(tmp_path / "samples.npz", arr_0=np.zeros((2, 4, 4, 1), np.uint8), arr_1=[0, 0], class_names=["all"],
             metadata=[["None", "1"], ["01", "0"]], metadata_columns=["grade", "Mass"], metadata_types=["string", "int64"],
             attributes=[[0, 1], [1, 0]], attribute_names=["grade", "Mass"])
    share = dploda.Share(tmp_path)
    assert share.samples().table().to_dict("list") == {"grade": ["None", "01"], "Mass": [1, 0]}
    assert share.dataset("attributes")[0][1].tolist() == [0, 1]
    with pytest.raises(ValueError, match="no class"):
        share.dataset()
