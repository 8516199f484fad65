# Three coordinators and three workers on one machine: to try a cluster, or for
# a site of one machine. A machine's death takes all of it: for a cluster that
# survives one, see kubernetes/ and systemd/.
#
# Beside this file: identities/NAME/ (a folder that `dploda certs issue` makes for
# each node, readable by user 65532) and data/ (the images). See README.md.
#
# Each /tmp is an anonymous volume: compressed archives are unpacked there, encrypted, and
# take their full size.
name: dploda

x-node: &node
  image: dploda:latest
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    core: 0 # no dump of private images
  memswap_limit: 16g # equal to mem_limit: nothing private is swapped out
  mem_limit: 16g

x-coordinator: &coordinator
  <<: *node
  # SIGTERM: hand over the lead, finish or abandon the step, write a checkpoint.
  stop_grace_period: 2m
  environment: [DPLODA_RELAY_LOGIN, HTTPS_PROXY, NO_PROXY] # for joint runs: from the shell or .env, if they are set

x-worker: &worker
  <<: *node
  stop_grace_period: 1m
  tmpfs: ["/bases:mode=1777,size=4g"] # the jobs' bases, which are public
  healthcheck:
    test: [CMD, /usr/local/bin/dploda, health, --admin, "127.0.0.1:7404"]
    interval: 10s
    timeout: 5s
    start_period: 30s
    retries: 3
  command:
    - worker
    - --identity=/identity
    - --join=c1:7400,c2:7400,c3:7400
    - --data=/data
    - --threads=2
    - --cache=/bases
    - --admin=127.0.0.1:7404

services:
  c1:
    <<: *coordinator
    command: [coordinator, --identity=/identity, --state=/var/lib/dploda, "--listen=c1:7400", "--bus=c1:7401", "--routes=c1:7402", "--join=c2:7400,c3:7400", --data=/data, "--admin=127.0.0.1:7403"]
    volumes: ["./identities/c1:/identity:ro", "./data:/data:ro", "/tmp", "c1-state:/var/lib/dploda"]
  c2:
    <<: *coordinator
    command: [coordinator, --identity=/identity, --state=/var/lib/dploda, "--listen=c2:7400", "--bus=c2:7401", "--routes=c2:7402", "--join=c1:7400,c3:7400", --data=/data, "--admin=127.0.0.1:7403"]
    volumes: ["./identities/c2:/identity:ro", "./data:/data:ro", "/tmp", "c2-state:/var/lib/dploda"]
  c3:
    <<: *coordinator
    command: [coordinator, --identity=/identity, --state=/var/lib/dploda, "--listen=c3:7400", "--bus=c3:7401", "--routes=c3:7402", "--join=c1:7400,c2:7400", --data=/data, "--admin=127.0.0.1:7403"]
    volumes: ["./identities/c3:/identity:ro", "./data:/data:ro", "/tmp", "c3-state:/var/lib/dploda"]
  w1:
    <<: *worker
    volumes: ["./identities/w1:/identity:ro", "./data:/data:ro", "/tmp"]
  w2:
    <<: *worker
    volumes: ["./identities/w2:/identity:ro", "./data:/data:ro", "/tmp"]
  w3:
    <<: *worker
    volumes: ["./identities/w3:/identity:ro", "./data:/data:ro", "/tmp"]
  # `docker compose run --rm operator status`: a command inside the network, for it
  # must reach whichever coordinator leads.
  operator:
    <<: *node
    profiles: [operator]
    restart: "no"
    healthcheck: {disable: true}
    # 'sites host' and 'join' keep a joint run's withdrawal and login below XDG_STATE_HOME.
    environment: {DPLODA_CLUSTER: "c1:7400,c2:7400,c3:7400", DPLODA_IDENTITY: /identity, XDG_STATE_HOME: /results/.state}
    volumes: ["./identities/operator:/identity:ro", "./data:/data:ro", "/tmp", "./results:/results"]

volumes:
  c1-state:
  c2-state:
  c3-state:
