"""Labels in several tables, in several rows and beside shards, and flags that have no effect. All images are drawn."""

import json
import pathlib
import tarfile

import numpy as np
import pandas
import pytest
from test_labels import IMAGES, NAMES, N, dploda, init, items, own_folders, read, rows, table, workbook  # noqa: F401


def files() -> list[dict]:
    code, out, err = dploda("inspect", "data", "--list", "--json", "run.yaml")
    assert code == 0, err
    return list(json.loads(out)["files"])


def listed(*flags: str | int) -> dict[str, dict]:
    code, said = init(*flags)
    assert code == 0 and "cannot be used" not in said, said
    return {f["file"]: f for f in files()}


def move(names: list[str]) -> None:
    for old, new in zip(NAMES, names, strict=True):
        pathlib.Path("data", new).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path("data", old).rename(f"data/{new}")


@pytest.mark.parametrize("order", [1, -1])
def test_mimic_in_four_tables(order: int) -> None:
    every = pandas.DataFrame({"dicom_id": [f"d{n:07x}" for n in range(N)], "subject_id": 10000000 + np.arange(N) // 4, "study_id": 50000000 + np.arange(N) // 2})
    move(names := [f"files/p10/p{r.subject_id}/s{r.study_id}/{r.dicom_id}.png" for r in every.itertuples()])
    every[::2].drop(columns="dicom_id").assign(Edema=[1.0, 0.0, -1.0, None] * 15)[1:].to_csv("data/chexpert.csv.gz", index=False)
    every.assign(ViewPosition=["AP", "PA"] * 60).to_csv("data/metadata.csv.gz", index=False)
    every.assign(split=["train"] * 104 + ["validate"] * 8 + ["test"] * 8)[::-1].to_csv("data/split.csv.gz", index=False)
    every[::4][["subject_id"]].assign(gender=["F", "M"] * 15).to_csv("data/patients.csv", index=False)
    tables = [f"--table={name}" for name in ("chexpert.csv.gz", "patients.csv", "metadata.csv.gz", "split.csv.gz")[::order]]
    got = listed(*tables, "--label", "ViewPosition", "--label", "*", "--unit-column", "subject_id", "--nominal-size", 30)
    assert [got[names[n]]["labels"] for n in (0, 3, 8)] == [{"ViewPosition": "AP", "gender": "F"}, {"ViewPosition": "PA", "gender": "F", "Edema": "0"}, {"ViewPosition": "AP", "gender": "F", "Edema": "1"}]
    assert [got[name]["split"] for name in names] == ["train"] * 104 + ["test"] * 16
    assert len({f["unit"] for f in got.values()}) == 30
    every[::4][["subject_id"]].assign(gender=["M", "F"] * 15).to_csv("data/patients.csv", index=False)
    assert "has other labels" in dploda("inspect", "data", "--list", "run.yaml")[1]


def test_celeba_in_three_lists() -> None:
    move([f"img/{n:06d}.png" for n in range(N)])
    for name, head, cells in [("list_attr_celeba", f"{N}\nBald Male Young\n", lambda n: " ".join(str((n >> i & 1) * 2 - 1) for i in range(3))),
                              ("list_eval_partition", "", lambda n: max(n // 10 - 9, 0)), ("identity_CelebA", "", lambda n: n // 2)]:
        pathlib.Path(f"data/{name}.txt").write_text(head + "".join(f"{n:06d}.jpg {cells(n)}\n" for n in range(N)))
    got = listed("--table=list_attr_celeba.txt", "--table=list_eval_partition.txt", "--table=identity_CelebA.txt", "--unit-column", "identity_CelebA", "--nominal-size", 50)
    assert got["img/000005.png"]["labels"] == {"Bald": "1", "Male": "-1", "Young": "1"}
    assert sum(f["split"] == "test" for f in got.values()) == 20 and len({f["unit"] for f in got.values()}) == 60


def test_tables_that_name_the_images_differently() -> None:
    table(sex="FM")
    pandas.DataFrame({"file": range(N), "view": ["AP", "PA", "PA"] * 40})[::-1].to_excel("data/views.xlsx", index=False)
    assert read(None, "--table", "labels.csv", "--table", "views.xlsx")[3] == {"sex": "M", "view": "AP"}


def test_tables_of_the_same_columns_follow_each_other() -> None:
    rows(sex="FM")[:50].to_csv("data/a.csv", index=False)
    rows(sex="FM")[50:].to_csv("data/b.csv", index=False)
    assert [labels["sex"] for labels in read(None, "--table", "a.csv", "--table", "b.csv")] == ["F", "M"] * 60


def test_a_row_for_each_box() -> None:
    boxes = pandas.concat([rows(found=["rust", "pore"]), rows(found=["dent"])[::2]]).assign(x=range(180), y=1, width=2, height=3)
    boxes.to_csv("data/labels.csv", index=False)
    assert [items(labels) for labels in read(None)[:2]] == [{"rust", "dent"}, {"pore"}]
    boxes[["image", "found"]].to_csv("data/labels.csv", index=False)
    assert "--separator found" in init("--force", "--label", "found")[1]


def test_ids_without_their_zeros() -> None:
    move([f"images/{n:05d}.png" for n in range(N)])
    rows(sex="FM").assign(image=range(N))[::-1].reset_index(drop=True).to_csv("data/labels.csv")
    pandas.DataFrame({"image": range(N), "patient": np.arange(N) // 2}).to_csv("people.csv", index=False)
    got = listed("--units", "people.csv", "--nominal-size", 60)
    assert got["images/00007.png"]["labels"] == {"dx": "a", "sex": "M"} and got["images/00007.png"]["unit"] == "3"


def test_a_counter_names_no_images() -> None:
    move([f"images/{n:05d}.png" for n in range(N)])
    rows(sex="FM").assign(image=[f"other-{n}" for n in range(N)]).to_csv("data/labels.csv")
    assert "names no images" in init()[1]


def test_shards_with_a_table_beside_each() -> None:
    pathlib.Path("data").rename("loose")
    pathlib.Path("data").mkdir()
    for shard in range(2):
        with tarfile.open(f"data/{shard:05d}.tar", "w") as tar:
            for n in range(60):
                tar.add(f"loose/{NAMES[60 * shard + n]}", f"{n:04d}.png")
        pandas.DataFrame({"key": [f"{n:04d}" for n in range(60)], "site": "ab"[shard], "found": [["rust"], [], None] * 20}).to_parquet(f"data/{shard:05d}.parquet")
    got = listed()
    assert [got[f"00001/{n:04d}.png"]["labels"] for n in range(3)] == [{"site": "b", "rust": "1"}, {"site": "b", "rust": "0"}, {"site": "b"}]


def test_a_config_without_a_version_keeps_its_labels() -> None:
    def whole_years(sheet):
        for cell in sheet["B"]:
            cell.number_format = "0"

    workbook(whole_years, age=[17.6, 12.2], found=["mass", "Mass|Edema"])
    assert read(None, "--bins", "age=18", "--values", "found=Mass,Edema")[0] == {"age": "<18", "Mass": "1", "Edema": "0"}
    config = pathlib.Path("run.yaml")
    config.write_text(config.read_text().replace(", version: 2", ""))
    assert files()[0]["labels"] == {"dx": "a", "age": "18+", "Mass": "0", "Edema": "0"}


def test_a_column_can_be_skipped() -> None:
    table(surname=["Abel", "Bach"], sex="FM")
    assert init()[0] != 0
    assert read(None, "--skip-label", "sur*")[0] == {"sex": "F"}


@pytest.mark.parametrize("flags", ["--sheet=a", "--paths=*/*", "--slice-middle=50", "--empty=no", "--decimal=,", "--ignore=typo", "--archives=merge", "--test=typo", "--skip-label=typo",
                                   "--unit-folder=-1", "--resize=24x24", "--size=24", "--image=image --image=dx", "--public --score-on=test"])
def test_no_flag_is_ignored(flags: str) -> None:
    table(sex="FM")
    flag = flags.split()[-1].partition("=")[0]
    assert flag in init(*flags.split())[1].partition("wrote run.yaml")[0] + dploda("init", "data", "--nominal-size", N, "--size", 16, "--label", "*", "--force", *flags.split())[2]


@pytest.mark.parametrize("flag", ["--ignore=a", "--test=a", "--slices=3", "--skip-dicom=none"])
def test_arrays_take_no_flags_of_files(flag: str) -> None:
    np.savez("a.npz", images=IMAGES, labels=np.arange(N) % 2)
    code, _, said = dploda("init", "a.npz", "--nominal-size", N, flag)
    assert code != 0 and flag.partition("=")[0] in said


def test_a_single_label_of_numbers() -> None:
    table(years_old=range(20, 80), q7=range(20, 80))
    for column in "years_old", "q7":
        code, said = init("--label", column)
        assert code != 0 and f"--bins {column}" in said and "--label" not in said, said


def test_no_masks_will_come_out() -> None:
    table(sex="FM")
    pathlib.Path("data/masks").mkdir()
    for name in NAMES:
        pathlib.Path("data", name.replace("images", "masks")).write_bytes(pathlib.Path("data", name).read_bytes())
    for flags in [], ["--ignore", "masks"]:
        assert "will come without masks" in init("--force", *flags)[1]


@pytest.mark.parametrize("notes", [["coco.json"], [name.replace(".png", ".xml") for name in NAMES], [f"labels/{n}.txt" for n in range(N)]])
def test_no_boxes_will_come_out(notes: list[str]) -> None:
    for name in notes:
        pathlib.Path("data", name).parent.mkdir(exist_ok=True)
        pathlib.Path("data", name).write_text('{"annotations": []}')
    for flags in [], ["--paths", "**"]:
        code, out, err = dploda("init", "data", "--nominal-size", N, "--size", 16, "--force", *flags)
        assert "the synthetic images will come without" in out + err
    assert code == 0, err


def test_a_second_code_for_missing() -> None:
    table(age=[-1, 30, 70, 999])
    assert "-1,999" in init("--bins", "age=40", "--missing", "age=-1")[1].replace("\\", "")
    assert read(None, "--bins", "age=40", "--missing", "age=-1,NA")[3] == {"age": "40+"}


@pytest.mark.parametrize("endings", [["csv.bz2"], ["csv.zip"], ["csv.zip", "csv.gz", "csv"]])
def test_packed_tables(endings: list[str]) -> None:
    for ending in endings:
        rows(sex="FM").to_csv(f"data/labels.{ending}", index=False)
    assert read("")[:2] == [{"sex": "F"}, {"sex": "M"}]
