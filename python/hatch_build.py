"""Puts the dploda program into the wheel.

It is built from this checkout, for GOOS and GOARCH if they are set. DPLODA_BINARY names one that
is built already, and then no Go is needed.
"""

import os
import platform
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

CHECKOUT = Path(__file__).resolve().parent.parent
LICENSES = "THIRD_PARTY_LICENSES.txt"

# Go 1.27 needs macOS 13.
WHEEL_PLATFORMS = {
    ("linux", "amd64"): "manylinux2014_x86_64",
    ("linux", "arm64"): "manylinux2014_aarch64",
    ("darwin", "amd64"): "macosx_13_0_x86_64",
    ("darwin", "arm64"): "macosx_13_0_arm64",
    ("windows", "amd64"): "win_amd64",
}


def package_version() -> str:
    """The release that these sources are or lead to, as PEP 440 writes it."""
    return (CHECKOUT / "internal/system/buildinfo/release.txt").read_text().strip().replace("-dev", ".dev0")


def target() -> tuple[str, str]:
    machine = platform.machine().lower()
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)
    return os.environ.get("GOOS") or platform.system().lower(), os.environ.get("GOARCH") or architecture


def can_build() -> bool:
    return bool(shutil.which("go")) and (CHECKOUT / "go.mod").exists()


def third_party_licenses(built: str | None, scratch: Path) -> Path | None:
    """The file beside a built program, as in an archive, or else a new one."""
    if built and (beside := Path(built).with_name(LICENSES)).exists():
        return beside
    if not can_build():
        return None
    subprocess.run(["go", "run", "-C", "tools", "./licenses", scratch / LICENSES], cwd=CHECKOUT, env=os.environ | {"GOOS": "", "GOARCH": ""}, check=True)
    return scratch / LICENSES


class ProgramHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        system, architecture = target()
        if (system, architecture) not in WHEEL_PLATFORMS:
            raise SystemExit(f"dploda does not run on {system}/{architecture}")
        self.scratch = tempfile.TemporaryDirectory()
        program = Path(self.scratch.name, "dploda.exe" if system == "windows" else "dploda")
        if built := os.environ.get("DPLODA_BINARY"):
            shutil.copyfile(built, program)
            program.chmod(0o755)
        elif can_build():
            env = os.environ | {"CGO_ENABLED": "0", "GOOS": system, "GOARCH": architecture}
            subprocess.run(["go", "build", "-ldflags=-s", "-o", program, "./cmd/dploda"], cwd=CHECKOUT, env=env, check=True)
        else:
            raise SystemExit("building dploda needs Go and the whole checkout; else install a release's wheel, "
                             "or set DPLODA_BINARY to the absolute path of the program (docs/install.md)")
        build_data["pure_python"] = False
        build_data["tag"] = f"py3-none-{WHEEL_PLATFORMS[system, architecture]}"
        build_data["force_include"][str(program)] = f"dploda/bin/{program.name}"
        build_data["force_include"][str(CHECKOUT / "LICENSE")] = "dploda/LICENSE"
        if licenses := third_party_licenses(built, program.parent):
            build_data["force_include"][str(licenses)] = f"dploda/{LICENSES}"
        else:
            self.app.display_warning(f"there is no {LICENSES} beside DPLODA_BINARY, and no Go to write it: do not distribute this wheel")

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.scratch.cleanup()
