"""Synthetic images under differential privacy: a wrapper around the dploda program."""

from dploda import program
from dploda.classifier import Classifier, Predictions
from dploda.cluster import Cluster
from dploda.monai_base import save_monai_base
from dploda.program import Error, Interrupted, command
from dploda.results import Agreement, Budget, DiceScore, LabelScore, Plan, Preview, Score
from dploda.sampler import Samples
from dploda.share import Dataset, Share, run
from dploda.site import Site
from dploda.sweeps import compare
from dploda.synthesizer import Synthesizer

__all__ = [
    "Agreement", "Budget", "Classifier", "Cluster", "Dataset", "DiceScore", "Error", "Interrupted", "LabelScore", "Plan", "Predictions", "Preview",
    "Samples", "Score", "Share", "Site", "Synthesizer", "command", "compare", "run", "save_monai_base",
]

__version__: str


def __getattr__(name: str) -> str:
    if name == "__version__":  # on demand, so that importing the package starts no process
        return str(program.query("version", "--device=cpu")["version"])
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
