#!/bin/bash
# systemd.sh FOLDER PROGRAM starts the units by README's commands, runs a job, and takes the coordinator's disk away.
# Run as root. FOLDER is new. The container has the machine's /usr, read-only, and a network with no way out.
set -euo pipefail

outside() {
	local root folder=$1
	root=$(realpath "$(dirname "$0")/../..")
	mkdir -p "$folder"/{usr,etc/systemd/system,test}
	for link in bin sbin lib lib64; do ln -s "usr/$link" "$folder/$link"; done
	cp /etc/os-release "$folder/etc/"
	cp -r "$root/deploy" "$root/cmd/dploda/testdata/base" "$0" "$folder/test/"
	cp "$2" "$folder/test/dploda"
	# Without Debian's own start, which this test does not need.
	printf '[Unit]\nDefaultDependencies=no\nWants=systemd-journald.service\n' >"$folder/etc/systemd/system/sysinit.target"
	cat >"$folder/etc/systemd/system/test.service" <<-END
		[Unit]
		SuccessAction=exit
		FailureAction=exit
		[Service]
		Type=oneshot
		WorkingDirectory=/test
		ExecStart=/bin/bash systemd.sh inside
		StandardOutput=append:/test/log
	END
	# The container's cgroups lie below these, and go with them.
	local groups=() kind path hierarchy
	while IFS=: read -r _ kind path; do
		case $kind in
		name=systemd) hierarchy=/sys/fs/cgroup/systemd ;;
		'') hierarchy=$(findmnt -nft cgroup2 -o TARGET) || continue ;;
		*) continue ;;
		esac
		groups+=("$hierarchy${path%/}/dploda-test-$$")
	done </proc/self/cgroup
	mkdir "${groups[@]}"
	(
		for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
		exec timeout 15m unshare --mount bash "$0" boot "$folder" </dev/null
	) || true
	find "${groups[@]}" -depth -type d -exec rmdir {} +
	cat "$folder/test/log"
	[ "$(tail -n 1 "$folder/test/log")" = ok ]
}

boot() {
	mount -t tmpfs none /run # for nspawn's own files
	exec systemd-nspawn --quiet --directory "$1" --machine dploda-test --bind-ro /usr --tmpfs /usr/local/bin --private-network \
		--register no --keep-unit --link-journal no --console pipe --boot -- --unit test.service
}

await() {
	for _ in $(seq 120); do "$@" && return 0; sleep 1; done
	return 1
}

has_no_ledger() { { dploda status || true; } | grep 'has no ledger'; }

inside() {
	trap 'journalctl --no-pager -n 40' ERR
	set -E
	./dploda certs init identities --coordinators c1 --workers w1
	sed -i 's/^DPLODA_HOST=.*/DPLODA_HOST=127.0.0.1/; s/^DPLODA_COORDINATORS=.*/DPLODA_COORDINATORS=127.0.0.1:7400/
		s/^DPLODA_THREADS=.*/DPLODA_THREADS=1/; s/^#DPLODA_WORKER/DPLODA_WORKER/' deploy/systemd/dploda.env
	mkdir -p /srv/dploda/data
	sed -n '/^## systemd/,/^## GPUs/s/^    //p' deploy/README.md | bash -ex
	cp -rT identities/w1 /etc/dploda/worker-identity
	chown -R dploda:dploda /etc/dploda/worker-identity
	install -m 0644 deploy/systemd/dploda-{worker,relay}.service /etc/systemd/system/
	echo DPLODA_RELAY_LOGIN=a-login-for-this-test-alone >/etc/dploda/relay.env
	systemctl enable --now dploda-worker dploda-relay

	export DPLODA_CLUSTER=127.0.0.1:7400 DPLODA_IDENTITY=identities/operator HOME=/test
	await has_no_ledger
	dploda cluster form
	await dploda health --ready
	cat >run.yaml <<-END
		name: tiny
		data: {kind: drawn-private, public: true, train_images: 300, test_images: 60, nominal_size: 300}
		base: base
		adapter: {rank: 1}
		finetune: {batch: 16, steps: 4, clip: 1e-3}
		sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
		evaluate: {epochs: 1, batch: 16}
	END
	dploda submit run.yaml --wait --out result
	[ "$(systemctl show --value -p NRestarts dploda-{coordinator,worker,relay} | sort -u | tr -d '\n')" = 0 ]
	systemctl is-active dploda-relay

	systemctl restart dploda-coordinator
	await dploda health --ready
	dploda jobs | grep tiny

	systemctl stop dploda-coordinator
	rm -r /var/lib/dploda
	systemctl start dploda-coordinator
	await has_no_ledger
	echo ok
}

case $1 in
boot | inside) "$@" ;;
*) outside "$@" ;;
esac
