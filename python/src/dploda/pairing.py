"""Gives each image its label or group: by key where there are keys, and else by position."""

import os
from collections.abc import Mapping, Sequence
from pathlib import PurePath
from typing import Any


def per_image(values: Any, keyword: str, data: Any, paths: Sequence[str | None]) -> list[Any]:
    """Returns the values in the order of data, whose images have these paths."""
    return [scalar(value) for value in aligned(values, keyword, data, paths)]


def aligned(values: Any, keyword: str, data: Any, paths: Sequence[str | None]) -> list[Any]:
    """per_image for values that stay as they are."""
    if isinstance(values, set | frozenset) or not hasattr(values, "__len__"):
        raise TypeError(f"{keyword} must be a sequence with one value for each image, a dict, or the name of a column, not a {type(values).__name__}")
    if isinstance(values, Mapping):
        keys, items = list(values), list(values.values())
    elif hasattr(values, "iloc"):
        keys, items = list(values.index), list(values.to_numpy())
    else:
        keys, items = None, list(values)
    order = range(len(items)) if keys is None else positions(keys, keyword, data, paths, isinstance(values, Mapping))
    if len(order) != len(paths):
        raise ValueError(f"{keyword} and images differ in length")
    return [items[i] for i in order]


def positions(keys: list[Any], keyword: str, data: Any, paths: Sequence[str | None], is_dict: bool) -> Sequence[int]:
    """For each image, the position of its key."""
    counted = list(range(len(paths)))
    index = list(data.index) if hasattr(data, "iloc") else counted
    if keys == index:
        return counted
    place = {key: i for i, key in enumerate(keys)}
    by_path = {os.path.normpath(key): i for i, key in enumerate(keys) if isinstance(key, str | os.PathLike)}
    if len(by_path) == len(keys) and all(path and os.path.normpath(path) in by_path for path in paths):
        return [by_path[os.path.normpath(str(path))] for path in paths]
    same_keys = len(place) == len(keys) == len(index) and set(index) == set(place)
    # Beside images that are merely counted, a Series may have been shuffled with them or without them.
    if same_keys and (is_dict or index != counted):
        return [place[key] for key in index]
    if is_dict:
        raise ValueError(f"the keys of the dict {keyword} must be the images' paths, their index or their positions, and none may be missing")
    files, named = [stem(path) for path in paths], [stem(key) for key in keys]
    if same_keys or hasattr(data, "iloc") or (files != named and set(files) & set(named) - {None}):
        raise ValueError(f"the index of {keyword} differs from that of the images, in its values or their order: give both the same index or, "
                         f"if they belong together by position, pass {keyword}.to_numpy()")
    return range(len(keys))  # the images have no keys to hold these against


def stem(path: Any) -> str | None:
    return PurePath(path).stem if isinstance(path, str | os.PathLike) else None


def refuse_other_orders(labels: Any, groups: Any, data: Any) -> None:
    """Two Series that are paired with the images by position must have their common rows in the same places."""
    if hasattr(labels, "iloc") and hasattr(groups, "iloc") and not hasattr(data, "iloc"):
        first, second = list(labels.index), list(groups.index)
        if first != second and set(first) == set(second):
            raise ValueError("labels and groups have the same index in different orders: bring both into the order of the images")


def scalar(value: Any) -> Any:
    """Unwraps numpy and torch values, and rows of one element."""
    value = value.tolist() if hasattr(value, "tolist") else value
    value = value[0] if isinstance(value, list) and len(value) == 1 else value
    return value.decode(errors="backslashreplace") if isinstance(value, bytes) else value
