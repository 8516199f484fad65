"""Refusals by the check before the first charge, with the keywords that decide them."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

# The keywords that are not called like the program's flag.
KEYWORDS = {"class": "class_names=", "kind": "kinds="}
UNIT_FLAGS = ("units", "unit-column", "unit-folder", "unit-pattern", "unit-tag", "unit-array")


@dataclasses.dataclass(frozen=True)
class Problem:
    """A finding that names nobody."""

    check: str
    summary: str
    flags: tuple[str, ...] = ()  # of `dploda init`

    def keywords(self) -> list[str]:
        names = [KEYWORDS.get(flag, flag.replace("-", "_") + "=") for flag in self.flags]
        return names + ["groups= for images in memory"] * any(flag in UNIT_FLAGS for flag in self.flags)


def checks_of(problems: Sequence[Problem]) -> list[str]:
    return list(dict.fromkeys(problem.check for problem in problems if problem.check))


def explain(problems: Sequence[Problem]) -> str:
    lines = [problem.summary + (f" (as keywords: {', '.join(problem.keywords())})" if problem.flags else "") for problem in problems]
    return "\n".join([*lines, f"Nothing was spent. To go on all the same, pass skip_checks=\"{','.join(checks_of(problems))}\"."])


def skipped(options: Mapping[str, Any]) -> list[str]:
    """The checks that the options of `dploda init`, or the keys of a config's section data, overrule."""
    checks = options.get("skip_checks") or ""
    return checks.replace(",", " ").split() if isinstance(checks, str) else list(checks)
