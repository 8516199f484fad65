"""Notices that several images seem to be one person's, as `dploda init` does in a folder.

The program cannot, because it gets neither the other columns nor the names of the files.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any

PERSON_COLUMN = re.compile(r"(patient|subject|person|participant|client|customer|donor|owner|individual|animal|case|mrn|pid|user|writer|study|series|slide|lesion)"
                           r"(s|id|uid|no|nr|nummer|number|name|code|key)*")
PERSON_IN_PATH = re.compile(r"(?i)(?:^|[^a-z])((?:patient|pat|pt|pid|mrn|subject|subj|sub|person|participant|case|donor|customer|user|mouse|animal)"
                            r"(?:[-_ ]?id)?[-_ #]?[a-z]{0,3}\d+)[-_ .(/]")
BEFORE_A_PART = re.compile(r"(?i)([^/]*?(?:[-_ .]|\d))(?:slice|frame|tile|patch|view|visit|page|z)[-_ ]?\d[^/]*$")
FIRST_NUMBER = re.compile(r"(?:^|/)([^/\d]*\d[^/_ -]*)[-_ ][^/]*$")
DATE = re.compile(r"(^|\D)(19|20)\d\d(-?[01]\d-?[0-3]\d)?$")

COUNT_PEOPLE = "and let nominal_size count people"


def is_person(column: Any) -> bool:
    return isinstance(column, str) and bool(PERSON_COLUMN.fullmatch(re.sub(r"[\W_]", "", column.lower())))


def index_columns(data: Any) -> dict[str, list[Any]]:
    levels = data.index.names if hasattr(data, "iloc") else []
    return {name: list(data.index.get_level_values(name)) for name in levels if is_person(name)}


def remarks(columns: Mapping[str, list[Any]], paths: Sequence[str | None], units: Sequence[Any], classes: int) -> list[str]:
    """What to tell the owner. It quotes only names of columns that consist of the words above."""
    found = []
    for name, values in columns.items():
        if is_person(name) and spans_units([str(value) for value in values], units):
            found.append(f"several images have the same value in the column {name!r}, and are not one unit: if that is one person, "
                         f"they are protected less than ε says. Pass that column as groups=, {COUNT_PEOPLE}")
    if isinstance(units, range) and any(names_people(pattern, paths, classes) for pattern in (PERSON_IN_PATH, BEFORE_A_PART, FIRST_NUMBER)):
        found.append("the file names suggest people or objects with several images each: each image is protected on its own, and a person less than ε says. "
                     f"Pass groups= with the person of each image, {COUNT_PEOPLE}")
    return found


def spans_units(people: list[str], units: Sequence[Any]) -> bool:
    return len(set(zip(people, units, strict=True))) > len(set(people))


def names_people(pattern: re.Pattern[str], paths: Sequence[str | None], classes: int) -> bool:
    found = [matches[-1] for path in paths if path and (matches := pattern.findall(path.replace("\\", "/")))]
    if pattern is not FIRST_NUMBER:
        return 2 * len(found) >= len(paths) and 1 < len(set(found)) < len(found)
    found = [name for name in found if not DATE.search(name)]  # a bare number may also be a day or a class, or repeat by chance
    return 2 * len(found) >= len(paths) and classes < len(set(found)) <= 0.9 * len(found)
