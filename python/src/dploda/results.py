"""The program's answers as typed values."""

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Plan:
    """What a run would cost and give, as `dploda plan` forecasts it."""

    epsilon: float
    delta: float
    unit: str  # what is protected: "image" or "group"
    verdict: str
    advice: str
    problem: str | None  # why there can be no such run; then the figures are None
    noise_multiplier: float | None
    steps: int | None
    memory_bytes: int | None
    hours: float | None  # on this machine; None unless it was measured
    notes: tuple[str, ...]
    details: dict[str, Any] = field(repr=False, compare=False)  # all of `dploda plan --json`

    @classmethod
    def from_json(cls, forecast: dict[str, Any]) -> Plan:
        row = forecast["rows"][0]
        return cls(row["epsilon"], forecast["delta"], forecast["unit"], row["verdict"], row["advice"], row.get("problem"),
                   row.get("noise_multiplier"), row.get("steps"), row.get("memory_bytes"), row.get("hours", {}).get("total"),
                   tuple(forecast["notes"]), forecast)


@dataclass(frozen=True)
class Preview:
    """How fit would read the images. Only the contact sheet shows or names any of them."""

    class_names: tuple[str, ...]
    unit: str  # what is protected: "image" or "group"
    domain: str
    warnings: tuple[str, ...]
    plan: Plan
    contact_sheet: bytes | None = field(repr=False)  # a PNG file of real images, if it was asked for
    attributes: tuple[dict[str, Any], ...] = ()  # the labels beside the class, as data.attributes declares them
    kinds: tuple[str, ...] = ()  # of region, if masks or boxes are read

    def _repr_html_(self) -> str:
        from dploda.display import preview_html  # which imports this module

        return preview_html(self)


@dataclass(frozen=True)
class Agreement:
    """A joint run, as a site looks at it before it approves. Printing it shows all of it."""

    code: str  # a hash of the sites' keys and settings, to compare with each other site
    approved: bool
    sites: tuple[str, ...]
    trusted: int  # how many must add their part of the noise and keep it secret
    epsilon: float
    delta: float
    epsilon_at_two_sites: float  # for a person who is a unit at two
    class_names: tuple[str, ...]  # of all sites together
    gain: float  # the signal over the noise, as a multiple of this site's alone
    text: str = field(repr=False, compare=False)

    @classmethod
    def from_json(cls, shown: dict[str, Any], spec: dict[str, Any], text: str) -> Agreement:
        return cls(shown["agreement_code"], shown["approved"], tuple(shown["names"]), shown["trusted"], spec["privacy"]["epsilon"], spec["privacy"]["delta"],
                   shown["epsilon_at_two_sites"], tuple(spec["sites"]["classes"]), shown["gain"], text)

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class Budget:
    """A data domain's privacy budget, as the ledger has it."""

    domain: str
    epsilon: float  # of all runs together
    delta: float | None  # None until the domain is registered, unless it was given
    epsilon_spent: float | None  # of several runs, as the budget counts them; None if it has no bound
    fraction_left: float  # of the budget, from 0 to 1; what is left is no difference of ε
    runs: int

    @classmethod
    def from_json(cls, domain: dict[str, Any]) -> Budget:
        left = domain["left"]["fraction"] if "left" in domain else 0.0  # a public domain serves one run
        return cls(domain["domain"], domain["epsilon"], domain["delta"], domain["epsilon_spent"], left, len(domain["runs"]))


@dataclass(frozen=True)
class LabelScore:
    """Whether the synthetic images carry one of several labels. The class has a verdict alone."""

    verdict: str  # "carried", "follows from the class", "not carried", "too few held-out units to tell" or "not measured"
    auc: float | None = None  # on real images, within a class
    error: float | None = None  # of auc
    auc_by_class_alone: float | None = None

    @classmethod
    def from_json(cls, row: dict[str, Any]) -> LabelScore:
        auc = row.get("auc", {})
        return cls(row["verdict"], auc.get("value"), auc.get("error"), row.get("auc_by_class_alone", {}).get("value"))


@dataclass(frozen=True)
class DiceScore:
    """How a segmenter that learned from the synthetic pairs does on real ones. None stands for a figure that the noise hides."""

    verdict: str  # "better than a fixed mask", "hardly better than a fixed mask, or worse" or "too few held-out units to tell"
    dice: float | None = None
    error: float | None = None  # of dice
    dice_of_fixed_mask: float | None = None
    kinds: dict[str, float | None] = field(default_factory=dict)  # the Dice of each, if there are several

    @classmethod
    def from_json(cls, part: dict[str, Any]) -> DiceScore:
        dice = part.get("dice", {})
        return cls(part["verdict"], dice.get("value"), dice.get("error"), part.get("dice_of_fixed_mask", {}).get("value"),
                   {kind["name"]: kind.get("dice", {}).get("value") for kind in part.get("kinds", [])})


@dataclass(frozen=True)
class Score:
    """How the run's classifier does on held-out real images. None stands for a figure that the noise hides."""

    accuracy: float | None
    error: float | None = None  # of accuracy, as report.json has it
    balanced_accuracy: float | None = None  # the mean of the recalls
    majority_accuracy: float | None = None  # of always answering the largest class
    recall: dict[str, float | None] = field(default_factory=dict)
    labels: dict[str, LabelScore] = field(default_factory=dict)  # of a run with several; without a class it has no accuracy
    segmentation: DiceScore | None = None  # of a run with masks or boxes
    interval: tuple[float, float] | None = None  # of accuracy, at 99 %, for the noise and the size of the test set
    private_classifier: Score | None = None  # on the same images, in a run that has one beside its synthetic images

    @classmethod
    def from_report(cls, report: dict[str, Any]) -> Score | None:
        labels = {row["name"]: LabelScore.from_json(row) for row in report.get("labels", [])}
        dice = DiceScore.from_json(report["segmentation"]) if "segmentation" in report else None
        if "score" not in report:
            measured = "classifier_accuracy" in report or dice or any(label.verdict != "not measured" for label in labels.values())
            return cls(report.get("classifier_accuracy"), labels=labels, segmentation=dice) if measured else None
        score = report["score"]
        by_class = score.get("by_class", {})
        return cls(score.get("accuracy"), score.get("error"), by_class.get("balanced_accuracy"), by_class.get("majority_accuracy"),
                   {c["name"]: c.get("recall") for c in by_class.get("classes", [])}, labels, dice,
                   tuple(score["interval"]) if "interval" in score else None,
                   cls.from_report({"score": score["private_classifier"]}) if "private_classifier" in score else None)
