"""The peers' side of the benchmarks in internal/nn/vit: python tools/bench_vit.py NAME pytorch|onnxruntime

Prints the folder of a model of the hub. Then, for each line with a number of images and their side, prints processor
seconds on one thread: of their features and the gradient to their pixels in PyTorch, or of their features alone in
ONNX Runtime, with the linear layers in int8. The latter needs onnx and onnxruntime.
"""

import contextlib
import functools
import pathlib
import sys
import tempfile
import time
from collections.abc import Callable

import torch
import transformers
from golden_vit import IMAGENET, features
from huggingface_hub import snapshot_download

LAYERS = [1, 3, 6, 9, 12]
Work = Callable[[], object]


class Features(torch.nn.Module):
    def __init__(self, folder: str) -> None:
        super().__init__()
        self.model = transformers.AutoModel.from_pretrained(folder).eval().requires_grad_(False)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        return features(self.model, x, LAYERS, IMAGENET)


def pytorch(model: Features, x: torch.Tensor) -> Work:
    x.requires_grad_()
    return lambda: torch.autograd.grad(model(x).square().mean(), x)


def onnxruntime(model: Features, x: torch.Tensor) -> Work:
    """Quantizes dynamically, as its manual advises for transformers. reduce_range keeps processors without VNNI from saturating."""
    import onnxruntime as ort
    from onnxruntime.quantization import quantize_dynamic

    ort.disable_telemetry_events()
    embeddings, patches = model.model.embeddings, (x.shape[2] // model.model.config.patch_size) ** 2
    positions = embeddings.interpolate_pos_encoding(torch.empty(1, 1 + patches, model.model.config.hidden_size), *x.shape[2:])
    embeddings.interpolate_pos_encoding = lambda *_: positions  # a constant, as in dploda
    options = ort.SessionOptions()
    options.intra_op_num_threads = 1
    with tempfile.TemporaryDirectory() as folder:
        exported, fused, quantized = (str(pathlib.Path(folder, name + ".onnx")) for name in ("exported", "fused", "quantized"))
        torch.onnx.export(model, (x,), exported, input_names=["x"], dynamo=False)
        folding = ort.SessionOptions()  # fuses what it can before it is quantized
        folding.graph_optimization_level, folding.optimized_model_filepath = ort.GraphOptimizationLevel.ORT_ENABLE_BASIC, fused
        ort.InferenceSession(exported, folding)
        quantize_dynamic(fused, quantized, op_types_to_quantize=["MatMul", "Gemm"], per_channel=True, reduce_range=True)
        session = ort.InferenceSession(quantized, options)
    inputs, want = {"x": x.numpy()}, model(x)
    error = float((torch.tensor(session.run(None, inputs)[0]) - want).norm() / want.norm())
    print(f"ONNX Runtime {ort.__version__} is off by {error:.2g} of the features", file=sys.stderr)
    return lambda: session.run(None, inputs)


def main(name: str, peer: Callable[[Features, torch.Tensor], Work]) -> None:
    torch.set_num_threads(1)
    folder = snapshot_download(name, allow_patterns=["*.json", "model.safetensors"])
    model = Features(folder)
    prepared = functools.cache(lambda images, side: peer(model, 2 * torch.rand(images, 3, side, side) - 1))
    print(folder, flush=True)
    for line in sys.stdin:
        with contextlib.redirect_stdout(sys.stderr):
            work = prepared(*map(int, line.split()))
        began = time.process_time()
        work()
        print(time.process_time() - began, flush=True)


main(sys.argv[1], {"pytorch": pytorch, "onnxruntime": onnxruntime}[sys.argv[2]])
