# The relay of joint runs, on a machine that all sites reach. See README.md.
name: dploda-relay

services:
  relay:
    image: dploda:latest
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [relay, "--listen=0.0.0.0:7500"]
    ports: ["7500:7500"]
    environment:
      DPLODA_RELAY_LOGIN: ${DPLODA_RELAY_LOGIN:?put the login of the sites into .env}
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 1g
    healthcheck: {disable: true} # the image's is for a coordinator
