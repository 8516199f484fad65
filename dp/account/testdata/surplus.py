"""Prints surplus.csv: the largest μ² that a supply leaves after a demand, by Google's dp_accounting."""

import numpy as np
from dp_accounting import NeighboringRelation
from dp_accounting.pld import privacy_loss_distribution as pld

# Each side is q:sigma:steps, with ";" between phases.
CASES = [
    ("1:8.7:39;1:5.4:49;0.33:9.5:27", "1:7.75:36;1:4.85:49;0.33:8.46:27", 1e-10, "add-remove"),
    ("0.32:3.2:39;0.32:2:49;0.01:1.2:100", "0.32:2.6:36;0.32:1.7:49;0.01:1:100", 1e-10, "add-remove"),
    ("0.02:1.3:500", "0.02:0.9:450", 1e-9, "add-remove"),
    ("0.02:1.1:500", "1:0.8:1", 1e-8, "add-remove"),
    ("1:3:1", "0.1:1.2:200", 1e-9, "add-remove"),
    ("0.1:3:100", "0.2:2:60;1:4:1", 1e-9, "replace-one"),
]
EPSILONS = np.arange(0, 20, 0.05)


def step(q: float, sigma: float, adjacency: str) -> pld.PrivacyLossDistribution:
    relation = NeighboringRelation.REPLACE_ONE if adjacency == "replace-one" else NeighboringRelation.ADD_OR_REMOVE_ONE
    return pld.from_gaussian_mechanism(
        sigma, sampling_prob=q, value_discretization_interval=1e-3, neighboring_relation=relation
    )


def compose(side: str, adjacency: str) -> pld.PrivacyLossDistribution:
    total = pld.identity(1e-3)
    for phase in side.split(";"):
        q, sigma, steps = map(float, phase.split(":"))
        total = total.compose(step(q, sigma, adjacency).self_compose(int(steps)))
    return total


def curves(p: pld.PrivacyLossDistribution) -> np.ndarray:
    return np.array([pmf.get_delta_for_epsilon(EPSILONS) for pmf in (p._pmf_remove, p._pmf_add)])


print("demand,supply,slack,adjacency,surplus")
for demand, supply, slack, adjacency in CASES:
    asked = compose(demand, adjacency)
    limit = curves(compose(supply, adjacency)) + slack
    low, high = 0.0, 4.0
    for _ in range(14):
        mu2 = (low + high) / 2
        if (curves(asked.compose(step(1, mu2**-0.5, "add-remove"))) <= limit).all():
            low = mu2
        else:
            high = mu2
    print(f"{demand},{supply},{slack},{adjacency},{low:.4f}")
