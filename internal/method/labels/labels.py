"""Draws the labels of an exported pipeline's images from the labels.safetensors of a dploda run."""

from typing import Any

import torch


def link(job: Any, tensors: dict[str, torch.Tensor], settings: dict[str, Any]) -> None:
    """Sets the job's attributes [image, attribute] and labels, given its where, and its classes unless the caller gave some."""
    table = settings["table"]
    attributes = table["attributes"]
    probabilities = tensors["probabilities"].double().split([len(a["values"]) for a in attributes], 2)
    given = conditions(table, job.where)
    likelihoods = torch.ones_like(probabilities[0][..., 0])  # [class, component]
    for a, p in zip(attributes, probabilities, strict=True):
        if a["name"] in given:
            likelihoods = (likelihoods * p[..., given[a["name"]]].clamp(min=settings["min_probability"])).clamp(min=settings["min_likelihood"])

    def choose(weights: torch.Tensor, name: str | None = None) -> torch.Tensor:
        if name in given:
            return torch.full((job.count,), given[name])
        sums = weights.cumsum(-1)
        return (sums < torch.special.ndtr(job.randn(job.count, 1).double()) * sums[..., -1:]).sum(1)

    if job.classes is None:
        job.classes = choose(tensors["class_counts"] * likelihoods.sum(1), table["class_column"])
    elif table["class_column"] in given:
        raise ValueError("where= chooses the class: leave class_labels out")
    components = choose(likelihoods[job.classes])
    job.attributes = torch.stack([choose(p[job.classes, components], a["name"]) for a, p in zip(attributes, probabilities, strict=True)], 1)
    job.labels = [cells(table, k, row) for k, row in zip(job.classes.tolist(), job.attributes.tolist(), strict=True)]


def conditions(table: dict[str, Any], where: dict[str, Any]) -> dict[str, int]:
    """The index of each value that is asked for."""
    values = {a["name"]: a["values"] for a in table["attributes"]}
    if table["class_column"]:
        values[table["class_column"]] = table["classes"]
    for name, value in where.items():
        if str(value) not in values.get(name, []):
            raise ValueError(f"where= cannot give {name!r} the value {value!r}: the labels and their values are {values}")
    return {name: values[name].index(str(value)) for name, value in where.items()}


def cells(table: dict[str, Any], k: int, row: list[int]) -> dict[str, str]:
    """An image's line of metadata.csv."""
    line = {table["class_column"]: table["classes"][k]} if table["class_column"] else {}
    pairs = list(zip(table["attributes"], row, strict=True))
    for a, value in pairs:
        if items := a.get("list"):
            line[items["column"]] = items["separator"].join(b["name"] for b, has in pairs if has and b.get("list") == items) or items["none"]
        else:
            line[a["name"]] = a["values"][value]
    return line
