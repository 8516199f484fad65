"""Tables with several labels, in the shapes of published collections. All images are drawn."""

import pytest
from test_collections import dploda, init, listed, own_folders, path, picture, table  # noqa: F401

FINDING = ["1.0", "0.0", "-1.0", ""]


def labels(*flags: str | int) -> dict[str, tuple[str, dict[str, str]]]:
    code, said = init(40, *flags)
    assert not code, said
    return {f["file"]: (f["split"], f["labels"]) for f in listed()}


def test_chestxray14() -> None:
    cells = ["No Finding", "Mass", "Effusion|Mass", "Effusion", "Hernia|Effusion"]
    names = [f"{n // 2:08d}_{n % 2:03d}.png" for n in range(100)]
    for n, name in enumerate(names):
        picture(f"data/images_00{n // 50 + 1}/images/{name}")
    table("data/Data_Entry_2017.csv", "Image Index,Finding Labels,Follow-up #,Patient ID,Patient Age,Patient Gender,View Position,OriginalImage[Width,Height],OriginalImagePixelSpacing[x,y],",
          [f"{name},{cells[n % 5]},{n % 2},{n // 2},{n:03d}Y,{'FM'[n // 2 % 2]},{['AP', 'PA'][n % 2]},2500,2048,0.143,0.143," for n, name in enumerate(names)])
    path("data/train_val_list.txt").write_text("\n".join(names[:80]))
    path("data/test_list.txt").write_text("\n".join(names[80:]))
    got = labels("--label", "Finding Labels", "--label", "Patient Age", "--bins", "Patient Age=40,60", "--label", "Patient Gender", "--label", "View Position", "--unit-column", "Patient ID")
    assert len(got) == 100
    assert got[f"images_001/images/{names[40]}"] == ("train", {"Effusion": "0", "Hernia": "0", "Mass": "0", "Patient Age": "40-60", "Patient Gender": "F", "View Position": "AP"})
    assert got[f"images_002/images/{names[87]}"] == ("test", {"Effusion": "1", "Hernia": "0", "Mass": "1", "Patient Age": "60+", "Patient Gender": "M", "View Position": "PA"})
    file = path("data/Data_Entry_2017.csv")
    file.write_text(file.read_text().replace("No Finding", "Mass", 1))
    assert "has other labels" in dploda("inspect", "data", "--list", "run.yaml")[1]


@pytest.mark.parametrize("flags, want", [([], ["1", "0", None, None]), (["--empty", "no", "--uncertain", "Edema=yes"], ["1", "0", "1", "0"])])
def test_chexpert(flags: list[str], want: list[str | None]) -> None:
    for part, people in ("train", range(40)), ("valid", range(40, 48)):
        rows = []
        for p in people:
            for view in "view1_frontal", "view2_lateral":
                picture(f"data/{(name := f'{part}/patient{p:05d}/study1/{view}.jpg')}")
                rows.append(f"CheXpert-v1.0-small/{name},{['Female', 'Male'][p % 2] if p else 'Unknown'},{20 + p},{view[6:]},{['1.0', ''][p % 2]},{FINDING[p % 4]}")
        table(f"data/{part}.csv", "Path,Sex,Age,Frontal/Lateral,No Finding,Edema", rows)
    got = labels("--label", "Edema", "--label", "*", "--bins", "Age=40", "--unit-folder", 2, *flags)
    assert len(got) == 96
    assert [got[f"train/patient{p:05d}/study1/view1_frontal.jpg"][1].get("Edema") for p in range(4)] == want
    assert got["valid/patient00040/study1/view2_lateral.jpg"] == ("test", {"Edema": "1", "Sex": "Female", "Age": "40+", "Frontal/Lateral": "lateral", "No Finding": "1"})


def test_mimic() -> None:
    for n in range(144):
        picture(f"data/files/p1{n // 72}/p1{n // 72}000{n // 4:03d}/s50000{n // 2:03d}/{n:08x}.jpg")
    rows = [f"1{s // 36}000{s // 2:03d},50000{s:03d},{FINDING[s % 4]},{FINDING[s // 4 % 4]}" for s in range(72)]
    table("data/mimic-cxr-2.0.0-chexpert.csv", "subject_id,study_id,Edema,Pneumonia", rows[:64])
    table("data/later.csv", "subject_id,study_id,Edema,Pneumonia", rows[64:])
    got = labels("--label", "Edema", "--label", "Pneumonia", "--unit-column", "subject_id", "--test-table", "later.csv")
    assert len(got) == 144 and len({f["unit"] for f in listed()}) == 36
    assert got["files/p10/p10000000/s50000001/00000003.jpg"] == ("train", {"Edema": "0", "Pneumonia": "1"})
    assert got["files/p11/p11000035/s50000070/0000008c.jpg"] == ("test", {"Pneumonia": "0"})


@pytest.mark.parametrize("ending, header, sign", [("csv", "image_id,", ","), ("txt", "40\n", "  ")])
def test_celeba(ending: str, header: str, sign: str) -> None:
    for n in range(40):
        picture(f"data/img_align_celeba/{n:06d}.jpg")
    table(f"data/list_attr_celeba.{ending}", header + sign.join(["5_o_Clock_Shadow", "Male", "Young"]),
          [sign.join([f"{n:06d}.jpg", *(str((n >> i & 1) * 2 - 1) for i in range(3))]) for n in range(40)])
    table("data/list_bbox_celeba.csv", "image_id,x_1,y_1,width,height", [f"{n:06d}.jpg,1,2,3,4" for n in range(40)])
    assert labels("--label", "Male", "--label", "*")["img_align_celeba/000001.jpg"][1] == {"5_o_Clock_Shadow": "1", "Male": "-1", "Young": "-1"}


def test_a_table_with_patients_in_each_part() -> None:
    """Both parts number their files from 0, and the only label has gaps."""
    for part in "train", "test":
        for n in range(60):
            picture(f"data/{part}/{n}.png")
        table(f"data/{part}/labels.csv", "image,grade,patient", [f"{n}.png,{['low', 'high', ''][n % 3]},{part}-{n // 2}" for n in range(60)])
    got = labels("--label", "grade", "--unit-column", "patient")
    assert (got["train/2.png"], got["test/1.png"]) == (("train", {}), ("test", {"grade": "high"}))
    assert len({f["unit"] for f in listed()}) == 60
