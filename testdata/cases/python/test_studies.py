"""Studies as hospitals store them, from init to a recipient's table. All images are drawn, and the encoder has random weights."""

import csv
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys

import nibabel
import numpy as np
import openpyxl
import pydicom
import pytest
import tifffile
from PIL import Image

RANDOM = np.random.default_rng(0)
SIDE, DEPTH = 16, 6
EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "examples"


@pytest.fixture(autouse=True)
def own_folders(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("w")
    for variable in "XDG_STATE_HOME", "XDG_CACHE_HOME", "HF_HOME", "HF_HUB_CACHE":
        monkeypatch.setenv(variable, str(folder / variable.lower()))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("DPLODA_PAGE", "off")
    monkeypatch.chdir(folder)


@pytest.fixture(scope="module")
def encoder(tmp_path_factory):
    transformers = pytest.importorskip("transformers")
    folder = tmp_path_factory.mktemp("encoder")
    transformers.set_seed(0)
    tiny = transformers.Dinov2Config(hidden_size=32, num_hidden_layers=2, num_attention_heads=2, image_size=42, patch_size=14, initializer_range=0.1)
    transformers.Dinov2Model(tiny).save_pretrained(folder)
    return folder


def attempt(*words):
    return subprocess.run([os.environ["DPLODA_BINARY"], *map(str, words)], capture_output=True, text=True, stdin=subprocess.DEVNULL)


def dploda(*words):
    done = attempt(*words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def refusal(*words):
    done = attempt(*words)
    assert done.returncode and "panic" not in done.stderr, done.stdout + done.stderr
    return done.stderr


def path(name):
    pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
    return pathlib.Path(name)


def write_table(name, rows):
    with path(name).open("w", newline="") as table:
        csv.writer(table).writerows(rows)


def run(data, units, *flags):
    """ε is large, so that few units teach the classifier."""
    dploda("init", data, "--name", "studies", "--nominal-size", units, "--epsilon", 200, *flags)
    dploda("domain", "register", "studies", "--epsilon", 200, "--delta", "1e-5", "--unit", "group")
    dploda("run", "run.yaml", "--out", "run")


def answers(images, encoder):
    """The rows of the recipient's table, by their first cell."""
    header, *rows = csv.reader(io.StringIO(dploda("classify", images, "--run", "run/share", "--encoder", encoder)))
    assert len({row[0] for row in rows}) == len(rows)
    return {row[0]: dict(zip(header, row, strict=True)) for row in rows}


def volume(ill):
    """Values from 0 to 1 by slice, row and column. An ill one is brighter in its upper half."""
    voxels = RANDOM.uniform(0.2, 0.5, (DEPTH, SIDE, SIDE))
    voxels[:, :SIDE // 2] += 0.4 * ill
    return voxels


def nifti(name, voxels, kind="i2"):
    nibabel.save(nibabel.Nifti1Image(np.asarray(voxels).T.astype(kind), np.diag([1, 1, 3, 1.0])), path(name))


def series(folder, slices, description, orientation, **tags):
    uid = pydicom.uid.generate_uid()
    for z, pixels in enumerate(slices):
        d = pydicom.Dataset()
        d.SOPClassUID, d.Modality, d.SeriesInstanceUID, d.SeriesDescription = pydicom.uid.CTImageStorage, "CT", uid, description
        d.ImageOrientationPatient, d.ImagePositionPatient, d.RescaleIntercept, d.RescaleSlope = orientation, [0, z, z], -1024, 1
        d.update(tags)
        d.set_pixel_data((864 + 400 * pixels).astype("u2"), "MONOCHROME2", 16)
        d.save_as(path(f"{folder}/IM{z}"), enforce_file_format=True)


def pacs(root, patients):
    """Every fifth patient has two studies. Returns the finding of each accession number."""
    book, findings = openpyxl.Workbook(), {}
    book.active.append(["MRN", "Accession", "Finding", "Age"])
    for p in patients:
        for s in range(1 + (p % 5 == 0)):
            ill, accession = (p + s) % 2, f"A{1000 + 2 * p + s}"
            findings[accession] = ["normal", "bleed"][ill]
            book.active.append([7000 + p, accession, findings[accession], 30 + 40 * ill + p % 9])
            tags = {"PatientID": f"{7000 + p:07}", "AccessionNumber": accession, "StudyInstanceUID": pydicom.uid.generate_uid()}
            voxels, folder, axial = volume(ill), f"{root}/DICOM/PA{p}/ST{s}", [1, 0, 0, 0, 1, 0]
            series(f"{folder}/SE0", voxels[:1] / 2, "Topogram", axial, **tags)
            series(f"{folder}/SE1", voxels[:3], "Head soft", axial, **tags)
            series(f"{folder}/SE2", volume(1 - ill)[:2], "Head bone", axial, **tags)
            series(f"{folder}/SE3", volume(1 - ill)[:2], "Head MPR", [1, 0, 0, 0, 0, -1], **tags)
    book.save(f"{root}/findings.xlsx")
    return findings


def test_a_pacs_export_gives_one_row_a_study(encoder):
    pacs("owner", range(40))
    findings = pacs("recipient", range(100, 106))
    asked = refusal("init", "owner", "--nominal-size", 40, "--method", "direct", "--encoder", encoder)
    assert all(kind in asked for kind in ("CT axial Head soft", "CT axial Head bone", "CT coronal Head MPR", "--series")), asked
    run("owner", 40, "--method", "direct", "--encoder", encoder, "--series", "*soft", "--unit-column", "MRN", "--window=-160..240")
    assert {study: row["Finding"] for study, row in answers("recipient", encoder).items()} == findings


def test_a_direct_run_takes_several_labels_and_bins(encoder):
    rows = [["file", "finding", "age"]]
    for i in range(120):
        nifti(f"owner/{i}.nii.gz", 255 * volume(i % 2), "u1")
        rows.append([f"{i}.nii.gz", ["normal", "bleed"][i % 2], str(30 + 40 * (i % 2) + i % 9)])
    write_table("owner/labels.csv", rows)
    nifti("recipient/ill.nii.gz", 255 * volume(1), "u1")
    run("owner", 120, "--method", "direct", "--encoder", encoder, "--label", "finding", "--label", "age", "--bins", "age=50")
    row = answers("recipient", encoder)["ill.nii.gz"]
    assert row["finding"] == "bleed" and "50" in row["age"] and not row["age"].startswith("<"), row
    exact = json.loads(dploda("accuracy", "run.yaml", "--run", "run", "--json"))
    assert {curve["label"] for curve in exact["curves"]["rows"]} == {"finding", "age"}
    assert sum(c["images"] for c in exact["classes"]) <= 120, "it counts slices, and not volumes"


def test_binned_numbers_alone_on_public_volumes(encoder):
    rows = [["file", "age"]]
    for i in range(80):
        name = f"{'test' if i >= 60 else 'train'}/{i}.nii.gz"
        nifti(f"data/{name}", 255 * volume(i % 2), "u1")
        rows.append([name, str(30 + 40 * (i % 2) + i % 9)])
    write_table("data/labels.csv", rows)
    dploda("init", "data", "--public", "--epsilon", 200, "--method", "direct", "--encoder", encoder, "--label", "age", "--bins", "age=50,75")
    dploda("run", "run.yaml", "--out", "run")
    curves = json.loads(pathlib.Path("run/share/report.json").read_text())["curves"]["rows"]
    assert curves[0]["with"] == 10 and curves[0]["auc"]["value"] > 0.9, curves


def test_an_array_of_volumes(encoder):
    labels = np.arange(40) % 2
    np.savez("owner.npz", images=np.stack([1000 * volume(ill) for ill in labels]).astype("i2"), labels=labels)
    np.save("recipient.npy", np.stack([1000 * volume(ill) for ill in (1, 0, 1)]).astype("i2"))
    assert "--slices" in refusal("init", "owner.npz", "--nominal-size", 40)
    run("owner.npz", 40, "--method", "direct", "--encoder", encoder, "--window", "0..1000")
    assert [row["class"] for row in answers("recipient.npy", encoder).values()] == ["1", "0", "1"]


def brains(form):
    """Cases with three sequences and a mask, whose lesion lies in one slice."""
    rows = [["case", "grade"]]
    for i in range(24):
        sequences = [scale * volume(ill) for scale, ill in ((100, 0), (1000, 1), (4000, 0))]
        mask = np.zeros((DEPTH, SIDE, SIDE))
        mask[i % DEPTH, 4:10, 4:10] = 1
        rows.append([f"BRATS_{i:03}", ["low", "high"][i % 2]])
        nifti(f"data/BRATS_{i:03}/BRATS_{i:03}_seg.nii.gz" if form == "brats" else f"data/labelsTr/BRATS_{i:03}.nii.gz", mask, "u1")
        if form == "4d":
            nifti(f"data/imagesTr/BRATS_{i:03}.nii.gz", sequences)
        for k, name in enumerate(["flair", "t1", "t2"]):
            if form == "brats":
                nifti(f"data/BRATS_{i:03}/BRATS_{i:03}_{name}.nii.gz", sequences[k])
            elif form == "nnunet":
                nifti(f"data/imagesTr/BRATS_{i:03}_{k:04}.nii.gz", sequences[k])
    write_table("data/grades.csv", rows)


@pytest.mark.parametrize(("form", "names"), [("brats", "flair,t1,t2"), ("nnunet", "0000,0001,0002"), ("4d", "0,1,2")])
def test_sequences_are_channels_and_masks_choose_slices(form, names):
    brains(form)
    flags = "--label", "grade", "--slices", 1, "--encoder", "none", "--size", SIDE
    unasked = attempt("init", "data", "--nominal-size", 24, "--out", "unasked.yaml", *flags)
    assert "--sequences" in unasked.stdout + unasked.stderr
    dploda("init", "data", "--nominal-size", 24, "--sequences", names, *flags)
    config = pathlib.Path("run.yaml").read_text()
    assert "by: masks" in config and "channels: rgb" in config, config
    files = json.loads(dploda("inspect", "data", "--list", "--json", "run.yaml"))["files"]
    assert len(files) == 24 and {file["class"] for file in files} == {"low", "high"}


def test_sequences_come_out_as_separate_images(monkeypatch):
    for key, value in {"SAMPLE_IMAGES": 4, "SAMPLE_STEPS": 2, "FINETUNE_STEPS": 2}.items():
        monkeypatch.setenv(f"DPLODA_{key}", str(value))
    brains("brats")
    run("data", 24, "--label", "grade", "--slices", 1, "--encoder", "none", "--size", SIDE, "--sequences", "t2,flair")
    dploda("sample", "--run", "run/share", "--out", "more", "--n", 4, "--format", "folder")
    for folder in pathlib.Path("run/share"), pathlib.Path("more"):
        dploda("ledger", "verify", folder)
        joined = list((folder / "images").glob("*/*.png"))
        assert len(joined) == 4
        for file in joined:
            for channel, name in enumerate(["t2", "flair"]):
                grey = Image.open(folder / "sequences" / name / file.relative_to(folder / "images"))
                assert grey.mode == "L" and np.array_equal(grey, np.asarray(Image.open(file))[..., channel])


def slides(folder, count):
    """Pyramids with glass on their right. Each patient has two. Returns the table's rows."""
    rows = []
    for i in range(count):
        pixels = np.array([225, 170, 200]) - RANDOM.random((128, 128, 1)) ** (6 - 5 * (i % 2)) * [130, 130, 70]
        pixels[:, 96:] = 242
        with tifffile.TiffWriter(path(f"{folder}/S{i:02}.tiff")) as file:
            for level in 1, 2:
                file.write(pixels[::level, ::level].astype("u1"), tile=(32, 32), photometric="rgb", subfiletype=int(level > 1), metadata=None)
        rows.append([f"S{i:02}", f"C{i // 2:02}", ["benign", "tumour"][i % 2]])
    return rows


def test_slides_are_refused_and_the_example_tiles_them(encoder):
    def tile(source, out):
        subprocess.run([sys.executable, EXAMPLES / "slides.py", source, out, "--size", "32", "--scanned-at", "1"], check=True)

    rows = slides("slides", 48)
    write_table("slides/slides.csv", [["slide_id", "case_id", "label"], *rows])
    said = refusal("init", "slides", "--nominal-size", 24, "--unit-column", "case_id")
    assert "whole slide" in said and "examples/slides.py" in said, said

    tile("slides", "tiles")
    assert len(list(pathlib.Path("tiles/S00").iterdir())) == 12  # of 16, since four show glass
    shutil.copy("slides/slides.csv", "tiles")
    run("tiles", 24, "--method", "direct", "--encoder", encoder, "--label", "label", "--unit-column", "case_id", "--answer-for", "folder")
    assert '"case_id"' in pathlib.Path("run/share/PRIVACY.md").read_text()

    theirs = slides("their-slides", 4)
    tile("their-slides", "their-tiles")
    assert {slide: row["label"] for slide, row in answers("their-tiles", encoder).items()} == {row[0]: row[2] for row in theirs}
