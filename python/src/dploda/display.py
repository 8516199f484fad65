"""How a preview and a finished run look in a notebook. Of a run, only files of share/ are read."""

import base64
import html
import json
from collections.abc import Iterable
from decimal import ROUND_CEILING, Decimal
from pathlib import Path
from typing import Any

from dploda.results import Preview, Score

UNITS = {"image": "one image: a person with several is protected less", "group": "one group, with all its images"}


def share_html(folder: Path) -> str:
    report, picture = folder / "report.json", folder / "samples.png"
    rows = report_rows(json.loads(report.read_bytes())) if report.exists() else {}
    if rows and (statement := folder / "privacy.json").exists():
        rows["protects"] = UNITS[json.loads(statement.read_bytes())["unit"]]
    return table(rows.items()) + (png(picture.read_bytes(), "samples of each class") if picture.exists() else "")


def preview_html(preview: Preview) -> str:
    plan = preview.plan
    rows = [("would spend", f"ε {plan.epsilon:g} at δ {plan.delta:g}, of the data domain {preview.domain}"), ("protects", UNITS[preview.unit]),
            *([("classes", ", ".join(preview.class_names))] if preview.class_names else []),
            *(("label", f"{a['column']} ({a['kind']}): {', '.join(map(str, a.get('values') or a['bins']))}") for a in preview.attributes),
            *([("categories", ", ".join(preview.kinds))] if preview.kinds else []),
            ("forecast", plan.problem or plan.advice), *(("warning", text) for text in preview.warnings)]
    if preview.contact_sheet is None:
        return table([*rows, ("real images", "contact_sheet=True shows some of each class")])
    return table([*rows, ("real images", "PRIVATE: clear this output before the notebook is shared")]) + png(preview.contact_sheet, "real images of each class")


def table(rows: Iterable[tuple[str, str]]) -> str:
    left = 'style="text-align: left"'
    return "<table>" + "".join(f"<tr><th {left}>{key}</th><td {left}>{html.escape(value)}</td></tr>" for key, value in rows) + "</table>"


def png(content: bytes, description: str) -> str:
    return f'<img alt="{description}" style="max-width: 100%" src="data:image/png;base64,{base64.b64encode(content).decode()}">'


def report_rows(report: dict[str, Any]) -> dict[str, str]:
    rows = {"run": report["name"], "privacy": "none: the run was in test mode"}
    if report["epsilon_spent"] is not None:
        spent = Decimal(str(report["epsilon_spent"])).quantize(Decimal("0.001"), ROUND_CEILING)
        rows["privacy"] = f"ε {spent} spent of {report['epsilon_budget']:g}, at δ {report['delta']:g}"
    if "failure" in report:
        rows["the run failed"] = f"the images are {report['failure']['images']}"
    if report.get("ended_short"):
        rows["ended early"] = ", ".join(f"{p['phase']} after {p['steps']} of {p['steps_planned']} steps" for p in report["ended_short"])
    score = Score.from_report(report)
    if score and (d := score.segmentation):
        rows["Dice on real images"] = d.verdict if d.dice is None else f"{d.dice:.2f} ± {d.error:.2f}: {d.verdict}"
    rows |= score_rows(score)
    for name, label in (score.labels if score else {}).items():
        rows[f"label {name}"] = label.verdict + ("" if label.auc is None else f"; AUC {label.auc:.2f} ± {label.error:.2f}")
    return rows


def score_rows(score: Score | None) -> dict[str, str]:
    title = "accuracy on real images"
    if score and (score.labels or score.segmentation) and not score.recall and score.accuracy is None:
        return {}
    if score is None or score.accuracy is None:
        return {title: "not measured" if score is None else "too few were held out to measure it"}
    rows = {}
    if score.balanced_accuracy is not None:
        measured = sum(recall is not None for recall in score.recall.values())
        rows[f"balanced {title}"] = f"{score.balanced_accuracy:.1%}, over {measured} of {len(score.recall)} classes"
    elif score.recall:
        rows[f"balanced {title}"] = "not measured: fewer than two classes had enough held-out units"
    rows[title] = f"{score.accuracy:.1%}"
    if score.interval:
        rows[title] += f" ({score.interval[0]:.0%} to {score.interval[1]:.0%})"
    elif score.error:
        rows[title] += f" ± {score.error:.1%}"
    if score.majority_accuracy is not None:
        rows["always answering the largest class"] = f"{score.majority_accuracy:.1%}"
    return rows
