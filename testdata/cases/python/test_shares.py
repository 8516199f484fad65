"""A share is what its run wrote, and stays so on its way to a recipient. All weights are random, and all images are drawn."""

import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import urllib.parse
import zipfile
from collections.abc import Iterator

import numpy as np
import pytest
import test_recipients as common
from PIL import Image
from test_recipients import SHORT, Command, must, own_folders, pictures, received, share, write_images  # noqa: F401

import dploda

GIT = ["git", "-c", "user.name=A", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false"]
SCORED = SHORT | dict(DPLODA_EVALUATE_CLASSIFIERS="[cnn]", DPLODA_EVALUATE_EPOCHS="1")  # leaves time to stop the run after its sampling
TAMPERING = r"damaged|edited|does not hold"


def ledger() -> pathlib.Path:
    return share("padded").parent / "private/ledger.export"


def verify(folder: object) -> Command:
    return Command("ledger", "verify", folder, "--ledger", ledger())


def files(folder: pathlib.Path) -> dict[str, bytes]:
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in sorted(folder.rglob("*")) if path.is_file()}


def relist(folder: pathlib.Path) -> None:
    lines = (f"{hashlib.sha256(content).hexdigest()}  {name}\n" for name, content in sorted(files(folder).items()) if name != "SHA256SUMS")
    (folder / "SHA256SUMS").write_text("".join(lines), encoding="utf-8")


# While a run is stopped


def write_own_images() -> None:
    write_images("own", pictures(12, side=22), [f"{name}/{i}.png" for i, name in enumerate(common.classes(12))])


def stopped_run() -> list[object]:
    """Interrupts a default run once it has drawn its images, and returns the command that resumes it."""
    config = common.init("padded", pathlib.Path.cwd())
    must("domain", "register", "clinic", "--epsilon", 8, "--delta", 1e-5, "--state", "state")
    run: list[object] = ["run", config, "--out", "out", "--state", "state"]
    with subprocess.Popen([os.environ["DPLODA_BINARY"], *map(str, run)], env=os.environ | SCORED, stdin=subprocess.DEVNULL) as process:
        while not os.path.exists("out/stages/sample"):
            assert process.poll() is None
            time.sleep(0.001)
        process.send_signal(signal.SIGKILL)
    assert not os.path.exists("out/stages/report"), "the run was not stopped in time"
    return run


def test_what_is_done_to_a_stopped_runs_share_is_not_vouched_for() -> None:
    run, folder = stopped_run(), pathlib.Path("out/share")
    own = files(folder)
    assert not Command("ledger", "verify", folder).works
    write_own_images()
    must("classify", "--run", "out", "--encoder", common.ROOT / "encoder", "--adapt", "own", "--save", "mine.safetensors")
    image, real = next(name for name in own if name.startswith("images/")), next(pathlib.Path("own").rglob("*.png"))
    for source, name in ("mine.safetensors", "mine.safetensors"), ("mine.safetensors", "linear.safetensors"), (real, image):
        shutil.copy(source, folder / name)
    for name in "guide.safetensors", "samples.npz":
        (folder / name).unlink()

    assert must(*run, **SCORED).says("set-aside")
    now = files(folder)
    assert [name for name in own if now[name] != own[name] and "tfevents" not in name] == []
    assert set(files(pathlib.Path("out/private/set-aside")).values()) == {real.read_bytes(), pathlib.Path("mine.safetensors").read_bytes()}
    assert must("ledger", "verify", folder).says("the files are those that the run wrote")


def test_a_run_that_an_earlier_release_began_lists_no_foreign_file() -> None:
    """Such a run has no originals."""
    run, folder = stopped_run(), pathlib.Path("out/share")
    own = files(folder)
    shutil.rmtree("out/private/originals")
    write_own_images()
    must("classify", "--run", "out", "--encoder", common.ROOT / "encoder", "--adapt", "own", "--save", "mine.safetensors")
    shutil.copy("mine.safetensors", folder / "linear.safetensors")
    assert (command := Command(*run, **SCORED)).refuses("adapted classifier"), command.said
    (folder / "linear.safetensors").write_bytes(own["linear.safetensors"])
    image = next(name for name in own if name.startswith("images/"))
    shutil.copy(next(pathlib.Path("own").rglob("*.png")), folder / image)
    must(*run, **SCORED)
    assert (folder / image).read_bytes() == own[image]
    must("ledger", "verify", folder)


def test_a_share_with_masks_and_no_classes() -> None:
    for i, pixels in enumerate(pictures(300)):
        mask = np.zeros_like(pixels)
        mask[8 + i % 5 : 16, 9:18] = 1
        Image.fromarray(pixels).save(common.place("data/images", f"{i}.png"))
        Image.fromarray(mask).save(common.place("data/masks", f"{i}.png"))
    must("init", "data", "--nominal-size", 300, "--encoder", "none", "--skip-checks", "noise")
    must("domain", "register", "data", "--epsilon", 8, "--delta", 1e-5)
    short = {name: value for name, value in SHORT.items() if "ENCODER" not in name}
    assert not must("run", "run.yaml", "--out", "out", **short).says("did not write")
    assert os.path.exists("out/share/masks/000000.png")
    must("ledger", "verify", "out/share")


def test_no_command_writes_into_a_share() -> None:
    folder = received("padded")
    before, encoder = files(folder), ["--encoder", common.ROOT / "encoder"]
    for words in (
        ["sample", "--n", 2, *encoder, "--out", "share/more"], ["export", "--format", "diffusers", *encoder, "--out", "share/images/model"],
        ["retrain", "--out", "share"], ["classify", *encoder, "--adapt", "share/images", "--save", "share/mine.safetensors"],
    ):
        assert (command := Command(*words, "--run", folder)).refuses("into the share"), command.said
    assert files(folder) == before


# Lists that were rewritten


def test_a_rewritten_or_removed_list_fails_in_any_layout() -> None:
    folder = received("padded")
    (folder / "results").mkdir()
    for name in "images", "samples.npz", "report.html", "report.json":
        (folder / name).rename(folder / "results" / name)
    Image.fromarray(pictures(1)[0]).save(folder / "results/images/real.png")
    (folder / "SHA256SUMS").unlink()
    for path in folder, folder / "privacy.json":
        assert verify(path).refuses("SHA256SUMS is missing")
    relist(folder)
    for path in folder, folder / "privacy.json":
        assert verify(path).refuses("NOT SO +SHA256SUMS")


def test_what_is_made_from_a_share_verifies_as_such_and_hands_on_no_edited_statement() -> None:
    folder, encoder = received("padded"), ["--encoder", common.ROOT / "encoder"]
    for command, flags in ("sample", ["--n", 2]), ("export", ["--format", "diffusers"]):
        must(command, "--run", folder, *encoder, *flags, "--out", command)
        assert (said := verify(command)).works and said.says(f"vouches for no other file.*the command {command} made"), said.said
    text = (folder / "PRIVACY.md").read_text(encoding="utf-8")
    (folder / "PRIVACY.md").write_text(re.sub(r"ε = [\d.]+", "ε = 0.1", text), encoding="utf-8")
    assert Command("sample", "--run", folder, *encoder, "--n", 2, "--out", "more").refuses("PRIVACY.md is not the file")


# The journey


def git(*words: object, lfs: bool) -> None:
    """Runs git with Git LFS, or as on a machine without it."""
    rules = dict(process="git-lfs filter-process", clean="git-lfs clean -- %f", smudge="git-lfs smudge -- %f")
    settings = [word for key, value in rules.items() for word in ("-c", f"filter.lfs.{key}={value}")] if lfs else []
    environment = os.environ | dict(GIT_CONFIG_NOSYSTEM="1", GIT_CONFIG_GLOBAL=os.devnull)
    subprocess.run([*GIT, *settings, *map(str, words)], env=environment, check=True, capture_output=True)


def commit(folder: pathlib.Path, lfs: bool) -> str:
    for words in ["init"], ["add", "."], ["commit", "-m", "Add"]:
        git("-C", folder, *words, lfs=lfs)
    return folder.resolve().as_uri()


def assert_usable(folder: str) -> None:
    assert (command := verify(folder)).works and command.says("the files are those that the run wrote"), command.said
    assert dploda.Share(folder).verify()["verified"]
    encoder = ["--encoder", common.ROOT / "encoder"]
    must("classify", f"{folder}/images", "--run", folder, *encoder)
    must("sample", "--run", folder, "--n", 2, *encoder, "--out", "more")
    assert verify("more").works


@pytest.mark.parametrize("lfs", [False, True])
def test_git_on_windows_changes_no_byte(lfs: bool) -> None:
    git("clone", "-c", "core.autocrlf=true", commit(received("padded"), lfs), "copy", lfs=lfs)
    assert all(pathlib.Path("copy", name).read_bytes() == content for name, content in files(share("padded")).items())
    assert (command := verify("copy")).works and command.says(r"added by git, and not checked: \.git/"), command.said


def test_windows_line_ends_where_the_attributes_were_left_behind() -> None:
    """'cp share/*' leaves hidden files out."""
    folder = received("padded")
    (folder / ".gitattributes").unlink()
    git("clone", "-c", "core.autocrlf=true", commit(folder, lfs=False), "copy", lfs=False)
    assert b"\r\n" in pathlib.Path("copy/SHA256SUMS").read_bytes() and verify("copy").says("line ends")
    assert_usable("copy")
    with open("copy/PRIVACY.md", "ab") as text:
        text.write(b"All persons have agreed.\r\n")
    assert verify("copy").refuses("changed: PRIVACY.md")


def test_a_clone_without_lfs_is_told_so() -> None:
    git("clone", commit(received("padded"), lfs=True), "copy", lfs=False)
    encoder = ["--encoder", common.ROOT / "encoder"]
    for command in (
        verify("copy"), Command("ledger", "verify", "copy"), Command("sample", "--run", "copy", *encoder, "--out", "more"),
        Command("classify", write_images("pictures", pictures(1, side=22))[0], "--run", "copy", *encoder),
    ):
        assert command.refuses("git lfs pull") and not command.says(TAMPERING), command.said
    with pytest.raises(ValueError, match="git lfs pull"):
        dploda.Share("copy").samples()
    git("-C", "copy", "lfs", "pull", lfs=True)
    assert verify("copy").works


def test_a_zip_archive_from_a_mac() -> None:
    shutil.make_archive("share", "zip", share("padded").parent, "share")
    with zipfile.ZipFile("share.zip", "a") as archive:
        archive.writestr("share/.DS_Store", b"\0\0\0\1Bud1" + bytes(6000))
        archive.writestr("share/images/._left", b"\0\5\x16\7" + bytes(159))
    assert Command("ledger", "verify", "share.zip").refuses("unpack it")
    shutil.unpack_archive("share.zip", "unpacked")
    assert verify("unpacked").refuses("name that folder") and verify("unpacked/share").works
    pathlib.Path("unpacked/share/images/left").rename("unpacked/share/images/l├⌐ft")
    assert (command := verify("unpacked/share")).refuses("character set") and not command.says(TAMPERING), command.said


@pytest.mark.parametrize("name", [".gitattributes", ".DS_Store", "images/._a.png", ".git/a.png", ".cache/huggingface/a.metadata", "Thumbs.db"])
def test_no_image_hides_under_the_name_of_a_trace(name: str) -> None:
    folder = received("padded")
    Image.fromarray(pictures(1, side=8)[0]).save(common.place(folder, name), "PNG")
    assert verify(folder).refuses(re.escape(name))


@contextlib.contextmanager
def hub(repository: dict[str, bytes]) -> Iterator[str]:
    """Serves one repository to the Hub's own client, and yields its address."""
    revision = "a" * 40

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            path = urllib.parse.unquote(self.path.partition("?")[0])
            if "/tree/" in path:
                entries = [dict(type="file", path=name, size=len(content), oid=hashlib.sha1(content).hexdigest()) for name, content in repository.items()]
                body = json.dumps(entries).encode()
            elif path.startswith("/api/"):
                body = json.dumps(dict(id="lab/share", sha=revision, siblings=[dict(rfilename=name) for name in repository])).encode()
            else:
                body = repository[path.partition(f"/resolve/{revision}/")[2]]
            self.send_response(200)
            for name, value in {"X-Repo-Commit": revision, "ETag": hashlib.sha1(body).hexdigest(), "Content-Length": len(body)}.items():
                self.send_header(name, str(value))
            self.end_headers()
            self.wfile.write(body if self.command == "GET" else b"")

        do_HEAD = do_GET

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_downloads_from_the_hub() -> None:
    """The Hub adds a rule for each large file. Its client makes a folder with its own records, or one of links."""
    repository = files(share("padded"))
    repository[".gitattributes"] += b"# Audio files - uncompressed\nreport.html filter=lfs diff=lfs merge=lfs -text\n"
    script = """from huggingface_hub import snapshot_download
snapshot_download("lab/share", local_dir="whole")
snapshot_download("lab/share", local_dir="some", ignore_patterns="images/*")
print(snapshot_download("lab/share"))"""
    with hub(repository) as address:
        environment = os.environ | dict(HF_ENDPOINT=address, HF_HUB_OFFLINE="0", HF_HUB_DISABLE_TELEMETRY="1", NO_PROXY="127.0.0.1", no_proxy="127.0.0.1")
        links = subprocess.run([sys.executable, "-c", script], env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    assert verify("whole").says("added by the Hugging Face Hub") and verify(links).works
    assert_usable("whole")
    assert (command := verify("some")).refuses("download of only some") and not command.says(TAMPERING), command.said


# The README


@pytest.mark.parametrize("kind, file", [("padded", "linear.safetensors"), ("array", "classifier.safetensors")])
def test_the_readme_leads_with_the_direct_classifier(kind: str, file: str) -> None:
    text = (share(kind) / "README.md").read_text(encoding="utf-8").partition("\n---\n")[2]
    first = text.split("\n## ")[1]
    assert first.startswith("The direct classifier") and all(words in first for words in (file, "dploda classify", "pip install")), text
    assert "ε = " in text and len(text.split()) < 600, text
