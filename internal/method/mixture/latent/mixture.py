"""Diffusion that starts from the mixture.safetensors of a dploda run, in PyTorch."""

import math
from collections.abc import Callable
from typing import Any, NamedTuple

import torch
from torch.nn import functional as F

MIN_AMPLITUDE, MIN_EDGE = 0.003, 0.02  # were added to a band's and to an edge amplitude before the logarithm
START_STEPS, GUIDE_STEPS, EDGE_RATE, OUTLINE = 16, 2, 0.08, 3
QUANTILES = 16
POSE, MAX_AFFINE = 6, 0.45  # the numbers of a pose, and their bound
AXIS_GAIN, OUTLINE_SURPLUS = 2, 3  # of a mixture whose images were rotated
MIN_RECTILINEARITY, FULL_RECTILINEARITY = 0.12, 0.27  # between which a sample turns into a mosaic
MOSAIC_RECTANGLES, MAX_MOSAIC_SHARE, MOSAIC_SPREAD = 16, 0.8, 0.25
LAST_NOISE, VISIBLE_NOISE = 0.15, 0.06  # the last step is at this share of the first one's noise, or at this noise


def dct_matrix(n: int) -> torch.Tensor:
    k = torch.arange(n)[:, None]
    return torch.cos(math.pi * k * (2 * k.T + 1) / (2 * n)) * ((k + 1).clamp(max=2) / n).sqrt()


def bilinear(n: int, cells: int) -> torch.Tensor:
    """The weights [n, cells] with which n positions interpolate between the centres of cells."""
    at = ((torch.arange(n) + 0.5) * cells / n - 0.5).clamp(0, cells - 1)
    return (1 - (at[:, None] - torch.arange(cells)).abs()).clamp(min=0)


def measure_edges(plane: torch.Tensor, cells: int) -> tuple[torch.Tensor, torch.Tensor]:
    """The differences of planes [n, height, width] in four orientations, and the logarithms [n, 4, cells, cells] of their amplitudes."""
    a, b, c, d = plane[:, :-1, :-1], plane[:, :-1, 1:], plane[:, 1:, :-1], plane[:, 1:, 1:]
    flux = torch.stack([d - c, d - b, d - a, c - b], 1)
    rows, columns = (weights / weights.sum(0).clamp(min=1e-6) for weights in (bilinear(n, cells) for n in flux.shape[2:]))
    return flux, (rows.T @ flux.abs() @ columns + MIN_EDGE).log()


def edge_correction(plane: torch.Tensor, target: torch.Tensor, smooth: bool) -> torch.Tensor:
    """One step of planes [n, height, width] toward the logarithms [n, 4, cells, cells] of edge amplitudes."""
    if min(plane.shape[1:]) < 2:
        return torch.zeros_like(plane)
    flux, have = measure_edges(plane, target.shape[2])
    rows, columns = (bilinear(n, target.shape[2]) for n in flux.shape[2:])
    gain = rows @ (target - have).clamp(-1, 1) @ columns.T
    limit = rows @ (smooth * OUTLINE * target.clamp(max=4).exp()) @ columns.T
    h, v, p, q = (EDGE_RATE * gain * torch.where(gain < 0, flux.clamp(-limit, limit), flux)).unbind(1)
    return F.pad(-p, (0, 1, 0, 1)) + F.pad(-v - q, (1, 0, 0, 1)) + F.pad(q - h, (0, 1, 1, 0)) + F.pad(h + v + p, (1, 0, 1, 0))


def halve(plane: torch.Tensor) -> torch.Tensor:
    n, height, width = plane.shape
    return plane[:, : height // 2 * 2, : width // 2 * 2].reshape(n, height // 2, 2, width // 2, 2).mean((2, 4))


def edge_grids(edges: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
    """Edge amplitudes [n, 4, cells, cells] at full and at half resolution."""
    n, cells = len(edges), next(c for c in range(1, 8) if 4 * (c**2 + max(c // 2, 1) ** 2) == edges.shape[1])
    return edges[:, : 4 * cells**2].reshape(n, 4, cells, -1), edges[:, 4 * cells**2 :].reshape(n, 4, max(cells // 2, 1), -1)


def edges_at_level(plane: torch.Tensor, before: torch.Tensor) -> torch.Tensor:
    """The edge amplitudes of a rotated brightness, with the mean of those from before at each resolution."""
    parts = []
    for level, old in zip((plane, halve(plane)), edge_grids(before), strict=True):
        new = measure_edges(level, old.shape[2])[1].flatten(1)
        parts.append(new + (old.flatten(1) - new).mean(1, keepdim=True))
    return torch.cat(parts, 1)


def match_edges(plane: torch.Tensor, edges: torch.Tensor, steps: int, smooth: bool) -> torch.Tensor:
    """Sharpens the brightness, and may smooth it, toward its edge amplitudes at full and at half resolution."""
    _, height, width = plane.shape
    fine, coarse = edge_grids(edges)
    for _ in range(steps):
        change = edge_correction(halve(plane), coarse, smooth).repeat_interleave(2, 1).repeat_interleave(2, 2)
        plane = plane + edge_correction(plane, fine, smooth) + F.pad(change, (0, width % 2, 0, height % 2))
    return plane


def match_palette(planes: torch.Tensor, palette: torch.Tensor) -> torch.Tensor:
    """Gives planes [n, channels, height, width] the mean colours [n, channels, quantiles] by rank of brightness."""
    x = planes.flatten(2)
    area, n = x.shape[2], palette.shape[2]
    ranked = x.gather(2, x[:, :1].argsort(dim=2, stable=True).expand_as(x))
    have = torch.stack([ranked[:, :, q * area // n : (q + 1) * area // n].mean(2) for q in range(n)], 2)
    knots = have[:, 0] + ((have[:, 0, -1:] - have[:, 0, :1]) / (20 * n) + 1e-4) * (torch.arange(n) - (n - 1) / 2)
    shifts = palette - have
    shares = ((x[:, :1] - knots[:, :-1, None]) / knots.diff()[:, :, None]).clamp(0, 1)  # of each interval that lies below a pixel
    return (x + shifts[:, :, :1] + shifts.diff() @ shares).reshape(planes.shape)


def match_bands(x: torch.Tensor, bands: torch.Tensor, amplitudes: torch.Tensor, noise: torch.Tensor, surplus: float) -> torch.Tensor:
    """Scales each band of coefficients down to its amplitude, or adds noise if it has less even at surplus times its power."""
    x, powers = x.clone(), ((2 * amplitudes.clamp(max=4)).exp() - MIN_AMPLITUDE**2).clamp(min=0)
    for band in range(powers.shape[1]):
        inside = bands == band
        have, want = x[:, inside].square().mean(1, keepdim=True), powers[:, band, None]
        keep, add = torch.where(have > want, want / have, 1).sqrt(), (want - surplus * have).clamp(min=0).sqrt()
        x[:, inside] = keep * x[:, inside] + add * noise[:, inside]
    return x


def warp(planes: torch.Tensor, maps: torch.Tensor) -> torch.Tensor:
    return F.grid_sample(planes, F.affine_grid(maps, list(planes.shape), False), "bicubic", "border", False)


def rotations(axial: torch.Tensor, z: torch.Tensor) -> torch.Tensor:
    """Random ones [n, 2, 3] from normal numbers [n, 4]; axial is the share along the axes or, below 0, the diagonals."""
    free = z[:, :2]
    snapped = torch.where(axial[:, None] < 0, free.sign(), free * (free.abs() >= free.flip(1).abs()))
    x, y = F.normalize(torch.where(((-z[:, 2:].square().sum(1) / 2).exp() < axial.abs())[:, None], snapped, free)).unbind(1)
    return F.pad(torch.stack([y, x, -x, y], 1).reshape(-1, 2, 2), (0, 1))


def best_split(planes: torch.Tensor) -> tuple[float, tuple[torch.Tensor, ...]]:
    """The most squared error that one cut of planes [channels, height, width] saves in the first, and views of both halves."""
    best: tuple[float, tuple[torch.Tensor, ...]] = (0.0, (planes,))
    for axis in (1, 2):
        means = planes[0].mean(2 - axis)
        if (n := len(means)) > 1:
            before, sums = torch.arange(1, n), means.cumsum(0)[:-1]
            gains = (sums / before - (means.sum() - sums) / (n - before)).square() * before * (n - before) * planes[0].numel() / n**2
            if gains.max() > best[0]:
                best = float(gains.max()), planes.tensor_split([int(gains.argmax()) + 1], axis)
    return best


def blend_mosaic(planes: torch.Tensor, share: float) -> None:
    """Moves planes [channels, height, width], in place, toward their means over the leaves of a regression tree of the first."""
    leaves = [best_split(planes)]
    while len(leaves) < MOSAIC_RECTANGLES and max(gain for gain, _ in leaves) > 0:
        _, halves = leaves.pop(max(range(len(leaves)), key=lambda i: leaves[i][0]))
        leaves += map(best_split, halves)
    for _, parts in leaves:
        mean = torch.cat([part.flatten(1) for part in parts], 1).mean(1)[:, None, None]
        for part in parts:
            part.lerp_(mean, share)


def posed(planes: torch.Tensor, pose: torch.Tensor) -> torch.Tensor:
    """Moves planes [n, channels, height, width] from their class's template into the poses [n, 6]."""
    affine = (pose / (2 * math.sqrt(planes[0, 0].numel()))).clamp(-MAX_AFFINE, MAX_AFFINE)
    return warp(planes, torch.linalg.inv(torch.eye(3) + F.pad(affine, (0, 3)).reshape(-1, 3, 3))[:, :2])


class Start(NamedTuple):
    """Samples of a mixture, and the features toward which they guide diffusion."""

    values: torch.Tensor  # [n, channels, height, width]
    edges: torch.Tensor
    palette: torch.Tensor

    def part(self, rows: slice) -> "Start":
        return Start(*(tensor[rows] for tensor in self))


def match(
    mixture: dict[str, torch.Tensor], planes: torch.Tensor, edges: torch.Tensor, palette: torch.Tensor, steps: int, smooth: bool,
) -> torch.Tensor:
    """The images of planes in the principal colours, moved toward these features."""
    planes = torch.cat([match_edges(planes[:, 0], edges, steps, smooth)[:, None], planes[:, 1:]], 1)
    return torch.einsum("ncyx,cd->ndyx", match_palette(planes, palette), mixture["colours"]) * math.sqrt(planes.shape[1])


def planes_of(mixture: dict[str, torch.Tensor], images: torch.Tensor) -> torch.Tensor:
    return torch.einsum("ndyx,cd->ncyx", images, mixture["colours"]) / math.sqrt(images.shape[1])


def guide(mixture: dict[str, torch.Tensor], start: Start, estimate: torch.Tensor) -> torch.Tensor:
    """Moves the network's estimate toward the start's edge amplitudes and palette."""
    return match(mixture, planes_of(mixture, estimate), start.edges, start.palette, GUIDE_STEPS, smooth=False)


def sample(mixture: dict[str, torch.Tensor], classes: torch.Tensor, randn: Callable[..., torch.Tensor]) -> tuple[Start, torch.Tensor]:
    """Samples of the classes, and the standard deviation of each one's component.

    randn(*shape) gives standard normal numbers.
    """
    n, low, bands = len(classes), mixture["frequencies"].long(), mixture["bands"].flatten()
    channels, height, width = mixture["bands"].shape
    weights = mixture["weights"][classes].cumsum(1)
    component = classes, (weights < torch.special.ndtr(randn(n, 1)) * weights[:, -1:]).sum(1)
    factors = mixture["factors"][component]
    features = mixture["means"][component] + (randn(n, 1, factors.shape[1]) @ factors)[:, 0] @ mixture["basis"].T * mixture["units"]
    bands_size, palette_size = 3 + 2 * channels, channels * min(QUANTILES, height * width)
    lowest, pose, amplitudes, rest = features.tensor_split([len(low), len(low) + POSE, len(low) + POSE + bands_size], 1)
    edges, palette = rest[:, :-palette_size], rest[:, -palette_size:]

    palette = palette.reshape(n, channels, -1)
    gain, offset = mixture["stretch"][component].unbind(1)  # of a Gaussian that is censored at black and white
    palette[:, 0] = (gain * palette[:, 0] + offset).clamp(-mixture["limit"], mixture["limit"]).sort(1).values

    x, down, across = torch.zeros(n, len(bands)), dct_matrix(height), dct_matrix(width)
    x[:, low] = lowest
    oriented = bool(mixture["oriented"])
    if oriented:  # the palette gives the layout outlines, and with them high frequencies
        x = match_bands(x, bands, amplitudes, torch.zeros_like(x), 1)
        brightness = match_palette(down.T @ x.reshape(n, channels, height, width) @ across, palette)[:, 0]
        x[:, : height * width] = (down @ brightness @ across.T).flatten(1)
    else:
        x = (down @ posed(down.T @ x.reshape(n, channels, height, width) @ across, pose) @ across.T).flatten(1)
    x = match_bands(x, bands, amplitudes, randn(*x.shape) * mixture["slopes"].flatten(), OUTLINE_SURPLUS if oriented else 1)
    planes = down.T @ x.reshape(n, channels, height, width) @ across

    mean, variance = palette.mean(2, keepdim=True), palette.var(2, correction=0, keepdim=True)
    most = 2 * planes.flatten(2).var(2, correction=0, keepdim=True)  # a smooth class keeps a faint palette
    palette = mean + (palette - mean) * torch.where(variance > most, most / variance, 1).sqrt()
    values = match(mixture, match_palette(planes, palette), edges, palette, START_STEPS, smooth=True)
    spread = mixture["radii"][component] / math.sqrt(height * width)
    if oriented:
        axial, rectilinearity = (mixture["means"][component][:, len(low) : len(low) + 2] * 32 / height).unbind(1)
        degree = ((rectilinearity / 3 - MIN_RECTILINEARITY) / (FULL_RECTILINEARITY - MIN_RECTILINEARITY)).clamp(0, 1)
        planes, spread = planes_of(mixture, values), spread * (1 - (1 - MOSAIC_SPREAD) * degree)
        for i in degree.nonzero()[:, 0]:
            blend_mosaic(planes[i], MAX_MOSAIC_SHARE * float(degree[i]))
        planes = warp(planes, rotations(AXIS_GAIN * axial, randn(n, 4)))
        edges = edges_at_level(planes[:, 0], edges)
        values = match(mixture, planes, edges, palette, GUIDE_STEPS, smooth=False)
    return Start(values, edges, palette), spread


def timesteps_of(alpha_bar: torch.Tensor, noise: torch.Tensor) -> torch.Tensor:
    """The timesteps whose noise, for a signal of 1, is nearest."""
    return (((1 - alpha_bar) / alpha_bar).sqrt() - noise[:, None]).abs().argmin(1)


def starts(
    mixture: dict[str, torch.Tensor], classes: torch.Tensor, randn: Callable[..., torch.Tensor],
    alpha_bar: torch.Tensor, noise: float, end: int, replicated: bool,
) -> tuple[Start, torch.Tensor]:
    """Samples, and the timestep below end to which each is noised; -1 where it stays as it is."""
    x, spread = sample(mixture, classes, randn)
    first = timesteps_of(alpha_bar, noise * spread * math.sqrt(3 if replicated else 1)).clamp(max=end - 1)
    return x, first if noise else torch.full_like(first, -1)


def denoise(
    mixture: dict[str, torch.Tensor], predict: Callable[[torch.Tensor, torch.Tensor], torch.Tensor],
    start: Start, first: torch.Tensor, noise: torch.Tensor, alpha_bar: torch.Tensor, steps: int, prediction_type: str, clip: bool, scale: float = 1,
) -> torch.Tensor:
    """Noises each start to its first timestep and denoises it by DDIM. noise and the result are in the network's grid."""
    unshuffle = start.values.shape[2] // noise.shape[2]

    def to_grid(image: torch.Tensor) -> torch.Tensor:
        return F.pixel_unshuffle((scale * image + (1 - scale)).expand(-1, noise.shape[1] // unshuffle**2, -1, -1), unshuffle).to(noise)

    x = to_grid(start.values)
    if first[0] < 0:
        return x
    times = [first.clamp(min=steps - 1)]
    sigma = ((1 - alpha_bar) / alpha_bar).sqrt()[times[0]]
    for i in range(1, steps):  # evenly in the logarithm of the noise
        t = timesteps_of(alpha_bar, sigma * (VISIBLE_NOISE / sigma).clamp(max=LAST_NOISE) ** (i / (steps - 1)))
        times.append(torch.minimum(t, times[-1] - 1).clamp(min=steps - 1 - i))
    for t in times:
        bar = alpha_bar[t].reshape(-1, 1, 1, 1)
        a, s = bar.sqrt().to(x), (1 - bar).sqrt().to(x)
        noisy = a * x + s * noise
        y = predict(noisy, t.to(x.device))
        x = (noisy - s * y) / a if prediction_type == "epsilon" else a * noisy - s * y
        estimate = (F.pixel_shuffle(x.clamp(-1, 1) if clip else x, unshuffle).float().cpu() - (1 - scale)) / scale
        x = to_grid(guide(mixture, start, estimate.mean(1, keepdim=True) if start.values.shape[1] == 1 else estimate))
        noise = (noisy - a * x) / s
    return x


def link(job: Any, mixture: dict[str, torch.Tensor], settings: dict[str, Any]) -> None:
    """Makes an exported pipeline start from the mixture."""
    alpha_bar, prediction = job.scheduler.alphas_cumprod, job.scheduler.config.prediction_type
    start, first = starts(mixture, job.classes, job.randn, alpha_bar, job.scale * settings["noise"], settings["end"], job.grey)
    job.denoise = lambda predict, noise: denoise(
        mixture, predict, start._replace(values=job.prepare(start.values)), first, noise, alpha_bar, job.steps, prediction, not job.latent, job.scale
    )
