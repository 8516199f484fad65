package main

import "github.com/spf13/cobra"

//go:generate go test -run ^TestReference$ -update

// addCommands registers every command, in the order of the help. A new one is one line: the command,
// then its examples and those of its subcommands, each without the leading "dploda".
func addCommands(root *cobra.Command) {
	add := group(root, "Run")
	add(computing(newDemo()), "demo")
	add(newInit(), "init pictures --nominal-size 20000 --out run.yaml")
	add(computing(newPlan()), "plan run.yaml --epsilon 1,3,10")
	add(computing(newRun()), "run run.yaml --dry-run", "run run.yaml --data pictures --out run/first")

	add = group(root, "Results")
	add(computing(newSample()), "sample --run run/demo --n 1000 --seed 2 --out more")
	add(computing(newClassify()), "classify pictures --run share", "classify pictures --run share --adapt labelled --save mine.safetensors")
	add(computing(newExport()), "export --format diffusers --run run/demo --out exported")
	add(computing(newAccuracy()), "accuracy run.yaml")
	add(computing(newRetrain()), "retrain --run run/demo --n 20000 --out retrained")
	add(newNearest(), "nearest run.yaml")
	add(newInspect(), "inspect run/demo/share/adapter.safetensors", "inspect data pictures")

	add = group(root, "Privacy")
	add(newDomain(), "domain register patients --epsilon 10 --delta 1e-5", "domain show patients", "domain revise patients --epsilon 12 --reason second-study",
		"domain lookup patients --id patient17", "domain withdraw patients --id patient17")
	add(newLedger(), "ledger show", "ledger verify run/demo/share/privacy.json", "ledger export --out ledger.export", "ledger close 3e23e8160039594a33894f6564e1b134")
	add(newAccount())
	add(computing(newAudit()), "audit --quick")

	add = group(root, "Experiments and base models")
	add(computing(newCompare()), "compare examples/compare-mnist.yaml --data mnist --dry-run")
	add(newBases(), "bases")
	add(computing(newPretrain()), "pretrain examples/pretrain-drawn.yaml --out bases/drawn")

	add = group(root, "Several sites")
	add(newSites(), "sites trial", "sites host images --site north --sites 3 --relay ws://LOGIN@relay:7500 --nominal-size 1500",
		"sites join images --site south --nominal-size 900 # with $DPLODA_INVITATION", "sites approve run.yaml", "sites allow run.yaml",
		"sites rename run.yaml tumor=tumour", "sites continue run.yaml --without east", "sites withdraw run.yaml")
	add(newRelay(), "relay --listen 0.0.0.0:7500")

	add = group(root, "Cluster jobs")
	add(newSubmit(), "submit run.yaml --cluster c1:7400 --identity site/ana --wait")
	add(newStatus(), "status --watch")
	add(newJobs(), "jobs --cluster c1:7400 --identity site/ana")
	add(newLogs(), "logs mnist --follow")
	add(newPage(), "page --cluster c1:7400 --identity site/ana")
	add(newWait(), "wait mnist --out run/mnist")
	add(newFetch(), "fetch mnist --out run/mnist")
	add(newStop(), "stop mnist")
	add(newStart(), "start mnist")

	add = group(root, "Cluster administration")
	add(newCluster(), "cluster start 10.0.0.1 --data /srv/images", "cluster join 10.0.0.1:7400 # with $DPLODA_TOKEN", "cluster invite --coordinators 0 --workers 8 --valid 24h", "cluster trial",
		"cluster form --cluster c1:7400 --identity site/ana", "cluster kubernetes --coordinators dploda-coordinator-0.dploda-coordinator:7400")
	add(computing(newCoordinator()), "coordinator --identity site/c1 --state state --listen c1:7400 --join c2:7400,c3:7400")
	add(computing(newWorker()), "worker --identity site/w1 --join c1:7400 --data /srv/images")
	add(newCerts(), "certs init site --coordinators c1,c2,c3 --workers w1,w2 --operators ana", "certs issue site --role worker --name w3", "certs show site", "certs revoke site w1", "certs nats-config site")
	add(newToken(), "token create --name w3 --valid 30m")
	add(newWorkers(), "workers evict w1", "workers readmit w1")
	add(newReplicas(), "replicas list", "replicas remove ID", "replicas readdress c2=10.0.0.8:7400 --identity site/c1 --state state")
	add(newLeader(), "leader transfer")
	add(newCheckpoint(), "checkpoint list", "checkpoint verify", "checkpoint export backup.dploda", "checkpoint restore backup.dploda --state new-state --newest")

	add = group(root, "Tools for developers")
	add(computing(newDenoise()), "denoise builtin:general --data public-pictures")
	add(computing(newFeatures()), "features examples/pretrain-drawn.yaml --out features.safetensors")
	add(computing(newSteer()), "steer --run run/demo --data public-pictures --out steered")
	add(newChaos(), "chaos --seed 1 --duration 10m")

	add = group(root, "Diagnostics")
	add(computing(newVersion()), "version")
	add(newHealth(), "health --ready")
}
