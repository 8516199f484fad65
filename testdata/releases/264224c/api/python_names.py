"""Holds the importable package dploda against python.txt; with --write, prints that file anew.

Every name must be there. A function may gain parameters that have defaults, after those it had, and
optional keywords anywhere: these have a line each.
"""
import dataclasses
import inspect
import pathlib
import sys

import dploda
import numpy


def forms(name, f):
    """Its signature, and then those without more and more of its last optional parameters; then its optional keywords."""
    ps = [p.replace(annotation=p.empty) for p in inspect.signature(f).parameters.values()]
    keywords = [p for p in ps if p.kind is p.KEYWORD_ONLY]
    head, rest = [p for p in ps if p.kind < p.KEYWORD_ONLY], [p for p in ps if p.kind is p.VAR_KEYWORD]
    needed, found = [p for p in keywords if p.default is p.empty], []
    while True:
        found += [f"{name}{inspect.Signature(head + needed + tail)}" for tail in (rest, [])]
        if not head or head[-1].default is head[-1].empty and head[-1].kind is not head[-1].VAR_POSITIONAL:
            break
        head.pop()
    yield found
    yield from ([f"{name} takes {p}"] for p in keywords if p not in needed)

def names():
    for name in dploda.__all__:
        thing = getattr(dploda, name)
        if callable(thing):
            yield from forms(name, thing)
        if inspect.isclass(thing):
            yield from ([f"{name} is a {base.__name__}"] for base in thing.__mro__[1:-1])
            for member, f in inspect.getmembers(thing, inspect.isfunction):
                if member[0] != "_" or member in ("__len__", "__getitem__"):
                    yield from forms(f"{name}.{member}", f)
        if dataclasses.is_dataclass(thing):
            yield from ([f"{name}.{field.name}"] for field in dataclasses.fields(thing))
    samples = dploda.Samples(numpy.zeros((1, 1, 1, 1), "uint8"), numpy.zeros(1, "int64"), None, None)
    synthesizer = dploda.Synthesizer("a", epsilon=1, nominal_size=1, class_names=["a"], state=".")  # writes nothing
    for one in dploda.Dataset(samples), dploda.Share("."), dploda.Error("", 1, ""), dploda.Interrupted("", 1, ""), synthesizer:
        yield from ([f"{type(one).__name__}.{a}"] for a in dir(one) if a[0] != "_" and not callable(inspect.getattr_static(one, a)))

if sys.argv[1:] == ["--write"]:
    print("\n".join(sorted(each[0] for each in names())))
else:
    have = {form for each in names() for form in each}
    want = pathlib.Path(__file__).with_name("python.txt").read_text().splitlines()
    gone = [line for line in want if line not in have]
    print(*(f"gone or changed: {line}" for line in gone), f"{len(want) - len(gone)} passed, {len(gone)} failed", sep="\n")
    sys.exit(bool(gone))
