"""What must come of shares as pipelines, folders that grow, 16 bits, the checks before a charge, and a spreadsheet's tables. All images are drawn."""

import os
import pathlib
import re
import shlex
import subprocess

import numpy as np
import pytest
import yaml
from PIL import Image

N, SIDE = 140, 16
CLASSES = ["cyst", "tumour"]
RANDOM = np.random.default_rng(0)
OF_PEOPLE = r"people|person|several units|returning"
OF_COPIES = r"\bcop(y|ies)\b|augmented|converted"


@pytest.fixture(autouse=True)
def own_folders(tmp_path_factory, monkeypatch):
    """No path holds a test's name, which a message could be taken to say."""
    folder = tmp_path_factory.mktemp("w")
    for variable in list(os.environ):
        if re.search("^DPLODA_(?!BINARY)", variable):
            monkeypatch.delenv(variable)
    for variable in "XDG_CACHE_HOME", "HF_HOME":
        monkeypatch.setenv(variable, str(folder / variable.lower()))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("DPLODA_PAGE", "off")
    monkeypatch.setenv("DPLODA_OWNER_NOTES", "stderr")
    monkeypatch.chdir(folder)


class Command:
    """dploda in a project's folder, with that project's own state folder."""

    def __init__(self, *words, project="."):
        variables = os.environ | {"XDG_STATE_HOME": os.path.abspath(f"{project}/state")}
        done = subprocess.run([os.environ["DPLODA_BINARY"], *map(str, words)], cwd=project, env=variables, timeout=300,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
        self.works, self.said = done.returncode == 0, done.stdout.replace(os.getcwd(), "")
        self.error = "".join(re.findall(r"(?ms)^dploda: .*", self.said))
        assert not re.search("panic|unknown (flag|command)", self.said), self.said

    def says(self, pattern):
        return re.search(pattern, self.said, re.I)

    def refuses(self, pattern):
        return not self.works and re.search(pattern, self.error, re.I)


def must(*words, **where):
    command = Command(*words, **where)
    assert command.works, command.said
    return command


def place(name):
    path = pathlib.Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    return path


def draw(name, n=0, side=SIDE):
    """Images with an even number are dark, and the others light."""
    Image.fromarray(RANDOM.normal(60 + 120 * (n % 2), 10, (side, side)).astype("u1")).save(place(name))


def folder(name=lambda n: f"{CLASSES[n % 2]}/{n:04}.png", numbers=range(N), project=".", **options):
    for n in numbers:
        draw(f"{project}/data/{name(n)}", n, **options)


def scan(name, values, photometric="MONOCHROME2", bits=16, **tags):
    pydicom = pytest.importorskip("pydicom")
    file = pydicom.Dataset()
    file.SOPClassUID, file.Modality = pydicom.uid.CTImageStorage, "CT"
    file.StudyInstanceUID, file.SeriesInstanceUID = pydicom.uid.generate_uid(), pydicom.uid.generate_uid()
    file.set_pixel_data(values, photometric, bits)
    file.update(tags)
    file.save_as(place(name), enforce_file_format=True)


def scans(mean, spread, numbers=range(N), kind="i2", patient=lambda n: f"X{n}", **tags):
    for n in numbers:
        values = RANDOM.normal(mean + spread * (n % 2), spread, (SIDE, SIDE)).astype(kind)
        scan(f"data/{CLASSES[n % 2]}/{n}.dcm", values, PatientID=patient(n), **tags)


def init(*flags, name="first", size=N, project="."):
    return Command("init", "data", "--name", "clinic", "--nominal-size", size, "--encoder", "none", "--out", f"{name}.yaml", "--force", *flags, project=project)


def config(name="first", project="."):
    return yaml.safe_load(pathlib.Path(project, f"{name}.yaml").read_text(encoding="utf-8"))


def run(name, project="."):
    """Runs a config with few steps and images, and without a classifier."""
    short = config(name, project) | dict(finetune=dict(steps=1, batch=4), sample=dict(images=2, steps=1), evaluate=dict(classifiers=[]))
    if "guide" in short:
        short["guide"] = dict(steps=8)
    pathlib.Path(project, f"{name}.yaml").write_text(yaml.safe_dump(short), encoding="utf-8")
    return Command("run", f"{name}.yaml", "--out", name, project=project)


def first_run(*flags, unit="image", size=N, project="."):
    written = init(*flags, size=size, project=project)
    assert written.works, written.said
    must("domain", "register", "clinic", "--epsilon", 8, "--delta", 1e-5, "--unit", unit, project=project)
    done = run("first", project)
    assert done.works, done.said


def listed(name="first"):
    """What a run would read: a line for each file."""
    return [line for line in must("inspect", "data", "--list", f"{name}.yaml").said.splitlines() if re.search(r"\.(png|jpe?g|dcm)\b", line)]


def advised_pattern(refusal):
    flags = re.search(r"--unit-pattern ('[^']*'|\S+?),?\s", refusal.error)
    return flags and shlex.split(flags[1])[0]


def units_by_advice(size):
    """Follows the pattern that init advises. None if it advises a table, or then says that strangers are joined."""
    refusal = init(size=size)
    assert refusal.refuses(f"{OF_PEOPLE}|{OF_COPIES}"), refusal.said
    if not (pattern := advised_pattern(refusal)):
        assert refusal.refuses("--units"), refusal.said
        return None
    followed = init("--unit-pattern", pattern, size=size)
    if followed.says("strangers|anew"):
        return None
    assert followed.works, f"{pattern} was advised, and then: {followed.error}"
    return int(re.findall(r"are of (\d+) units", must("run", "first.yaml", "--dry-run").said)[0])


def no_second_budget(cause):
    """What the folder has gained is not offered as a new cohort, unless init names the doubt."""
    written = init(name="second")
    assert written.says(cause) or written.works and "@" not in config("second")["privacy"]["domain"], written.said


def deep_samples(*flags):
    first_run(*flags)
    return must("sample", "--run", "first", "--n", 2, "--format", "png16,dicom", "--out", "out")


def first_file(kind):
    return sorted(pathlib.Path("out", kind, CLASSES[0]).iterdir())[0]


def dicom_values():
    pydicom = pytest.importorskip("pydicom")
    file = pydicom.dcmread(first_file("dicom"))
    return pydicom.pixels.apply_modality_lut(file.pixel_array, file)


def png_values(kind):
    return np.array(Image.open(first_file(kind)))


def share(project, *flags, name=lambda n: f"{CLASSES[n % 2]}/{n:04}.png"):
    folder(name, project=project)
    first_run(*flags, project=project)
    return f"{project}/first/share"


def load(path):
    pipe = pytest.importorskip("diffusers").DiffusionPipeline.from_pretrained(path, trust_remote_code=True)
    pipe.set_progress_bar_config(disable=True)
    return pipe


def images(pipe, label=0):
    generator = pytest.importorskip("torch").Generator().manual_seed(0)
    return pipe(batch_size=2, class_labels=label, generator=generator, output_type="np").images


def assert_alike(got, want, levels=1):
    assert got.shape == want.shape
    difference = 255 * float(np.abs(got - want).mean())
    assert difference < levels, f"the images differ by {difference:.0f} of 255 levels"


LODA = "--method", "loda", "--skip-checks", "noise"


def test_control():
    """CT gives its own values back, its share is a pipeline, and new patients get a cohort."""
    scans(-20, 30)
    deep_samples("--window", "-160..240")
    assert abs(dicom_values().mean() + 20) < 25
    pipe = load("first/share")
    assert_alike(images(pipe), images(pipe))
    scans(-20, 30, range(N, 2 * N))
    assert init("--window", "-160..240", name="second").works
    assert config("second")["privacy"]["domain"] == "clinic@2"
    assert len(listed("second")) == N


# Shares as pipelines


def test_a_pipeline_draws_the_same_after_another_was_loaded():
    default, plain = share("a"), share("b", *LODA)
    pipe = load(default)
    before = images(pipe)
    load(plain)
    assert_alike(images(pipe), before)


def test_a_pipeline_keeps_its_files_in_another_project_with_the_same_layout(monkeypatch):
    share("a"), share("b", name=lambda n: f"{CLASSES[1 - n % 2]}/{n:04}.png")
    monkeypatch.chdir("a")
    pipe = load("first/share")
    before = images(pipe)
    monkeypatch.chdir("../b")
    assert_alike(images(pipe), before)


def test_a_label_from_a_numpy_array():
    pipe = load(share("a"))
    assert_alike(images(pipe, np.arange(2)[1]), images(pipe, 1))


def test_a_pipeline_under_autocast():
    torch = pytest.importorskip("torch")
    pipe = load(share("a"))
    with torch.autocast("cpu", dtype=torch.bfloat16):
        got = images(pipe)
    assert_alike(got, images(pipe), levels=25)


# Folders that grow


def test_augmented_copies_of_charged_images_get_no_second_budget():
    """In a folder without a run, the same files are refused."""
    folder()
    first_run()
    for file in list(pathlib.Path("data").glob("*/*.png")):
        Image.open(file).rotate(10, Image.Resampling.BILINEAR).save(file.with_stem(f"{file.stem}_rot10"))
    no_second_budget(OF_COPIES)


def test_patients_who_return_in_the_table_get_no_second_budget():
    """Each delivery has one image a patient, so no unit was declared. In a folder without a run, this table is refused."""
    def deliver(count):
        rows = [f"images/{n}.png,{CLASSES[n % 2]},P{n if n < N else n - N // 2}" for n in range(count)]
        folder(lambda n: f"images/{n}.png", range(count - N, count))
        place("data/labels.csv").write_text("\n".join(["file,label,patient_id", *rows, ""]))
    deliver(N)
    first_run()
    deliver(2 * N)
    no_second_budget(OF_PEOPLE)


def test_a_new_cohort_can_be_joined_with_the_first():
    """Otherwise its budget is spent before sample refuses the two sizes."""
    folder(side=24)
    first_run("--size", SIDE)
    folder(numbers=range(N, 2 * N), side=24)
    second = init(name="second")
    assert second.says(r"\b16x16|--size") or second.works and config("second")["image"] == config()["image"], second.said


def test_cohorts_with_other_windows_are_not_mixed_without_a_word():
    scans(-20, 30)
    first_run("--window", "-1000..400")
    scans(-20, 30, range(N, 2 * N))
    second = init(name="second")
    if second.says(r"-1000\.\.400") or config("second")["data"]["transform"]["window"] == "-1000..400":
        return
    assert run("second").works
    both = Command("sample", "--run", "first", "--run", "second", "--n", 8, "--out", "both")
    assert both.says("window"), both.said


def test_images_whose_class_is_corrected_after_init_are_not_lost():
    folder()
    first_run()
    folder(numbers=range(N, 2 * N + 20))
    assert init(name="second").works
    for n in range(N, N + 12):
        os.rename(f"data/{CLASSES[n % 2]}/{n:04}.png", f"data/{CLASSES[1 - n % 2]}/{n:04}.png")
    second = run("second")
    assert second.says(r"out of date|moved|missing|no longer|not there|are gone") or len(listed("second")) == N + 20, second.said


def test_new_patients_who_lack_one_of_the_earlier_classes():
    """The refusal advises --class. The earlier patients' images must be allowed to stay."""
    folder(lambda n: f"{[*CLASSES, 'abscess'][n % 3]}/{n:04}.png", range(210))
    first_run(size=210)
    folder(numbers=range(1000, 1000 + N))
    second = init(name="second")
    if not second.works:
        second = init("--class", CLASSES[0], "--class", CLASSES[1], name="second")
    assert second.works, second.error
    assert config("second")["privacy"]["domain"] == "clinic@2"


# 16 bits and DICOM


def test_original_values_of_monochrome1():
    scans(800, 100, kind="u2", photometric="MONOCHROME1", bits=12, Modality="CR")
    sampled = deep_samples("--window", "0..4095")
    assert sampled.says("invert|MONOCHROME1") or abs(dicom_values().mean() - 800) < 300, sampled.said


def test_a_narrow_window_keeps_its_shades():
    """Uptake values from 0 to 5 have fractions."""
    scans(6000, 1500, kind="u2", RescaleSlope=0.0003, RescaleIntercept=0, Modality="PT")
    deep_samples("--window", "0..5")
    assert len(np.unique(dicom_values())) >= len(np.unique(png_values("images"))) / 2


def test_who_gets_the_folder_learns_the_offset_of_its_pngs():
    scans(-20, 30)
    deep_samples("--window", "-160..240")
    assert png_values("png16").min() > 32000
    texts = [file for file in pathlib.Path("out").rglob("*") if file.suffix in (".md", ".json", ".txt")]
    assert [file for file in texts if re.search(r"\b32,?768\b", file.read_text(encoding="utf-8"))]


# The checks and their advice


def test_one_patient_in_two_classes_is_noticed():
    folder(lambda n: f"{['before', 'after'][n % 2]}/patient{n // 2:03}.png")
    assert (written := init()).says(OF_PEOPLE), written.said


def test_the_advised_pattern_does_not_join_strangers_of_two_classes():
    """The numbers begin anew in each class, behind its name."""
    folder(lambda n: f"{CLASSES[n % 2]}/{CLASSES[n % 2]}_{n // 4 + 1:03}_{n // 2 % 2}.png", range(2 * N))
    assert units_by_advice(N) in (None, N)


def test_the_advised_pattern_fits_a_class_with_other_names():
    """As in the best-known collection of children's chest X-rays."""
    folder(lambda n: f"NORMAL/IM-{n // 4:04}-0001.jpeg" if n % 4 == 1 else f"PNEUMONIA/person{n // 4}_bacteria_{n}.jpeg", range(2 * N))
    assert units_by_advice(N) in (None, N)


def test_years_in_names_are_no_people():
    """As in Pascal VOC."""
    folder(lambda n: f"{CLASSES[n % 2]}/{2007 + n // 28}_{n:06}.jpg")
    assert (written := init()).works, written.error


def test_a_class_called_black_rot_holds_no_rotated_copies():
    folder(lambda n: "{0}/{0}_{1}.jpg".format(["healthy", "black_rot"][n % 2], n // 2))
    assert (written := init()).works, written.error


# Tables from a spreadsheet


def test_patients_in_a_code_page_are_not_passed_over():
    """In UTF-8 this table stops init."""
    folder()
    rows = [f"{n:04}.png;P{n // 4 * 2 + n % 2};{'hémorragie' if n == 3 else ''}" for n in range(N)]
    place("data/patients.csv").write_bytes("\r\n".join(["file;patient_id;note", *rows, ""]).encode("cp1252"))
    assert (written := init()).says(f"UTF-8|{OF_PEOPLE}"), written.said


def test_tab_delimited_text_in_a_code_page_is_told_its_encoding():
    folder(lambda n: f"images/{n}.png")
    rows = [f"{n}.png\t{['bénin', 'malin'][n % 2]}" for n in range(N)]
    place("data/labels.txt").write_bytes("\r\n".join(["image\tlabel", *rows, ""]).encode("cp1252"))
    assert (written := init()).refuses("UTF-8"), written.said
