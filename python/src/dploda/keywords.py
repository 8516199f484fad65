"""Refuses keywords that would have no effect, or that contradict each other."""

import os
from collections.abc import Mapping
from typing import Any

from dploda.config import Config, plain

# Flags of init that the constructor's arguments fill in, and the config keys of those.
DECLARED = {"epsilon": "privacy.epsilon", "delta": "privacy.delta", "nominal_size": "data.nominal_size", "class": "data.class_names"}
# The keys that other flags set, where those are not data.FLAG or data.transform.FLAG.
KEYS = {"size": "image", "base": "base", "encoder": "guide.encoder",
        "table": "data.table.file", "image": "data.table.image", "label": "data.table.label", "sheet": "data.table.sheet",
        "train": "data.split.train", "test": "data.split.test", "slices": "data.slices.count", "slice_middle": "data.slices.middle", "slice_plane": "data.slices.plane",
        "sequences": "data.slices.sequences"}
FOR_FOLDERS = ("table", "image", "label", "skip_label", "sheet", "paths", "ignore", "train", "test", "test_table", "split", "archives", "unit_folder", "unit_pattern", "unit_array",
               "annotations", "box_columns", "kind")
OF_LABELS = ("bins", "values", "separator", "empty", "uncertain", "other", "missing", "decimal")  # they also take a dict by column
REPEATED = (*OF_LABELS, "table", "label", "skip_label", "test_table", "class", "test", "ignore", "series", "classes", "annotations", "kind", "box_columns")
JOINED = {"skip_checks": ",", "skip_dicom": ",", "sequences": ",", "crop_margins": ",", "resize": "x", "window": ".."}

ABSENT = sentinel("ABSENT")


def lookup(config: Config, key: str) -> Any:
    """The value of a dotted key; None if it or its section is removed, and ABSENT if it is not mentioned."""
    value: Any = config
    for part in key.split("."):
        if not isinstance(value, dict):
            return None if value is None else ABSENT
        value = value.get(part, ABSENT)
    return value


def as_flags(options: Mapping[str, Any], reserved: tuple[str, ...]) -> dict[str, Any]:
    """Returns options with one value for each flag that is not repeated, where the last of several would win."""
    flags = dict(plain(options))
    for name, value in flags.items():
        if name in (*reserved, "out", "help", "json"):
            raise TypeError(f"{name}= is not a keyword here: the synthesizer sets it")
        if isinstance(value, dict) and name in OF_LABELS:
            flags[name] = [f"{column}={','.join(map(quoted, given)) if isinstance(given, list) else given}" for column, given in value.items()]
        elif isinstance(value, list) and name in JOINED:
            flags[name] = JOINED[name].join(map(str, value))
        elif isinstance(value, list) and name not in REPEATED:
            raise TypeError(f"{name}= takes one value")
    return flags


def quoted(value: Any) -> str:
    return '"' + value.replace('"', '""') + '"' if isinstance(value, str) else str(value)


def join(own: dict[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """The caller's options replace those of staged images, or follow them where a flag is repeated."""
    joined = dict(own)
    for name, value in options.items():
        if value is not None and isinstance(own.get(name), list):
            joined[name] = own[name] + (value if isinstance(value, list) else [value])
        elif value is not None or name not in own:
            joined[name] = value
    return joined


def for_staged_labels(options: dict[str, Any], columns: list[str]) -> dict[str, Any]:
    """columns are those of several labels, or none for classes. A single one need not be named in bins=."""
    if not columns and (given := [name for name in OF_LABELS if options.get(name) is not None]):
        raise TypeError(f"{given[0]}= is for labels other than classes, and these labels are classes: leave it out, or pass class_names=None")
    edges = options.get("bins")
    if len(columns) == 1 and isinstance(edges, list) and all(isinstance(edge, int | float) for edge in edges):
        return options | {"bins": [f"{columns[0]}={','.join(map(str, edges))}"]}
    return options


def refuse_conflicts(declared: Config, domain: str, keys: Config, options: Mapping[str, Any]) -> None:
    """declared, domain and keys are the constructor's arguments, and options those of fit."""
    for name, key in DECLARED.items():
        argument, value = "class_names" if name == "class" else name, declared[name]
        if options.get(name) not in (None, value):
            raise TypeError(f"{argument}= belongs to Synthesizer(...), which has another: create a synthesizer with it. Nothing was spent")
        if value is not None and lookup(keys, key) not in (ABSENT, value):
            raise TypeError(f"the config key {key} contradicts {argument}=: leave the key out")
    for key, value in [(key, declared[name]) for name, key in DECLARED.items()] + [("privacy.domain", domain)]:
        variable = "DPLODA_" + key.upper().replace(".", "_")
        if value is not None and os.environ.get(variable, str(value)) != str(value):
            raise ValueError(f"the environment's {variable} would override the synthesizer's arguments: unset it")
    for name, value in options.items():
        if name == "skip_checks":  # those of the keyword and of the key add up
            continue
        for key in [KEYS[name]] if name in KEYS else [f"data.{name}", f"data.transform.{name}"]:
            if value is not None and (other := lookup(keys, key)) not in (ABSENT, value) and not (name == "size" and other and max(other[1:]) == value):
                raise TypeError(f"the config key {key} would override {name}=: give only one of them")


def refuse_for_folders(keys: Config, options: Mapping[str, Any], has_groups: bool) -> None:
    """Images in memory reach the program under other names, and their groups must not be overridden."""
    data = keys.get("data") or {}
    for name in [*options, *data]:
        given = options.get(name) is not None or data.get(name) is not None
        if name in FOR_FOLDERS and given:
            raise TypeError(f"{name}= is for images in a folder: pass labels=, groups=, masks= or boxes=, with one value for each image")
        if has_groups and name.startswith("unit") and (given or name in data):
            raise TypeError(f"{name}= would override groups=: give only one of them")


def refuse_unknown(keys: Config, schema: Config, section: str = "") -> None:
    """The program never sees a key that is None, and so cannot refuse a misspelt one."""
    for key, value in keys.items():
        if "properties" in schema and key not in schema["properties"] and value is None:
            raise TypeError(f"there is no config key {section}{key}")
        if isinstance(value, dict):
            refuse_unknown(value, schema.get("properties", {}).get(key, {}), f"{section}{key}.")
