#!/bin/bash
# slurm.sh FOLDER PROGRAM runs README's script for Slurm into its time limit, with and without --signal.
# Run as root. FOLDER is new. Slurm lives in namespaces of its own, whose network has no way out.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")
if [ $$ != 1 ]; then
	mkdir "$1"
	exec unshare --mount --net --pid --uts --ipc --fork --kill-child --mount-proc bash "$0" "$(realpath "$1")" "$(realpath "$2")"
fi
cd "$1"
mkdir bin
ln -s "$2" bin/dploda
export PATH=$PWD/bin:$PATH SLURM_CONF=$PWD/slurm.conf XDG_STATE_HOME=$PWD/state

hostname node
ip link set lo up
ip address add 10.77.0.1/32 dev lo # Slurm resolves no names on a machine that has only 127.0.0.1
mount -t tmpfs none /run
mkdir /run/munge
echo '127.0.0.1 localhost node' >hosts
mount --bind hosts /etc/hosts
head -c 128 /dev/urandom >munge.key
munged --force --key-file munge.key --log-file munge.log --seed-file munge.seed 2>/dev/null
cat >slurm.conf <<END
ClusterName=test
SlurmctldHost=node
StateSaveLocation=$PWD/slurmctld
SlurmdSpoolDir=$PWD/slurmd
SlurmctldLogFile=$PWD/slurmctld.log
SlurmdLogFile=$PWD/slurmd.log
ProctrackType=proctrack/linuxproc
SlurmdParameters=config_overrides
MpiDefault=none
NodeName=node CPUs=16 RealMemory=32768
PartitionName=all Nodes=node Default=YES
END
slurmctld
slurmd

cp -r "$root/cmd/dploda/testdata/base" .
cat >run.yaml <<END
name: limited
data: {kind: drawn-private, public: true, train_images: 300, test_images: 60, nominal_size: 300}
base: base
adapter: {rank: 1}
finetune: {batch: 16, steps: 30000, clip: 1e-3}
sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
evaluate: {epochs: 1, batch: 16}
workers: {count: 1, threads: 1}
END
sed -n '/^#SBATCH --job-name=dploda/,/^srun/p' "$root/deploy/README.md" | sed '1i#!/bin/sh' >script

# limited LOG EDIT submits the script with a short limit.
limited() {
	sed "$2" script | sbatch --wait --output "$1" || true
	tail -n 5 "$1"
	grep -q 'stopped; the same command goes on from the last checkpoint' "$1"
}

# step LINE LOG prints the number of the first (1) or last ($) step that a log shows.
step() { grep -oP 'finetune: \K\d+' "$2" | sed -n "$1p"; }

limited at-the-limit.log 's/--time=.*/--time=1/'
limited ahead.log 's/--time=[^ ]*/--time=4/'
if grep 'DUE TO TIME LIMIT' ahead.log; then exit 1; fi
(($(step 1 ahead.log) >= $(step '$' at-the-limit.log)))
echo ok
