"""`dploda compare` with dictionaries and a data frame."""

import json
import os
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from dploda import config as configs
from dploda.program import StrPath, flags
from dploda.progress import call


def compare(config: StrPath | Mapping[str, Any], sweep: Mapping[str, Any] | None = None, *, out: StrPath, seeds: int | Iterable[int] | None = None,
            progress: bool = True, show_private: bool = False, **options: Any) -> Any:
    """Makes a run for each combination of values and each seed, and returns a pandas DataFrame with a row for each combination.

    On private images every run spends its epsilon. The same call resumes, and keeps the runs that are done. The tables
    and plots are in out/share.

    Args:
        config: a run's config as `dploda init` wrote it, or its keys in a dict. Without sweep and seeds it is a comparison's.
        sweep: the values of each key, such as {"adapter.rank": [2, 4], "privacy": {"epsilon": [1, 10]}}.
        seeds: the number of runs for each combination, 3 by default, or a list of their seeds.
        **options: flags of `dploda compare`, such as data=, state= or cluster=. dry_run=True returns the plan, and spends nothing.
    """
    import pandas

    axes = []
    for key, values in configs.flat(dict(sweep or {})).items():
        if isinstance(values, str) or not isinstance(values, Iterable):
            raise TypeError(f"the sweep of {key} must be a list of values, not {values!r}")
        axes.append(key.replace("__", ".") + "=" + json.dumps(configs.plain(list(values)), ensure_ascii=False)[1:-1])
    seeds_text = json.dumps(configs.plain(list(seeds))) if isinstance(seeds, Iterable) and not isinstance(seeds, str) else seeds
    with tempfile.TemporaryDirectory() as scratch:
        if isinstance(config, str | os.PathLike):
            path = Path(config).expanduser()
        else:
            configs.write(path := Path(scratch, "run.yaml"), configs.without_none(configs.from_keywords(config)))
        given = {"out": Path(out).expanduser(), "sweep": axes, "seeds": seeds_text, "measure": False} | options
        rows = json.loads(call(["compare", path, *flags(given)], progress, show_private))["rows"]
    return pandas.DataFrame([record(row) for row in rows])


def record(row: dict[str, Any]) -> dict[str, Any]:
    setting = row.get("values") or {key: row[key] for key in ("method", "epsilon", "share")}
    if "seeds" in row:
        outcome = {key: row.get(key, float("nan")) for key in ("mean", "deviation")} | {"accuracies": [seed.get("accuracy") for seed in row["seeds"]]}
    else:
        outcome = {key: row.get(key) for key in ("cells_left", "hours")}
    return setting | outcome | {key: row.get(key) for key in ("trained_parameters", "batch", "steps", "learning_rate", "problem")}
