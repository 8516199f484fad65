"""Asks whether a person has several images, and notices signs of it, as `dploda init` does in a folder.

The program can do neither, because it gets no keyboard, and neither the other columns nor the names of the files.
"""

import re
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from dploda.program import Refused

PERSON_COLUMN = re.compile(r"(patient|subject|person|participant|client|customer|donor|owner|individual|animal|case|mrn|pid|user|writer|study|series|slide|lesion)"
                           r"(s|id|uid|no|nr|nummer|number|name|code|key)*")
PERSON_IN_PATH = re.compile(r"(?i)(?:^|[^a-z])((?:patient|pat|pt|pid|mrn|subject|subj|sub|person|participant|case|donor|customer|user|mouse|animal)"
                            r"(?:[-_ ]?id)?[-_ #]?[a-z]{0,3}\d+)[-_ .(/]")
BEFORE_A_PART = re.compile(r"(?i)([^/]*?(?:[-_ .]|\d))(?:slice|frame|tile|patch|view|visit|page|z)[-_ ]?\d[^/]*$")
FIRST_NUMBER = re.compile(r"(?:^|/)([^/\d]*\d[^/_ -]*)[-_ ][^/]*$")
DATE = re.compile(r"(^|\D)(19|20)\d\d(-?[01]\d-?[0-3]\d)?$")

COUNT_PEOPLE = "and let nominal_size count people"

QUESTION = """May one person, such as a patient, have several of these images: slices, views or visits?
A person who has is protected far less than ε says, unless the images are grouped.
  y  yes, or I am not sure: show me how to group them
  n  no, each image is of another person (protect="person")
  x  the images are not of people, or I can only protect single images (protect="image")"""
HOW_TO_GROUP = """Nothing was spent. Say whose each image is, pass protect="person", and let nominal_size count people.
  images in memory: groups=patients, with one id for each image, or groups="COLUMN" of a DataFrame
  a folder for each person: unit_folder=1
  the person in each file's name: unit_pattern="UNIT_slice*"
  DICOM files: unit_tag="PatientID"
  a table beside the folder: units="people.csv", unit_column="patient"
preview(...) with the same arguments shows the result, and spends nothing."""


def can_ask() -> bool:
    in_notebook = "ipykernel" in sys.modules and type(sys.stdout).__module__.startswith("ipykernel")
    return in_notebook or all(stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr))


def ask(signs: Sequence[str]) -> str | None:
    """Returns the owner's value of protect=, or None if nobody is there to answer."""
    if not can_ask():
        return None
    print(QUESTION, file=sys.stderr, flush=True)
    answer = ""
    while answer not in ("y", "yes", "n", "no", "x"):
        try:
            answer = input("[y/n/x] ").strip().lower()
        except NotImplementedError:  # a notebook that is run as a script
            return None
    if answer.startswith("y"):
        raise Refused("\n".join([*signs, HOW_TO_GROUP]), ["people"])
    return "image" if answer == "x" else "person"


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
