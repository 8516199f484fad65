# The Job's pod runs this. A pod that replaces another follows the job that the first has submitted.
set -euf

submitted() {
  # A cluster that cannot be asked must not pass for one without the job.
  jobs=$(dploda jobs --json) || exit 1
  echo "$jobs" | grep -Eq "\"name\": ?\"$JOB\""
}

# with FLAGS COMMAND... appends the flags as a shell reads them, so that their quotes work.
with() {
  flags=$1
  shift
  eval "\"\$@\" $flags"
}

mkdir -p "$JOB"
if submitted; then
  echo "the cluster has a job called $JOB already, which this pod follows. Nothing is submitted: a new run needs a new name"
  exec dploda wait "$JOB" --out "$JOB"
fi

if [ -n "$CONFIG" ]; then
  printf '%s\n' "$CONFIG" >"$JOB.yaml"
# What init prints is for the images' owner, and not for a log.
elif ! (with "$INIT" dploda init /data --name "$DOMAIN" --out "$JOB.yaml" --force) >"$JOB.init.txt" 2>&1; then
  echo "init has failed. To see why, run this in the pod dploda-operator-0: dploda init /data --name $DOMAIN --out $JOB.yaml --force $INIT"
  exit 2
fi
if [ -n "$BUDGET" ]; then
  with "$BUDGET" dploda domain register "$DOMAIN"
fi
if with "$SUBMIT" dploda submit "$JOB.yaml" --name "$JOB" --wait --out "$JOB"; then
  exit 0
fi
if submitted; then
  exit 1 # the next pod follows it
fi
# No further pod: it could be admitted minutes later, and spend a budget that was registered for another job.
echo "$JOB was not submitted. Uninstall this release, and install it with other values; 'budget' registers a budget"
exit 2
