"""The dploda program that this package brings."""

import collections
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from dploda.problems import Problem, checks_of, explain

PROGRAM = Path(__file__).with_name("bin") / ("dploda.exe" if sys.platform == "win32" else "dploda")

StrPath = str | os.PathLike[str]

PRIVATE_MARK = "for the owner's eyes only: "
WITHHELD = "dploda: the whole message may name private files or counts; pass show_private=True to see it, or read the exception's .details\n"


class Error(RuntimeError):
    """The program failed. The message is the end of its error output, without the private lines in details.

    checks names those before the first charge that refused the images; skip_checks= overrules them.
    """

    def __init__(self, message: str, returncode: int, stdout: str, details: str = "", checks: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.checks = tuple(checks)
        self.returncode = returncode
        self.stdout = stdout
        self.details = details


class Interrupted(Error):
    """A signal stopped the program before it had finished. The same call resumes."""


class Refused(Error, ValueError):
    """The package refused a call before anything was spent, as the program does in like cases."""

    def __init__(self, message: str, checks: Sequence[str] = ()) -> None:
        super().__init__(message, 1, "", checks=checks)


class ErrorOutput:
    """Takes the program's reports from its standard error, and passes on the rest, except for what tells of private images."""

    def __init__(self, words: list[str], echo: Callable[[str], object], show_private: bool, warn: Callable[[Problem], object]) -> None:
        self.echo = echo
        self.show_private = show_private
        self.warn = warn
        # These commands describe private images, so an error of theirs is private unless they say otherwise.
        self.private_errors = words[:1] == ["init"] or words[:2] in (["inspect", "data"], ["sites", "host"], ["sites", "join"])
        self.failed = False  # an error comes last, and may have several lines
        self.in_private_error = False
        self.stopped = False
        self.last: collections.deque[str] = collections.deque(maxlen=10)
        self.withheld: list[str] = []
        self.problems: list[Problem] = []

    def add(self, line: str) -> None:
        event = json.loads(line) if line.startswith('{"event":') and not self.failed else {}
        match event:
            case {"event": "problem" | "warning" as name, "summary": summary}:
                (self.warn if name == "warning" else self.problems.append)(Problem(event["check"], summary, tuple(event["flags"]), event.get("label", "")))
            case {"event": "stopped"}:
                self.stopped = True
            case {"event": "failed", "public": public}:
                self.failed = True
                if self.private_errors and not public:
                    self.withhold_error()
            case _:
                if self.failed and PRIVATE_MARK in line:
                    self.withhold_error()
                if not self.show_private and (self.in_private_error or PRIVATE_MARK in line):
                    self.withheld.append(line)
                    return
                if not event:
                    self.last.append(line)
                self.echo(line)

    def withhold_error(self) -> None:
        if not (self.show_private or self.in_private_error):
            self.in_private_error = True
            self.last.append(WITHHELD)
            self.echo(WITHHELD)

    def message(self) -> str:
        """The problems, which name nobody, and the end of the output."""
        return "\n".join([explain(self.problems), "".join(self.last)]).strip()


def execute(args: Sequence[StrPath | float], echo: Callable[[str], object], show_private: bool = False,
            warn: Callable[[Problem], object] = lambda problem: None, **environment: str) -> str:
    """Runs the program, calls echo with each line of its standard error and warn with each warning about images, and returns its standard output."""
    words = [os.fspath(arg) if isinstance(arg, os.PathLike) else str(arg) for arg in args]
    errors = ErrorOutput(words, echo, show_private, warn)
    env = os.environ | environment | {"DPLODA_OWNER_NOTES": "stderr" if show_private else "", "DPLODA_PROBLEMS": "json"}
    with tempfile.TemporaryFile() as output:
        # In a session of its own it gets one signal for Ctrl-C, ours, and not the terminal's too.
        with subprocess.Popen([PROGRAM, *words], stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.PIPE,
                              encoding="utf-8", errors="replace", env=env, start_new_session=True) as process:
            assert process.stderr is not None
            try:
                for line in process.stderr:
                    errors.add(line)
            except BaseException:
                process.terminate()
                for line in process.stderr:
                    errors.add(line)
                raise
        output.seek(0)
        stdout = output.read().decode(errors="replace")
    if process.returncode != 0 or errors.stopped:
        kind = Interrupted if errors.stopped or process.returncode < 0 else Error
        raise kind(errors.message() or f"dploda ended with {process.returncode}", process.returncode, stdout, "".join(errors.withheld),
                   checks_of(errors.problems))
    return stdout


def command(*args: StrPath | float, show_private: bool = False) -> str:
    """Runs `dploda ARGS` and returns its standard output.

    Progress goes to sys.stderr, where a notebook shows and saves it, so lines that name private
    files or counts are left out unless show_private is set. After a KeyboardInterrupt the program
    is given time to write a checkpoint. Raises Error if it fails, and Interrupted if it is stopped.
    """
    return execute(args, sys.stderr.write, show_private)


def query(*args: StrPath | float) -> Any:
    """Runs `dploda ARGS --json` silently, and returns the decoded answer."""
    return json.loads(execute([*args, "--json"], lambda line: None))


def flags(options: Mapping[str, Any]) -> list[str]:
    """Turns keywords into flags. None leaves a flag out, and a list repeats it."""
    return [f"--{name.replace('_', '-')}={item}"
            for name, value in options.items() if value is not None
            for item in (value if isinstance(value, list | tuple) else [value])]


def main() -> NoReturn:
    """The command `dploda`."""
    if sys.platform == "win32":  # where exec would return to the shell at once
        signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C reaches the program itself
        sys.exit(subprocess.call([PROGRAM, *sys.argv[1:]]))
    os.execv(PROGRAM, [str(PROGRAM), *sys.argv[1:]])
