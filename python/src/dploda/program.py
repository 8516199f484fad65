"""The dploda program that this package brings."""

import collections
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from dploda import findings
from dploda.problems import Problem, checks_of, explain

PROGRAM = Path(__file__).with_name("bin") / ("dploda.exe" if sys.platform == "win32" else "dploda")

StrPath = str | os.PathLike[str]

PRIVATE_MARK = "for the owner's eyes only: "
WITHHELD = "dploda: the whole message may name private files or counts; pass show_private=True to see it, or read the exception's .details\n"
# Errors in the command line, which are reported before any image is read, and those about the public encoder.
USAGE_ERROR = re.compile(r"dploda: (unknown flag|invalid argument|--[\w-]+ must |--encoder[: ]|--hours \S+ is too short for the|these images need the pre-trained encoder|.* exists already; choose another)")
# Those of `dploda sites host` and `join` that are made of flags and proposals alone.
SITES_ERROR = re.compile(r"dploda: (the host|the invitation |this is no whole invitation|give the host's|another site's|this site derives|the joint settings"
                         r"|the environment's|--(map:|set) |[\w., -]+ could not write its config|the relay |another process proposes"
                         r"|this site's images (are in colour|look like CT|are brought))")
# A run's refusal whose cause is only in the owner's notes.
SAVED_CAUSE = re.compile(r"cannot be used as they are\nThe details, for the owner of the images, are in (.+)")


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
    """Passes on the program's standard error, except for what tells of private images."""

    def __init__(self, words: list[str], echo: Callable[[str], object], show_private: bool) -> None:
        self.words = words
        self.echo = echo
        self.show_private = show_private
        # These commands describe private images, and do not mark the errors that do so.
        self.private_errors = words[:1] == ["init"] or words[:2] in (["inspect", "data"], ["sites", "host"], ["sites", "join"])
        self.in_private_error = False
        self.stopped = False
        self.last: collections.deque[str] = collections.deque(maxlen=10)
        self.withheld: list[str] = []
        self.problems: list[Problem] = []

    def add(self, line: str) -> None:
        if line.startswith('{"event":"problem"'):
            event = json.loads(line)
            self.problems.append(Problem(event["check"], event["summary"], tuple(event["flags"])))
            return
        self.stopped |= line.startswith("stopped; ")
        is_error = line.startswith("dploda: ")
        public = USAGE_ERROR.match(line) or (self.words[:1] == ["sites"] and SITES_ERROR.match(line))
        private = PRIVATE_MARK in line or self.in_private_error or (is_error and self.private_errors and not public)
        if private and not self.show_private:
            self.withheld.append(line)
            if not is_error:
                return
            self.in_private_error, line = True, WITHHELD  # an error comes last, and may have several lines
        if not line.startswith('{"event":'):
            self.last.append(line)
        self.echo(line)

    def message(self) -> str:
        """The end of the output, after the causes of a private error in words that name nobody."""
        end, private = "".join(self.last).strip(), self.withheld if self.in_private_error else []
        if self.problems:
            return "\n".join([explain(self.problems), end])
        if (saved := SAVED_CAUSE.search(end)) and os.path.isfile(saved[1]):
            private = Path(saved[1]).read_text(encoding="utf-8", errors="replace").rpartition(PRIVATE_MARK)[2].splitlines()
        return "\n".join([*findings.retell(private, words=self.words), end])


def execute(args: Sequence[StrPath | float], echo: Callable[[str], object], show_private: bool = False, **environment: str) -> str:
    """Runs the program, calls echo with each line of its standard error, and returns its standard output."""
    words = [os.fspath(arg) if isinstance(arg, os.PathLike) else str(arg) for arg in args]
    errors = ErrorOutput(words, echo, show_private)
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
