"""Prints group.csv: ε of several units together, by Google's dp_accounting."""

import numpy as np
from dp_accounting.pld import privacy_loss_distribution as pld
from scipy import stats

# The events are q:sigma:steps, with ";" between phases. The last number is the spacing of the losses.
CASES = [
    ("0.0105:0.63:200", 3, 1e-5, "add-remove", 1e-2),
    ("0.01:1:2000", 2, 1e-6, "add-remove", 2e-3),
    ("0.001:2:1000", 5, 1e-9, "add-remove", 2e-4),
    ("0.02:1.5:300;1:20:10", 5, 1e-5, "add-remove", 5e-3),
    ("0.3:12:40;0.01:2:500", 20, 1e-5, "add-remove", 1e-2),
    ("0.9:6:3", 4, 1e-3, "add-remove", 2e-3),
    ("0.05:2:100", 3, 1e-5, "replace-one", 2e-3),
]


def replacing(sigma: float, weights: np.ndarray, spacing: float) -> pld.PrivacyLossDistribution:
    """dp_accounting has no mixtures on both sides, so this gives it the two densities on a grid."""
    y = np.arange(-len(weights) - 12 * sigma, len(weights) + 12 * sigma, sigma / 2000)
    sides = [sum(w * stats.norm.pdf(y, sign * i, sigma) for i, w in enumerate(weights)) for sign in (-1, 1)]
    lower, upper = (dict(enumerate(np.log(side / np.sum(side)))) for side in sides)
    # This constructor rounds every loss up, so it needs a far finer spacing.
    return pld.from_two_probability_mass_functions(lower, upper, value_discretization_interval=spacing / 100)


def step(q: float, sigma: float, units: int, adjacency: str, spacing: float) -> pld.PrivacyLossDistribution:
    if q == 1:
        return pld.from_gaussian_mechanism(sigma, sensitivity=units, value_discretization_interval=spacing)
    sampled = np.arange(units + 1)
    weights = stats.binom.pmf(sampled, units, q)
    if adjacency == "replace-one":
        return replacing(sigma, weights, spacing)
    return pld.from_mixture_gaussian_mechanism(sigma, sampled, weights, value_discretization_interval=spacing)


print("events,units,delta,adjacency,epsilon")
for events, units, delta, adjacency, spacing in CASES:
    phases = [tuple(map(float, phase.split(":"))) for phase in events.split(";")]
    total, *rest = (step(q, sigma, units, adjacency, spacing).self_compose(int(steps)) for q, sigma, steps in phases)
    for other in rest:
        total = total.compose(other)
    print(f"{events},{units},{delta},{adjacency},{total.get_epsilon_for_delta(delta):.6f}", flush=True)
