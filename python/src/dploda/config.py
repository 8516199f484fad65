"""Applies keywords to the config that `dploda init` wrote. The program validates the result."""

import hashlib
import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

Config = dict[str, Any]


def from_keywords(keywords: Mapping[str, Any]) -> Config:
    """Nests keys such as finetune__steps and "finetune.steps"."""
    config: Config = {}
    for key, value in plain(keywords).items():
        for part in reversed(key.replace("__", ".").split(".")):
            value = {part: value}
        if merge(config, value) != merge(value, config):
            raise TypeError(f"{key}= contradicts another keyword: give each config key once")
        config = merge(config, value)
    return config


def flat(config: Config, section: str = "") -> dict[str, Any]:
    """Undoes from_keywords, with dots."""
    return {path: leaf for key, value in config.items()
            for path, leaf in (flat(value, f"{section}{key}.") if isinstance(value, dict) else {section + key: value}).items()}


def plain(value: Any) -> Any:
    """Converts paths, tuples and numpy values to what JSON holds."""
    return json.loads(json.dumps(value, default=lambda v: v.tolist() if hasattr(v, "tolist") else os.fspath(v)))


def merge(config: Config, changes: Config) -> Config:
    return config | {key: merge(config[key], value) if isinstance(value, dict) and isinstance(config.get(key), dict) else value
                     for key, value in changes.items()}


def without_none(config: Config) -> Config:
    return {key: without_none(value) if isinstance(value, dict) else value for key, value in config.items() if value is not None}


def fingerprint(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


def read(path: Path) -> Config:
    from ruamel.yaml import YAML  # PyYAML would read 1e-05 as a string

    return dict(YAML(typ="safe", pure=True).load(path))


def write(path: Path, config: Config) -> None:
    """Stores JSON, which is YAML too, whole or not at all."""
    with open(partial := path.with_suffix(".partial"), "w", encoding="utf-8") as file:
        json.dump(config, file, indent=2, ensure_ascii=False)
        file.flush()
        os.fsync(file.fileno())
    partial.replace(path)
