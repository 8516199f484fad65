# The Job's pod runs this. A pod that replaces another follows the job that the first has submitted.
set -euf
# Not in a condition: a cluster that cannot be asked must not pass for one without the job.
jobs=$(dploda jobs --json)
mkdir -p "$JOB"
if echo "$jobs" | grep -Eq "\"name\": ?\"$JOB\""; then
  echo "the cluster has a job called $JOB already, which this pod follows"
  exec dploda wait "$JOB" --out "$JOB"
fi

if [ -n "$CONFIG" ]; then
  printf '%s\n' "$CONFIG" >"$JOB.yaml"
# What init prints is for the images' owner, and not for a log.
elif ! dploda init /data --name "$DOMAIN" --out "$JOB.yaml" --force $INIT >"$JOB.init.txt" 2>&1; then
  echo "init has failed. To see why, run this in the pod dploda-operator-0: dploda init /data --name $DOMAIN $INIT"
  exit 2
fi
if [ -n "$BUDGET" ]; then
  dploda domain register "$DOMAIN" $BUDGET
fi
exec dploda submit "$JOB.yaml" --name "$JOB" --wait --out "$JOB" $SUBMIT
