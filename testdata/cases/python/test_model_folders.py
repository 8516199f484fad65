"""What must come of Stable Diffusion folders, their prompts, and networks of MONAI. All weights are random, and all images are drawn."""

import json
import os
import pathlib
import re
import shutil
import subprocess

import numpy as np
import pytest
import yaml
from PIL import Image

os.environ["HF_HUB_OFFLINE"] = "1"
torch, diffusers, transformers, tokenizers, peft = map(pytest.importorskip, ["torch", "diffusers", "transformers", "tokenizers", "peft"])
from safetensors.torch import load_file, save_file  # noqa: E402

torch.set_num_threads(1)
pytestmark = pytest.mark.filterwarnings("ignore")

N = 140
CLASSES = ["cyst", "tumour"]
RANDOM = np.random.default_rng(0)
ATTENDING_DOWN, ATTENDING_UP = "CrossAttnDownBlock2D", "CrossAttnUpBlock2D"
OF_A_CUT = r"\btokens\b|truncat|too long|is cut"
OF_LORA = r"lora|peft"
OF_ONE_FILE = r"single.file|one file"


@pytest.fixture(autouse=True)
def own_folders(tmp_path_factory, monkeypatch):
    """No path holds a test's name, which a message could be taken to say."""
    folder = tmp_path_factory.mktemp("w")
    for variable in list(os.environ):
        if re.search("^DPLODA_(?!BINARY)", variable):
            monkeypatch.delenv(variable)
    for variable in "XDG_CACHE_HOME", "XDG_STATE_HOME", "HF_HOME":
        monkeypatch.setenv(variable, str(folder / variable.lower()))
    monkeypatch.setenv("DPLODA_PAGE", "off")
    monkeypatch.setenv("DPLODA_OWNER_NOTES", "stderr")
    monkeypatch.chdir(folder)
    with torch.no_grad():
        yield


class Command:
    def __init__(self, *words):
        done = subprocess.run([os.environ["DPLODA_BINARY"], *map(str, words)], timeout=120,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
        self.works, self.said = done.returncode == 0, done.stdout.replace(os.getcwd(), "")
        self.error = "".join(re.findall(r"(?ms)^dploda: .*", self.said))
        assert not re.search("panic|unknown (flag|command)", self.said), self.said

    def says(self, pattern):
        return re.search(pattern, self.said, re.I)

    def refuses(self, pattern):
        return not self.works and re.search(pattern, self.error, re.I)


def must(*words):
    command = Command(*words)
    assert command.works, command.said
    return command


def text(name):
    return pathlib.Path(name).read_text(encoding="utf-8")


def edit(name, **keys):
    pathlib.Path(name).write_text(json.dumps(json.loads(text(name)) | keys), encoding="utf-8")


def folder(classes=CLASSES, size=(16, 16)):
    """Grey images: those with an even number are dark, and the others light."""
    for n in range(N):
        path = pathlib.Path("data", classes[n % 2], f"{n:04}.png")
        path.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(RANDOM.normal(60 + 120 * (n % 2), 10, size).astype("u1")).save(path)


def pipeline(seed=0, **unet):
    """Stable Diffusion 1 in small, for 16 pixels. Its tokenizer knows single bytes and hardly more."""
    torch.manual_seed(seed)
    letters = sorted(tokenizers.pre_tokenizers.ByteLevel.alphabet())
    ids = {token: i for i, token in enumerate([*letters, *(c + "</w>" for c in letters), "ch", "<|startoftext|>", "<|endoftext|>"])}
    encoder = transformers.CLIPTextModel(transformers.CLIPTextConfig(
        vocab_size=len(ids), hidden_size=16, intermediate_size=32, num_hidden_layers=2, num_attention_heads=2, projection_dim=16, bos_token_id=0, eos_token_id=2))
    for layer in encoder.modules():  # the usual first weights are too small for a layer to matter
        if isinstance(layer, torch.nn.Linear):
            layer.reset_parameters()
    network = diffusers.UNet2DConditionModel(**dict(
        sample_size=8, block_out_channels=(8, 16), layers_per_block=1, attention_head_dim=2, norm_num_groups=4, cross_attention_dim=16,
        down_block_types=(ATTENDING_DOWN, "DownBlock2D"), up_block_types=("UpBlock2D", ATTENDING_UP)) | unet)
    vae = diffusers.AutoencoderKL(
        down_block_types=("DownEncoderBlock2D",) * 2, up_block_types=("UpDecoderBlock2D",) * 2, block_out_channels=(4, 4), norm_num_groups=2, scaling_factor=4)
    # By their names: from_config passes over what a scheduler was given by position.
    scheduler = diffusers.PNDMScheduler(beta_start=0.00085, beta_end=0.012, beta_schedule="scaled_linear", skip_prk_steps=True, steps_offset=1)
    tokenizer = transformers.CLIPTokenizer(ids, [("c", "h")], model_max_length=77)
    return diffusers.StableDiffusionPipeline(vae, encoder, tokenizer, network, scheduler, None, None, requires_safety_checker=False)


def saved(pipe=None, **unet):
    pipe = pipe or pipeline(**unet)
    pipe.save_pretrained("base")
    return pipe


def load(**parts):
    return diffusers.StableDiffusionPipeline.from_pretrained("base", **parts)


def check(*flags):
    """dploda draws four images, and writes them down with the noise from which they began."""
    return Command("export", "--format", "check", *flags, "--out", "check")


def assert_draws_as(command, pipe, prompts=("",)):
    assert command.works, command.error
    drawn = load_file("check/check.safetensors")
    pipe.scheduler = diffusers.DDIMScheduler.from_config(pipe.scheduler.config, timestep_spacing="trailing", clip_sample=False, set_alpha_to_one=True)
    pipe.set_progress_bar_config(disable=True)
    wanted = pipe([prompts[int(k)] for k in drawn["class"]], *drawn["images"].shape[2:], 10, latents=drawn["noise"], guidance_scale=1, output_type="pt").images
    difference = float((255 * wanted - drawn["images"]).abs().max())
    assert difference < 1, f"the images are up to {difference:.0f} of 255 levels from those of diffusers"


def init(*flags):
    return Command("init", "data", "--name", "clinic", "--nominal-size", N, "--base", "base", "--encoder", "none", "--skip-checks", "noise", *flags)


def config():
    return yaml.safe_load(text("run.yaml"))


def run(*flags, adapter=None, finetune=None):
    """One step and two images, without a classifier."""
    written = init(*flags)
    assert written.works, written.said
    short = config() | dict(finetune=dict(steps=1, batch=4) | (finetune or {}), sample=dict(images=2, steps=2), evaluate=dict(classifiers=[]))
    if adapter:
        short["adapter"] = short.get("adapter", {}) | adapter
    pathlib.Path("run.yaml").write_text(yaml.safe_dump(short, allow_unicode=True), encoding="utf-8")
    must("domain", "register", "clinic", "--epsilon", 8, "--delta", 1e-5)
    return Command("run", "run.yaml", "--out", "out")


def run_with_prompt(prompt, finetune=None, **adapter):
    folder()
    return run(adapter=dict(prompts={CLASSES[0]: prompt}) | adapter, finetune=finetune)


def assert_embeds_as_diffusers(prompt, **options):
    done = run_with_prompt(prompt, **options)
    assert done.works, done.said
    got, wanted = load_file("out/share/prompts.safetensors")["prompt_embeds"][0], load().encode_prompt(prompt, "cpu", 1, False)[0][0]
    error = float((got - wanted).abs().max() / wanted.abs().max())
    assert error < 1e-4, f"the embedded prompt is {error:.0%} from that of diffusers"


def with_lora():
    pipe = load()
    pipe.load_lora_weights("out/share", weight_name="pytorch_lora_weights.safetensors")
    return pipe


def assert_without_borders(written, height, width):
    assert written.works, written.error
    assert "pad" not in config()["data"]["transform"], written.said
    assert config()["image"][1:] == [height, width]


def monai_network(**options):
    """A network as in MONAI's tutorials, and a function that saves it."""
    vars(torch.jit).setdefault("interface", lambda kind: kind)  # MONAI 1.6 uses this decorator, which PyTorch has dropped
    nets, schedulers, dploda = map(pytest.importorskip, ["monai.networks.nets", "monai.networks.schedulers", "dploda"])
    torch.manual_seed(0)
    unet = nets.DiffusionModelUNet(**dict(
        spatial_dims=2, in_channels=1, out_channels=1, channels=(8, 16, 16), attention_levels=(False, True, True), num_res_blocks=1, num_head_channels=16, norm_num_groups=4) | options)
    for weight in unet.eval().parameters():  # some layers begin at zero
        weight += 0.05 * torch.randn_like(weight)
    return unet, lambda size=16, image_range=(0, 1): dploda.save_monai_base("base", unet, schedulers.DDPMScheduler(), size=size, image_range=image_range)


def assert_predicts_as(unet):
    command = check("--base", "base")
    assert command.works, command.error
    got = load_file("check/check.safetensors")
    wanted = unet(got["sample"], got["timestep"].long())
    assert (got["prediction"] - wanted).abs().max() < 1e-4 * wanted.abs().max()


def assert_usable_or_unwritten(unet, save, **options):
    """save_monai_base promises a ValueError for what dploda cannot compute, and then leaves no file."""
    try:
        save(**options)
    except ValueError:
        assert not os.path.exists("base")
    else:
        assert_predicts_as(unet)


def test_control():
    """A plain pipeline draws as in diffusers, also with a prompt and a run's LoRA, and a plain network of MONAI is saved."""
    pipe = saved()
    assert_draws_as(check("--base", "base"), pipe)
    shutil.rmtree("check")
    prompt = "Crohn’s lésion, left_side"
    assert_embeds_as_diffusers(prompt, kind="lora", finetune=dict(learning_rate=0.3, ema=0))
    assert_draws_as(check("--run", "out"), with_lora(), [prompt, CLASSES[1]])
    shutil.rmtree("check"), shutil.rmtree("base")
    unet, save = monai_network()
    save()
    assert_predicts_as(unet)


# Other numbers than the libraries compute


def test_shards_that_were_saved_over_an_older_file():
    """save_pretrained leaves the former single file in the folder, and from_pretrained follows the index."""
    saved()
    pipeline(seed=1).unet.save_pretrained("base/unet", max_shard_size="100KB")
    if not (command := check("--base", "base")).refuses("shard|index"):
        assert_draws_as(command, load())


def test_a_checkpoint_has_its_own_text_encoder():
    """DreamBooth saves both into checkpoint-N if it trains both. The pipeline around it has a later encoder."""
    saved()
    earlier = pipeline(seed=1)
    earlier.unet.save_pretrained("base/checkpoint-500/unet")
    earlier.text_encoder.save_pretrained("base/checkpoint-500/text_encoder")
    if not (command := check("--base", "base/checkpoint-500/unet")).refuses("checkpoint-500/text_encoder"):
        assert_draws_as(command, load(unet=earlier.unet, text_encoder=earlier.text_encoder))


def test_stable_diffusion_without_its_scheduler_is_not_taken_for_linear():
    """Versions 1 and 2 were not trained on DDPM's linear schedule."""
    pipe = saved()
    shutil.rmtree("base/scheduler")
    if not (command := check("--base", "base")).refuses("scheduler"):
        assert_draws_as(command, pipe)


def test_the_sample_size_of_an_early_conversion():
    """Early copies of version 1 state half their size. diffusers corrects that, with a warning."""
    saved()
    edit("base/unet/config.json", _diffusers_version="0.6.0", sample_size=32)
    side = 2 * load().unet.config.sample_size
    assert side == 128
    assert (command := must("inspect", "base")).says(f"{side} ?x ?{side}|sample_size"), command.said


@pytest.mark.parametrize("word", ["<lesion>", "<Lesion>"])
def test_a_learnt_word_of_several_vectors(word):
    """Textual inversion stores them as WORD, WORD_1 and so on. The pipeline puts them all in the word's place."""
    pipe = pipeline()
    pipe.tokenizer.add_tokens([word, word + "_1", word + "_2"])
    pipe.text_encoder.resize_token_embeddings(len(pipe.tokenizer), mean_resizing=False)
    saved(pipe)
    assert_embeds_as_diffusers(f"a scan with {word} in it")


# What nobody is told of


def test_a_prompt_that_is_cut_gets_a_remark():
    """The finding stands at the end, and the network never sees it. diffusers warns."""
    saved()
    assert (done := run_with_prompt("frontal view of the chest of an adult, " * 4 + "with a cyst")).says(OF_A_CUT), done.said


def test_init_says_that_numbers_would_be_the_prompts():
    saved()
    folder(["0", "1"])
    written = init()
    assert written.says("prompt") or "prompt" in text("run.yaml"), written.said


def test_the_statement_lists_the_prompts_among_the_public_settings():
    """They are the owner's words, and are published without noise, as the names of the classes are."""
    saved()
    assert run_with_prompt("a cyst from the east ward").works
    assert re.search("east ward|prompt", text("out/share/PRIVACY.md")), "the statement is silent on prompts"


def test_who_gets_a_lora_learns_its_prompts():
    """docs/bases.md hands share/ to load_lora_weights, which is of no use without them."""
    saved()
    assert run_with_prompt("a cyst from the east ward", kind="lora").works
    assert "a cyst from the east ward" in text("out/share/README.md"), "the card does not have the prompt"


def test_a_lora_for_some_timesteps_is_not_handed_on_without_a_word():
    """load_lora_weights applies it at all of them."""
    saved()
    done = run_with_prompt("cyst", kind="lora", finetune=dict(learning_rate=0.3, ema=0, time_range=[0, 0.5]))
    assert done.works, done.said
    if os.path.exists("out/share/pytorch_lora_weights.safetensors") and not re.search("timestep|time_range", done.said + text("out/share/README.md")):
        assert_draws_as(check("--run", "out"), with_lora(), CLASSES)


# Folders that diffusers loads


def test_a_text_encoder_that_was_saved_with_its_projection():
    pipe = saved()
    transformers.CLIPTextModelWithProjection(pipe.text_encoder.config).save_pretrained("base/text_encoder")
    assert_draws_as(check("--base", "base"), load())


def test_clip_skip_by_fewer_layers_in_the_config():
    saved()
    edit("base/text_encoder/config.json", num_hidden_layers=1)
    assert_draws_as(check("--base", "base"), load())


@pytest.mark.parametrize("middle", [None, "UNetMidBlock2D"])
def test_a_distilled_network_without_a_middle_block(middle):
    """As the small editions of version 1, which are the ones that suit a CPU."""
    saved(mid_block_type=middle)
    assert_draws_as(check("--base", "base"), load())


def test_a_network_on_pixels_without_a_middle_block():
    unet = diffusers.UNet2DModel(
        8, block_out_channels=(8, 8), norm_num_groups=4, down_block_types=("DownBlock2D",) * 2, up_block_types=("UpBlock2D",) * 2, mid_block_type=None)
    unet.save_pretrained("base")
    assert_predicts_as(lambda *inputs: unet(*inputs).sample)


# Refusals that must name their cause


def test_a_lora_that_was_fused_but_not_unloaded():
    pipe = pipeline()
    pipe.unet.add_adapter(peft.LoraConfig(r=2, target_modules=["to_q", "to_v"], init_lora_weights=False))
    pipe.fuse_lora()
    saved(pipe)
    if not (command := check("--base", "base")).refuses(OF_LORA):
        assert_draws_as(command, pipe)


def test_a_checkpoint_in_a_single_file():
    """Many fine-tunes are passed around so. Only the beginnings of the tensors' names are as in such a file."""
    pipe = pipeline()
    parts = {"model.diffusion_model": pipe.unet, "first_stage_model": pipe.vae, "cond_stage_model.transformer": pipe.text_encoder}
    save_file({f"{prefix}.{name}": w for prefix, part in parts.items() for name, w in part.state_dict().items()}, "chest.safetensors")
    assert (command := check("--base", "chest.safetensors")).refuses(OF_ONE_FILE), command.said


def test_a_pipeline_without_its_index():
    """dploda takes its unet/, and finds the other parts from there."""
    pipe = saved()
    os.remove("base/model_index.json")
    if not (command := check("--base", "base")).refuses("model_index|base/unet"):
        assert_draws_as(command, pipe)


# Shapes


def test_a_declared_size_below_that_of_stable_diffusion():
    """The network takes it: `image: [3, 16, 24]` runs."""
    saved(sample_size=16)
    folder(size=(16, 24))
    assert_without_borders(init("--resize", "16x24"), 16, 24)


def test_a_declared_size_above_that_of_stable_diffusion():
    saved()
    folder(size=(32, 24))
    assert_without_borders(init("--resize", "32x24"), 32, 24)


def test_grey_images_can_stay_grey():
    """Other colour bases give the mean of their channels."""
    saved()
    folder()
    done = run("--channels", "grey")
    assert done.works, done.said
    assert np.load("out/share/samples.npz")["arr_0"].shape[1:] == (16, 16, 1)
    assert check("--run", "out").works
    drawn = load_file("check/check.safetensors")
    pipe = diffusers.DiffusionPipeline.from_pretrained("out/share", trust_remote_code=True)
    wanted = pipe(class_labels=drawn["class"], latents=drawn["noise"], num_inference_steps=10, output_type="np").images
    assert np.abs(255 * wanted - drawn["images"].permute(0, 2, 3, 1).numpy()).max() < 1


def test_ct_keeps_its_units():
    """Only grey DICOM files have a rescale."""
    pydicom = pytest.importorskip("pydicom")
    saved()
    for n in range(N):
        (path := pathlib.Path("data", CLASSES[n % 2], f"{n}.png")).parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(RANDOM.normal(1000 + 100 * (n % 2), 30, (16, 16)).astype("u2")).save(path)
    assert (done := run("--window=864..1264")).works, done.said
    must("sample", "--run", "out", "--n", 2, "--format", "dicom", "--out", "more")
    file = pydicom.dcmread(next(pathlib.Path("more").rglob("*.dcm")))
    values = pydicom.pixels.apply_rescale(file.pixel_array, file)
    assert values.shape == (16, 16) and 864 <= values.min() < values.max() <= 1264


# MONAI


def test_an_image_range_that_was_read_off_an_array():
    unet, save = monai_network()
    images = np.linspace(0, 1, 256)
    save(size=np.int64(16), image_range=(images.min(), images.max()))
    assert_predicts_as(unet)


def test_a_size_that_the_network_cannot_halve():
    assert_usable_or_unwritten(*monai_network(), size=18)
