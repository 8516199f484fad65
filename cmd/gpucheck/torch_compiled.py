"""A private step of DP-LoDA, written so that torch.compile takes each block of the U-Net whole.

An adapter's weights are repeated for each example. Its first convolution is one batched product for all
taps, followed by shifted sums, so that autograd gives per-example gradients by itself.
"""

from collections.abc import Callable
from typing import Any

import torch
import torch_peer as peer
import torch_unet as unet
from torch import Tensor, nn
from torch.nn import functional as F


class Repeated(nn.Module):
    """A frozen convolution plus its adapter. The copies of an example are adjacent in x."""

    def __init__(self, layer: peer.Adapted, examples: int) -> None:
        super().__init__()
        self.conv = layer.conv
        down = layer.A.weight.detach().permute(1, 2, 3, 0).flatten(1)  # [in, tap * rank]
        up = layer.B.weight.detach().flatten(1).T  # [rank, out]
        self.down, self.up = (nn.Parameter(w.repeat(examples, 1, 1).contiguous()) for w in (down, up))

    def forward(self, x: Tensor) -> Tensor:
        y = self.conv(x)
        (n, c, h, w), (_, _, rows, columns) = x.shape, y.shape
        examples, rank, _ = self.up.shape
        k, stride, pad = self.conv.kernel_size[0], self.conv.stride[0], self.conv.padding[0]
        taps = torch.bmm(x.permute(0, 2, 3, 1).reshape(examples, -1, c), self.down).view(n, h, w, -1)
        taps = F.pad(taps, (0, 0, pad, pad, pad, pad))
        low = sum(
            taps[:, i : i + stride * rows : stride, j : j + stride * columns : stride, (i * k + j) * rank : (i * k + j + 1) * rank]
            for i in range(k)
            for j in range(k)
        )
        return y + torch.bmm(F.silu(low).reshape(examples, -1, rank), self.up).view(n, rows, columns, -1).permute(0, 3, 1, 2)


class ChannelsLastNorm(nn.Module):
    """A group norm that leaves the channels last, which PyTorch's own does not."""

    def __init__(self, norm: nn.GroupNorm) -> None:
        super().__init__()
        self.norm = norm

    def forward(self, x: Tensor) -> Tensor:
        n, c, h, w = x.shape
        groups = self.norm.num_groups
        v = x.permute(0, 2, 3, 1).reshape(n, h * w, c).float()
        mean, square = (m.mean(1).view(n, groups, -1).mean(2, keepdim=True).expand(-1, -1, c // groups).reshape(n, 1, c) for m in (v, v * v))
        y = (v - mean) * ((square - mean * mean).clamp(min=0) + self.norm.eps).rsqrt() * self.norm.weight + self.norm.bias
        return y.to(x.dtype).view(n, h, w, c).permute(0, 3, 1, 2)


def replace(model: nn.Module, kind: type, by: Callable[[Any], nn.Module]) -> None:
    for name, m in list(model.named_modules()):
        if isinstance(m, kind):
            parent, _, child = name.rpartition(".")
            setattr(model.get_submodule(parent), child, by(m))


def compile_blocks(model: unet.UNet) -> None:
    """Blocks of one shape share their code, so this takes a fraction of the time of compiling the whole."""
    torch._dynamo.config.recompile_limit = 256
    replace(model, nn.GroupNorm, ChannelsLastNorm)
    for m in model.modules():
        if isinstance(m, (unet.Residual, unet.Attention, unet.Resampler)):
            m.compile(dynamic=False)
    model.conv_in.compile(dynamic=False)
    model.head = torch.compile(model.head, dynamic=False)  # type: ignore[method-assign]


def gradients(model: nn.Module, batch: peer.Batch) -> tuple[Tensor, ...]:
    """Each example's gradient: of the layers' repeated weights in their order, and last of the class embedding."""
    table = model.class_embedding.weight.detach().expand(batch.examples, -1, -1).requires_grad_()
    owner = torch.arange(batch.examples, device=table.device).repeat_interleave(batch.copies)
    leaves = [w for m in model.modules() if isinstance(m, Repeated) for w in (m.down, m.up)]
    with model.class_embedding.register_forward_hook(lambda *_: table[owner, batch.label]):
        return torch.autograd.grad(batch.loss(model), [*leaves, table])


def clipped_sum(gradients: tuple[Tensor, ...], clip: float) -> Tensor:
    flat = torch.cat([g.flatten(1) for g in gradients], 1).float()
    return (flat * (clip / flat.norm(dim=1)).clamp(max=1)[:, None]).sum(0)


def finetune(config: dict[str, Any], examples: int, copies: int, rank: int) -> Callable[[], object]:
    model, batch = peer.adapted(config, rank, "channels_last"), peer.Batch(config, examples, copies, "channels_last")
    replace(model, peer.Adapted, lambda layer: Repeated(layer, examples))
    compile_blocks(model)
    clipped = torch.compile(clipped_sum, dynamic=False)
    return lambda: clipped(gradients(model, batch.noised()), 1e-3)
