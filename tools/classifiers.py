"""The classifiers that judge the paper's table. Each learns from hard labels, and returns a function from images to classes."""

import math
from collections.abc import Callable, Iterator

import judge
import timm
import torch
from torch import Tensor, nn
from torch.nn import functional as F

Classifier = Callable[[Tensor], Tensor]
SHIFT = 2


def batches(x: Tensor, y: Tensor, size: int, steps: int, flip: bool) -> Iterator[tuple[Tensor, Tensor]]:
    """Goes through the images in epochs, and shifts each at random. With flip, it mirrors each in every other epoch."""
    side, order = x.shape[2], torch.cat([torch.randperm(len(x)) for _ in range(math.ceil(size * steps / len(x)))])
    crops = F.pad(x, (SHIFT,) * 4, mode="reflect").unfold(2, side, 1).unfold(3, side, 1)
    for at in torch.arange(size * steps).split(size):
        i, (top, left) = order[at], torch.randint(2 * SHIFT + 1, (2, size))
        batch, mirrored = crops[i, :, top, left], ((i + at // len(x)) % 2 == 1) & flip
        yield torch.where(mirrored.view(-1, 1, 1, 1), batch.flip(3), batch).contiguous(memory_format=torch.channels_last), y[i]


def predictor(net: Callable[[Tensor], Tensor]) -> Classifier:
    @torch.no_grad()
    def predict(x: Tensor) -> Tensor:
        return torch.cat([net(c.contiguous(memory_format=torch.channels_last)).argmax(1) for c in x.split(100)])

    return predict


def whitening(x: Tensor) -> nn.Module:
    """A fixed layer that decorrelates patches of 2x2 pixels, with both signs of each component."""
    patches = F.unfold(x[:1000], 2).transpose(1, 2).flatten(0, 1)
    variances, axes = torch.linalg.eigh(patches.T @ patches / len(patches))
    filters = (axes / (variances + 1.25e-4).sqrt()).T.reshape(-1, 3, 2, 2)
    layer = nn.Conv2d(3, 2 * len(filters), 2, bias=False).requires_grad_(False)
    layer.weight[:] = torch.cat([filters, -filters])
    return layer


def block(i: int, o: int) -> list[nn.Module]:
    convs, norms = [nn.Conv2d(c, o, 3, padding=1, bias=False) for c in (i, o)], [nn.BatchNorm2d(o, momentum=0.4) for _ in range(2)]
    for conv, norm in zip(convs, norms, strict=True):
        nn.init.dirac_(conv.weight[: conv.in_channels])
        norm.weight.requires_grad_(False)
    return [convs[0], nn.MaxPool2d(2), norms[0], nn.GELU(), convs[1], norms[1], nn.GELU()]


def orthogonalised(gradient: Tensor) -> Tensor:
    m = gradient.flatten(1) / (gradient.norm() + 1e-7)
    for _ in range(3):  # Newton-Schulz steps
        gram = m @ m.T
        m = 3.4445 * m + (2.0315 * gram @ gram - 4.775 * gram) @ m
    return m.view(gradient.shape)


def from_scratch(x: Tensor, y: Tensor, flip: bool) -> Classifier:
    """A CNN of six convolutions, trained by Muon, after Jordan (arXiv 2404.00498). It sees 10,000 images 8 times, and fewer more often."""
    torch.manual_seed(0)
    size, widths = 125, (32, 96, 128)
    steps = round(800 * math.sqrt(len(x)) / size)
    head = nn.Linear(widths[2], int(y.max()) + 1, bias=False)
    layers = [whitening(x), nn.GELU(), *block(24, widths[0]), *block(*widths[:2]), *block(*widths[1:]), nn.AdaptiveMaxPool2d(1), nn.Flatten(), head]
    net = nn.Sequential(*layers).to(memory_format=torch.channels_last)
    filters = {p: torch.zeros_like(p) for p in net.parameters() if p.requires_grad and p.ndim == 4}
    adam = torch.optim.Adam([p for p in net.parameters() if p.requires_grad and p.ndim < 4])
    for step, (images, labels) in enumerate(batches(x, y, size, steps, flip)):
        left = 1 - step / steps
        net.zero_grad()
        F.cross_entropy(net(images), labels, label_smoothing=0.2).backward()
        adam.param_groups[0]["lr"] = 0.01 * left
        adam.step()
        with torch.no_grad():
            for p, momentum in filters.items():
                momentum.mul_(0.6).add_(p.grad)
                p.mul_(math.sqrt(len(p)) / p.norm()).sub_(0.16 * left * orthogonalised(p.grad + 0.6 * momentum))
    return predictor(net.eval())


def fine_tuned(x: Tensor, y: Tensor, flip: bool) -> Classifier:
    """A ResNet-18 that was trained on ImageNet, with all its weights fine-tuned for three epochs at 64 pixels."""
    torch.manual_seed(0)
    size = 50
    steps = 3 * len(x) // size
    net = timm.create_model("resnet18.a1_in1k", pretrained=True, num_classes=int(y.max()) + 1).to(memory_format=torch.channels_last)
    mean, std = (torch.tensor(net.pretrained_cfg[k]).view(3, 1, 1) for k in ("mean", "std"))

    def logits(images: Tensor) -> Tensor:
        return net(((judge.at(images, 64) + 1) / 2 - mean) / std)

    adam = torch.optim.AdamW(net.parameters(), fused=True)
    rate = torch.optim.lr_scheduler.OneCycleLR(adam, 2e-3, total_steps=steps, pct_start=0.15)
    for images, labels in batches(x, y, size, steps, flip):
        adam.zero_grad()
        F.cross_entropy(logits(images), labels, label_smoothing=0.1).backward()
        adam.step()
        rate.step()
    net.eval()
    return predictor(logits)
