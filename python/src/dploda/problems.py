"""What the program reports of private images without naming anybody, with the keywords that decide it."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

# The keywords that are not called like the program's flag, or whose form needs an example. COLUMN stands for a label.
KEYWORDS = {
    "class": "class_names=", "kind": "kinds=", "upright": "data__transform__upright=True", "unusable": 'data__unusable="leave_out"',
    "unannotated": 'unannotated="empty"', "unit-fallback": 'unit_fallback="image"', "crop-margins": 'crop_margins="top=12,left=5"', "fill": "fill=True",
    "other": 'other="unknown"', "uncertain": 'uncertain="unknown"', "bins": "bins={COLUMN: [40, 60]}", "values": "values={COLUMN: [...]}",
    "missing": "missing={COLUMN: [-1, 999]}", "empty": "empty={COLUMN: WORD}", "separator": "separator={COLUMN: SIGN}", "decimal": "decimal={COLUMN: SIGN}",
}
UNIT_FLAGS = ("units", "unit-column", "unit-folder", "unit-pattern", "unit-tag", "unit-array")


@dataclasses.dataclass(frozen=True)
class Problem:
    """A finding that names nobody."""

    check: str
    summary: str
    flags: tuple[str, ...] = ()  # of `dploda init`
    label: str = ""  # which it is about, if the caller has named that

    def __str__(self) -> str:
        names = [KEYWORDS.get(flag, flag.replace("-", "_") + "=").replace("COLUMN", repr(self.label) if self.label else "COLUMN") for flag in self.flags]
        names += ["groups= for images in memory"] * bool(self.check and set(self.flags) & set(UNIT_FLAGS))
        return (f"{self.label!r}: " if self.label else "") + self.summary + (f" (as keywords: {', '.join(names)})" if names else "")


def checks_of(problems: Sequence[Problem]) -> list[str]:
    return list(dict.fromkeys(problem.check for problem in problems if problem.check))


def explain(problems: Sequence[Problem]) -> str:
    checks = ",".join(checks_of(problems))
    return "\n".join([*map(str, problems), *[f'Nothing was spent. To go on all the same, pass skip_checks="{checks}".'] * bool(checks)])


def skipped(options: Mapping[str, Any]) -> list[str]:
    """The checks that the options of `dploda init`, or the keys of a config's section data, overrule."""
    checks = options.get("skip_checks") or ""
    return checks.replace(",", " ").split() if isinstance(checks, str) else list(checks)
