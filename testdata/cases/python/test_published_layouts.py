"""What must come of the layouts of well-known collections, and of sets that only resemble them. All images are drawn."""

import json
import pathlib
import re

import numpy as np
import pydicom
import pytest
from PIL import Image
from test_collections import disc, dploda, init, listed, mask, own_folders, path, picture, prepare_short_run, previewed, read, scan, stack, table

__all__ = ["own_folders"]  # a fixture
CAPTURE = pydicom.uid.SecondaryCaptureImageStorage


def trained(size, *flags):
    return [f for f in read(None, size, *flags) if f["split"] == "train"]


def units(files):
    return len({f["unit"] for f in files})


def refusal(size, *flags):
    code, said = init(size, *flags)
    assert code, said
    return said


# The paths of an image and of its mask, and the flags that init needs.
LAYOUTS: dict[str, tuple[str, str, list]] = {
    "Kvasir-SEG": ("Kvasir-SEG/images/c{n}.jpg", "Kvasir-SEG/masks/c{n}.jpg", []),
    "Kvasir-SEG, all paths": ("images/c{n}.jpg", "masks/c{n}.jpg", ["--paths", "**"]),
    "nnU-Net": ("imagesTr/la_{n:03}_0000.png", "labelsTr/la_{n:03}.png", []),
    "nnU-Net, all paths": ("imagesTr/la_{n:03}_0000.png", "labelsTr/la_{n:03}.png", ["--paths", "**"]),
    "MVTec AD, one object": ("train/good/{n:03}.png", "ground_truth/crack/{n:03}_mask.png", []),
    "MVTec AD": ("{c}/test/crack/{n:03}.png", "{c}/ground_truth/crack/{n:03}_mask.png", ["--paths", "CLASS/**"]),
    "MVTec AD, by defect": ("test/{c}/{n:03}.png", "ground_truth/{c}/{n:03}_mask.png", ["--paths", "*/CLASS/*"]),
    "VisA": ("{c}/Data/Images/Anomaly/{n:03}.JPG", "{c}/Data/Masks/Anomaly/{n:03}.png", ["--paths", "CLASS/**"]),
    "BUSI": ("{c}/{c} ({n}).png", "{c}/{c} ({n})_mask.png", []),
    "ISIC": ("ISIC2018_Task1-2_Training_Input/ISIC_{n:07}.jpg", "ISIC2018_Task1_Training_GroundTruth/ISIC_{n:07}_segmentation.png", ["--paths", "**"]),
    "LGG": ("TCGA_CS_49{p}_1996/TCGA_CS_49{p}_1996_{n}.tif", "TCGA_CS_49{p}_1996/TCGA_CS_49{p}_1996_{n}_mask.tif", ["--paths", "*/*", "--unit-folder", 1]),
}


@pytest.mark.parametrize("name", LAYOUTS)
def test_masks_are_left_out(name):
    image, outline, flags = LAYOUTS[name]
    for n in range(48):
        picture("data/" + image.format(n=n, c="ab"[n % 2], p=n // 2))
        mask("data/" + outline.format(n=n, c="ab"[n % 2], p=n // 2))
    files = trained(40, *flags)
    assert len(files) == 48 and not [f for f in files if re.search("mask|label|segm", f["file"], re.I)]


@pytest.mark.parametrize("ending, colour", [("jpg", [255, 255, 255]), ("png", [1, 1, 1]), ("png", [128, 0, 0])])
def test_masks_of_any_name_are_refused(ending, colour):
    for n in range(30):
        picture(f"data/a/{n}.png")
        Image.fromarray((disc()[..., None] * colour).astype("u1")).save(path(f"data/b/x{n}.{ending}"))
    assert "masks seem" in refusal(60)


@pytest.mark.parametrize("form", [str, Image.open, lambda file: np.asarray(Image.open(file))])
def test_masks_in_a_list(form):
    for n in range(30):
        picture(f"data/{n}.png"), mask(f"data/x{n}.png")
    assert "masks" in previewed([form(file) for file in sorted(pathlib.Path("data").iterdir())], ["a", "b"] * 30)


@pytest.mark.parametrize("classes, draw, flags", [
    (["mask", "no_mask"], picture, []), (["masks", "hats"], picture, ["--paths", "CLASS/*"]), (["a", "b"], mask, []),
])
def test_sets_that_only_resemble_masks(classes, draw, flags):
    for n in range(60):
        draw(f"data/{classes[n % 2]}/{n // 2}.png")
    assert len(trained(60, *flags)) == 60


def test_secondary_captures_alone_are_images():
    for person in range(24):
        scan(f"{person}.dcm", person, 1, SOPClassUID=CAPTURE)
        scan(f"X{person}.dcm", person, 2, SOPClassUID=CAPTURE, SeriesDescription="Dose Report")
    assert len(trained(24)) == 24


def test_a_run_skips_files_by_their_own_tags():
    """One patient's scouts outnumber all other files."""
    for person in range(24):
        stack(person)
    before = trained(24, "--slices", 3, "--unit-tag", "PatientID")
    for n in range(200):
        scan(f"X{n}", 99, n, Modality="MR", SeriesDescription="AAHead_Scout")
    assert listed() == before
    path("run.yaml").write_text(re.sub(r"  skip_dicom:.*\n(    - .*\n)*", "", path("run.yaml").read_text()))
    assert dploda("domain", "register", "data", "--epsilon", 8, "--delta", 1e-5, "--unit", "group")[0] == 0
    code, _, err = dploda("run", "run.yaml")
    assert code and "data.skip_dicom" in err and "Nothing was spent" in err, err


@pytest.mark.parametrize("uid, broken, flags", [
    ("", 24, ["--slices", 3]), ("1.2.4.{}.{}", 4, ["--slices", 3]), ("1.2.4.{}.{}", 24, ["--unit-tag", "SeriesInstanceUID"]), ("", 24, ["--unit-pattern", "IMUNIT"]),
])
def test_a_grouping_that_groups_nothing(uid, broken, flags):
    for person in range(24):
        stack(person, lambda z, p=person: {"SeriesInstanceUID": uid.format(p, z)} if p < broken else {})
    assert re.search(r"--skip-checks \S*grouping", refusal(60, *flags))


def test_an_empty_unit_cell_and_the_statement():
    for n in range(60):
        picture(f"data/{'ab'[n // 2 % 2]}/{n}.png")
    table("data/metadata.csv", "image,lesion_id", [f"{n}," + f"L{n // 2}" * (n < 40) for n in range(60)])
    flags = "--units", "metadata.csv", "--unit-column", "lesion_id"
    assert "--unit-fallback" in refusal(60, *flags)
    prepare_short_run(*flags, "--unit-fallback", "image", "--name", "lesions", "--crop-margins", "top=25")
    assert units(listed()) == 40
    assert dploda("domain", "register", "lesions", "--epsilon", 8, "--delta", 1e-5, "--unit", "group")[0] == dploda("run", "run.yaml")[0] == 0
    for name in "PRIVACY.md", "privacy.json", "report.html", "README.md":
        assert re.search("lesion_id.*single image", path(f"run/run/share/{name}").read_text()), name
    assert json.loads(path("run/run/share/privacy.json").read_text())["settings_declared_public"]["resize"] == [24, 32]
    assert dploda("sample", "--run", "run/run", "--n", 4, "--format", "parquet", "--out", "more")[0] == 0
    code, out, err = dploda("nearest", "run.yaml", "--samples", "more")
    assert code == 0 and "of 4 synthetic" in out, err


def test_chexpert_by_study_and_by_patient():
    names = [(f"train/patient{p:05}/study{2 * p + s}/view{v}.jpg", p) for p in range(24) for s in (1, 2) for v in ("1_frontal", "2_lateral")]
    for name, _ in names:
        picture(f"data/{name}")
    table("data/train.csv", "Path,Sex,Edema", [f"CheXpert-v1.0-small/{name},Male,{p % 2}.0" for name, p in names])
    for level in 0, 1, 2:
        code, said = init(48, "--label", "Edema", "--unit-folder", level, "--force")
        assert (code == 0) == (level > 0) and ("--unit-folder 2" in said) == (level < 2) and "unit-pattern" not in said, said


def test_rows_of_folders_as_a_spreadsheet_saves_them():
    """The zeros are gone, and series and slices are numbered like patients."""
    for n in range(96):
        picture(f"data/train/{n // 4:05}/{n % 2}/{n % 4}.png")
    table("data/labels.csv", "patient,label", [f"{p},{'ab'[p % 2]}" for p in range(24)])
    files = trained(24, "--unit-column", "patient")
    assert len(files) == 96 and units(files) == 24 and all(f["class"] == "ab"[int(f["file"].split("/")[1]) % 2] for f in files)
    picture("data/test/00003/0/0.png")
    assert "matches both" in refusal(24, "--unit-column", "patient", "--force")
