"""Shows the program's JSON events as progress bars."""

import json
import sys
import warnings
from collections.abc import Sequence
from contextlib import closing
from typing import Any

from dploda.program import StrPath, execute


def call(args: Sequence[StrPath], bars: bool, show_private: bool = False) -> str:
    """Runs `dploda ARGS --json` with its progress shown, and returns its standard output."""
    with closing(Progress(bars)) as progress:
        return execute([*args, "--json"], progress.show, show_private)


class Progress:
    """One bar for each stage. Notes, which may be warnings, are printed even without bars."""

    def __init__(self, bars: bool) -> None:
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", "IProgress not found")  # a bar of text will do
            from tqdm.auto import tqdm
        self.tqdm = tqdm
        self.bars = bars
        self.bar: Any = None
        self.stage = ""

    def show(self, line: str) -> None:
        if not line.startswith('{"event":'):
            return  # an error, which the exception carries, or advice for the command line
        event = json.loads(line)
        if "text" in event:
            self.tqdm.write(event["text"], file=sys.stderr)
        elif event["event"] == "stage":
            self.close()
            self.stage = event["stage"]
        elif event["event"] == "progress" and self.bars:
            self.advance(event)

    def advance(self, event: dict[str, Any]) -> None:
        if self.bar is None or self.bar.total != event["total"]:
            self.close()
            # No elapsed time or rate: a notebook is saved with its output, and these depend on the data.
            self.bar = self.tqdm(desc=self.stage or event["stage"], total=event["total"], initial=event["done"], unit=event["unit"],
                                 bar_format="{l_bar}{bar}| {n_fmt}/{total_fmt} {unit}{postfix}")
        notes = []
        if "epsilon" in event:
            notes.append(f"ε {event['epsilon']:.2f}")
        if event.get("left", 0) >= 60:
            notes.append(f"{event['left'] / 60:.0f} min left")
        self.bar.set_postfix_str(", ".join(notes), refresh=False)
        self.bar.update(event["done"] - self.bar.n)

    def close(self) -> None:
        if self.bar is not None:
            self.bar.close()
            self.bar = None
