openapi: 3.1.1
info:
  title: dploda cluster
  version: "1"
  license: {name: Apache 2.0, identifier: Apache-2.0}
  summary: The coordinators' port, as operators, joining workers and other coordinators use it.
  description: |
    Every coordinator answers, over TLS 1.3 with a certificate of the cluster on both sides.
    Only the leader changes anything: another one answers 421 and names the address to ask.
    Every request may be made again. Answers may get more fields at any time; fields of a
    request that a version does not know are refused. How to connect from other programs:
    threat-model.md#other-programs. An example in Python: examples/python/submit_run.py.
servers:
  - url: https://{address}
    description: any coordinator
    variables: {address: {default: "c1:7400", description: "--listen of a coordinator"}}
security: [{certificate: []}]
tags:
  - {name: jobs}
  - {name: cluster}
  - {name: privacy, description: the ledger and its data domains}
  - {name: nodes, description: how nodes join and leave; coordinators and workers ask for it by themselves}
  - {name: bases, description: public bases that 'dploda submit' uploads}

paths:
  /v1/jobs:
    get:
      tags: [jobs]
      operationId: listJobs
      summary: All jobs that are remembered, in the order in which they came
      responses:
        "200": {description: The jobs, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Job"}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      tags: [jobs]
      operationId: submitJob
      summary: Put a job into the queue
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/SubmitRequest"}}}}
      responses:
        "200": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: getJob
      summary: One job
      responses:
        "200": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/stop:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: stopJob
      summary: Stop a job; it can be started again
      responses:
        "200": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/finish:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: finishSampling
      summary: End a job's sampling with the images that it has
      responses:
        "200": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/start:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: startJob
      summary: Let a job that was stopped or failed go on where it was
      responses:
        "200": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/logs:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: getLog
      summary: A job's log by all coordinators, from its beginning, in the order of their clocks
      parameters:
        - {name: follow, in: query, allowEmptyValue: true, description: "given, with any value: go on until the job ends", schema: {type: string}}
        - {name: here, in: query, allowEmptyValue: true, description: "given, with any value, and with a whole id: the log of the coordinator that is asked, some MiB at most", schema: {type: string}}
        - {name: from, in: query, description: the number of bytes to skip, schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: The log, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/files:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: listFiles
      summary: What a job has left
      description: Each share/STAGE.tar holds a stage's files; all of them together are the share/ of 'dploda fetch'.
      responses:
        "200": {description: Its durable files, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/File"}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{job}/files/{path}:
    parameters:
      - {$ref: "#/components/parameters/job"}
      - {name: path, in: path, required: true, description: as listFiles names it; its slashes may stand as they are, schema: {type: string}}
    get:
      tags: [jobs]
      operationId: getFile
      summary: The content of a file
      responses:
        "200": {$ref: "#/components/responses/Bytes"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/status:
    get:
      tags: [cluster]
      operationId: getStatus
      summary: Coordinators, workers and the running job, as the leader knows them
      parameters:
        - {name: here, in: query, allowEmptyValue: true, description: "given, with any value: what the coordinator that is asked knows", schema: {type: string}}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/page/{path}:
    parameters:
      - {name: path, in: path, required: true, description: "nothing for the whole cluster, or jobs/ID; its slashes may stand as they are", schema: {type: string}}
    get:
      tags: [cluster]
      operationId: getPage
      summary: What 'dploda page' shows, for people
      responses:
        "200": {description: A page that needs nothing else, content: {text/html: {}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/replicas:
    get:
      tags: [cluster]
      operationId: listReplicas
      summary: The coordinators
      responses:
        "200": {description: The coordinators, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Replica"}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      tags: [nodes]
      operationId: addReplica
      summary: Make a coordinator a replica
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewReplica"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/replicas/{id}:
    delete:
      tags: [cluster]
      operationId: removeReplica
      summary: Take a coordinator out, for ever
      parameters: [{$ref: "#/components/parameters/replica"}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/replicas/{id}/destroyed/{run}:
    post:
      tags: [nodes]
      operationId: destroyedSecret
      summary: Say that this coordinator has the secret of a run no more
      parameters:
        - {$ref: "#/components/parameters/replica"}
        - {name: run, in: path, required: true, schema: {$ref: "#/components/schemas/ID"}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/form:
    post:
      tags: [cluster]
      operationId: formCluster
      summary: Begin the ledger of a new cluster, if none of its coordinators has one
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leader/transfer:
    post:
      tags: [cluster]
      operationId: transferLeadership
      summary: Let another coordinator lead
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/TransferRequest"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/workers/{name}/evict:
    parameters: [{$ref: "#/components/parameters/worker"}]
    post:
      tags: [cluster]
      operationId: evictWorker
      summary: Keep a worker out
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/workers/{name}/admit:
    parameters: [{$ref: "#/components/parameters/worker"}]
    post:
      tags: [cluster]
      operationId: admitWorker
      summary: Let an evicted worker in again
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/domains:
    post:
      tags: [privacy]
      operationId: registerDomain
      summary: Register a data domain with its budget
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewDomain"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/domains/{name}:
    post:
      tags: [privacy]
      operationId: reviseDomain
      summary: Raise a data domain's budget
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Revision"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/domains/{name}/withdrawals:
    post:
      tags: [privacy]
      operationId: withdrawPerson
      summary: Keep a person out of all further steps, as 'dploda domain withdraw' does
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/WithdrawnPerson"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ledger:
    get:
      tags: [privacy]
      operationId: getLedger
      summary: The ledger, as 'dploda ledger export' writes it
      responses:
        "200": {$ref: "#/components/responses/Bytes"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ledger/{run}/close:
    post:
      tags: [privacy]
      operationId: closeRun
      summary: End a run for ever and give back what it reserved
      parameters: [{name: run, in: path, required: true, description: "run of a job", schema: {type: string}}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/image-checks:
    post:
      tags: [jobs]
      operationId: checkImages
      summary: Ask every machine for the images of a job; repeat the request until the answer is done
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ImageCheckRequest"}}}}
      responses:
        "200": {description: The check so far, content: {application/json: {schema: {$ref: "#/components/schemas/ImageCheck"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/joint-runs/{run}/key:
    parameters: [{$ref: "#/components/parameters/jointRun"}]
    post:
      tags: [privacy]
      operationId: makeSiteKey
      summary: Make the cluster's secret for a joint run that is being proposed; it never leaves the coordinators
      responses:
        "200": {description: What may be known of it, content: {application/json: {schema: {$ref: "#/components/schemas/SiteKey"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/joint-runs/{run}/withdrawal:
    parameters: [{$ref: "#/components/parameters/jointRun"}]
    post:
      tags: [privacy]
      operationId: signWithdrawal
      summary: Sign in advance the message with which 'dploda sites withdraw' would leave the run
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/WithdrawalRequest"}}}}
      responses:
        "200": {description: The message, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/joint-runs/{run}/allow:
    parameters: [{$ref: "#/components/parameters/jointRun"}]
    post:
      tags: [privacy]
      operationId: allowJointRun
      summary: Allow the relay and the sites of a joint run; this takes a coordinator's certificate
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/AllowRequest"}}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens:
    post:
      tags: [nodes]
      operationId: createToken
      summary: Let one worker join that shows a secret, which stays with who asks
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/TokenRequest"}}}}
      responses:
        "200":
          description: When it ends
          content: {application/json: {schema: {type: object, required: [expires], properties: {expires: {$ref: "#/components/schemas/UnixTime"}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /join:
    post:
      tags: [nodes]
      operationId: join
      summary: Get a worker's certificate for a token
      security: []
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/JoinRequest"}}}}
      responses:
        "200": {description: The certificate, content: {application/json: {schema: {$ref: "#/components/schemas/Grant"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /join/machine:
    post:
      tags: [nodes]
      operationId: joinMachine
      summary: Get a certificate for an invitation, from the coordinator that holds the authority's key
      security: []
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Application"}}}}
      responses:
        "200": {description: The certificates, content: {application/json: {schema: {$ref: "#/components/schemas/Admission"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/bus:
    get:
      tags: [nodes]
      operationId: getBus
      summary: Where the message bus is
      responses:
        "200": {description: Addresses, content: {application/json: {schema: {$ref: "#/components/schemas/BusReply"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/bases:
    post:
      tags: [bases]
      operationId: offerBase
      summary: Offer a base's manifest
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": {description: What to upload first, content: {application/json: {schema: {$ref: "#/components/schemas/BaseReply"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/pieces/{hash}:
    post:
      tags: [bases]
      operationId: uploadPiece
      summary: Upload a piece of a base
      parameters: [{name: hash, in: path, required: true, schema: {$ref: "#/components/schemas/Hash"}}]
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/bases/{base}:
    parameters: [{$ref: "#/components/parameters/base"}]
    get:
      tags: [bases]
      operationId: getBase
      summary: The manifest of a base
      responses:
        "200": {$ref: "#/components/responses/Bytes"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/bases/{base}/{piece}:
    parameters:
      - {$ref: "#/components/parameters/base"}
      - {name: piece, in: path, required: true, description: "its number, from 0", schema: {type: integer, minimum: 0}}
    get:
      tags: [bases]
      operationId: getPiece
      summary: A piece of a base
      responses:
        "200": {$ref: "#/components/responses/Bytes"}
        default: {$ref: "#/components/responses/Problem"}

components:
  securitySchemes:
    certificate: {type: mutualTLS, description: "node.crt and node.key of an operator's folder; a few requests take other nodes' too"}

  parameters:
    job: {name: job, in: path, required: true, description: "a job's name, its id, or four or more of that one's first digits", schema: {type: string, minLength: 1}}
    replica: {name: id, in: path, required: true, description: id of a Replica, schema: {type: string}}
    jointRun: {name: run, in: path, required: true, description: sites.run of its config, schema: {$ref: "#/components/schemas/ID"}}
    worker: {name: name, in: path, required: true, description: a worker's name, schema: {type: string}}
    base: {name: base, in: path, required: true, description: SHA-256 of its manifest, schema: {$ref: "#/components/schemas/Hash"}}

  responses:
    Job: {description: The job as it is now, content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}
    Done: {description: It is done, content: {application/json: {schema: {type: object}}}}
    Bytes: {description: Its bytes, content: {application/octet-stream: {}}}
    Problem:
      description: |
        400, 404, 413: the request cannot be right; 403: not for this certificate; 409: refused, and again if
        asked again; 421: ask the leader; 503: may pass, ask again.
      content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}

  schemas:
    ID: {type: string, pattern: "^[0-9a-f]{32}$"}
    Hash: {type: string, pattern: "^[0-9a-f]{64}$", description: SHA-256}
    UnixTime: {type: integer, description: seconds since 1970}

    Problem:
      type: object
      required: [error]
      properties:
        error: {type: string, description: a sentence for people}
        leader: {type: string, description: "HOST:PORT to ask instead"}

    SiteKey:
      type: object
      required: [public, pad]
      properties:
        public: {type: string, description: the site's key in sites.roster}
        pad: {$ref: "#/components/schemas/Hash", description: sites.group_key is the group key XOR these bytes}

    Roster:
      type: object
      required: [sites, self, trusted]
      properties:
        sites: {type: array, items: {$ref: "#/components/schemas/RosterSite"}}
        self: {type: string, description: this cluster's name among the sites}
        trusted: {type: integer, description: sites.trusted}

    RosterSite:
      type: object
      required: [name, key]
      properties:
        name: {type: string}
        key: {type: string}

    AllowRequest:
      type: object
      required: [relay, roster]
      properties:
        relay: {type: string, description: sites.relay}
        roster: {$ref: "#/components/schemas/Roster"}

    WithdrawalRequest:
      type: object
      required: [roster, group_key]
      properties:
        roster: {$ref: "#/components/schemas/Roster"}
        group_key: {type: string, description: sites.group_key}

    SubmitRequest:
      type: object
      required: [job, kind, config]
      properties:
        job: {$ref: "#/components/schemas/ID", description: drawn by who asks; asked again with it, nothing is submitted twice}
        kind: {enum: [run, pretrain, sample, retrain]}
        config: {type: string, description: 'the YAML of run.yaml; its base is builtin:NAME or one that was uploaded. For sample and retrain, JSON with the whole id of a complete job and the flags of that command, such as {"job": "…", "n": 1000, "seed": 2}'}
        name: {type: string, description: "in place of the config's"}
        data: {type: string, description: "folder of the images on the cluster's machines, in place of the config's"}
        test_seed: {type: integer, minimum: 0, description: carry the job out reproducibly and NOT privately; only for public data}
        reuse: {type: boolean, description: "if a job has this kind, config, data and test_seed, in whatever state, answer with that job and queue none. Without it, a second request with another id spends its ε again"}

    Job:
      type: object
      required: [job, name, kind, state, by, time, stages, files, checkpoints]
      properties:
        job: {$ref: "#/components/schemas/ID"}
        name: {type: string}
        kind: {enum: [run, pretrain, sample, retrain]}
        state: {enum: [queued, running, stopping, complete, failed, stopped]}
        position: {type: integer, minimum: 1, description: in the queue}
        text: {type: string, description: how it ended}
        by: {type: string, description: name of the operator}
        time: {$ref: "#/components/schemas/UnixTime", description: of its submission}
        run: {$ref: "#/components/schemas/ID", description: in the ledger}
        stages: {type: [array, "null"], items: {type: string}, description: those that are done}
        files: {type: integer, description: how many it has left}
        checkpoints: {type: [array, "null"], items: {$ref: "#/components/schemas/Checkpoint"}}
        config_hash: {$ref: "#/components/schemas/Hash", description: "of its config; not told by coordinators of 0.1.0"}
        data: {type: string, description: as it was submitted}
        test_seed: {type: integer, minimum: 0, description: as it was submitted}
        config: {type: string, description: "resolved; a list leaves it out once the job has ended"}

    ImageCheckRequest:
      type: object
      required: [id, kind, config]
      properties:
        id: {$ref: "#/components/schemas/ID", description: random; a new one starts a new check}
        kind: {enum: [run, pretrain]}
        config: {type: string, description: as in SubmitRequest}
        data: {type: string, description: as in SubmitRequest}
        begun: {type: boolean, description: "the job continues a run, so the checks before the first charge do not apply"}
        key: {$ref: "#/components/schemas/Hash", description: between coordinators only}

    ImageCheck:
      type: object
      required: [done]
      properties:
        done: {type: boolean}
        nodes: {type: array, items: {$ref: "#/components/schemas/NodeImages"}}
        digest: {$ref: "#/components/schemas/Hash", description: between coordinators only}

    NodeImages:
      type: object
      required: [name, role, state]
      properties:
        name: {type: string}
        role: {enum: [coordinator, worker]}
        state: {enum: [present, missing, unusable, different, charged, unknown], description: charged means by another ledger on that machine}
        folder: {type: string, description: where a coordinator looked}
        text: {type: string, description: "why, unless the images are present"}

    Checkpoint:
      type: object
      required: [phase, commits, charges, sha256, size]
      properties:
        phase: {type: string}
        commits: {type: integer, description: steps of the phase until then}
        charges: {type: integer, description: privacy charges of the phase until then}
        sha256: {$ref: "#/components/schemas/Hash"}
        size: {type: integer, description: bytes}

    File:
      type: object
      required: [path, sha256, size]
      properties:
        path: {type: string}
        sha256: {$ref: "#/components/schemas/Hash"}
        size: {type: integer, description: bytes}

    Status:
      type: object
      required: [cluster, answered_by, leader, term, replicas, workers, job, bus, notes]
      properties:
        cluster: {type: string, description: its random name}
        answered_by: {type: string, description: name of the coordinator that tells}
        leader: {type: string, description: its name; empty if none is known}
        term: {type: integer, description: grows with each election}
        replicas: {type: [array, "null"], items: {$ref: "#/components/schemas/Replica"}}
        workers: {type: [array, "null"], items: {$ref: "#/components/schemas/Worker"}}
        job: {oneOf: [{type: "null"}, {$ref: "#/components/schemas/Progress"}], description: the running one}
        bus: {type: [array, "null"], items: {type: string}, description: URLs of the message bus}
        notes: {type: [array, "null"], items: {type: string}, description: "sentences that a person should read, most urgent first"}
        attempt: {$ref: "#/components/schemas/Attempt"}
        lost: {type: array, items: {$ref: "#/components/schemas/LostWorker"}, description: workers that took part within the last day and are gone}
        away: {type: array, items: {type: string}, description: workers that are expected back after a change of leader or job}
        machines: {type: boolean, description: the coordinator that tells was started by dploda cluster}
        reserve: {$ref: "#/components/schemas/Reserve"}

    LostWorker:
      type: object
      required: [name, time, cause]
      properties:
        name: {type: string}
        version: {type: string}
        time: {$ref: "#/components/schemas/UnixTime"}
        cause: {type: string}

    Reserve:
      type: object
      description: the running job's charges for crashes
      required: [lost, left]
      properties:
        lost: {type: integer, description: "charged, and released nothing"}
        left: {type: integer, description: that the phase under way may still lose}

    Attempt:
      type: object
      description: whether the coordinator that answers can carry the running job out
      required: [job, able]
      properties:
        job: {type: string}
        able: {type: boolean, description: it has the images and the base}
        lacks: {type: string, description: "why it cannot; left out while it does not know"}
        absent: {type: boolean, description: "the images are not there at all, and may come back"}

    Replica:
      type: object
      required: [id, name, address, role]
      properties:
        id: {type: string}
        name: {type: string}
        address: {type: string, description: "HOST:PORT"}
        role: {enum: [leader, follower, catching up, unreachable, unknown]}
        contact: {type: number, description: seconds since the leader heard of it}
        bus: {type: string, description: URL of its server of the message bus}
        version: {type: string, description: "of its program, if it has told"}

    Worker:
      type: object
      required: [name, state]
      properties:
        name: {type: string}
        kind: {type: string, description: device and arithmetic}
        speed: {type: number, description: "examples a second, by its own measurement, while it computes steps"}
        sampling_only: {type: boolean}
        state: {enum: [ready, joining, refused, resting, evicted]}
        text: {type: string, description: why}
        version: {type: string, description: "of its program, if it has told"}

    Progress:
      type: object
      required: [job, name, stage, done, total, unit]
      properties:
        job: {$ref: "#/components/schemas/ID"}
        name: {type: string}
        stage: {type: string}
        done: {type: integer}
        total: {type: integer}
        unit: {type: string, description: what done counts}
        epsilon: {type: number, description: spent so far}
        budget: {type: number, description: ε that it may spend}
        loss: {type: number, description: "released, smoothed"}
        rate: {type: number, description: "images a second, of the nominal batch, smoothed"}
        left: {type: number, description: seconds}
        waiting: {type: string, description: for what}
        order: {type: integer, description: never falls from one stage of a job to the next}

    NewDomain:
      type: object
      required: [name, epsilon, delta, unit, adjacency]
      properties:
        name: {type: string}
        epsilon: {type: number}
        delta: {type: number}
        unit: {enum: [image, group]}
        adjacency: {enum: [add-remove, replace-one]}

    Revision:
      type: object
      required: [epsilon, reason]
      properties:
        epsilon: {type: number}
        reason: {type: string}

    WithdrawnPerson:
      type: object
      required: [tags]
      properties:
        id: {type: string, description: "32 hexadecimal digits, which have no effect"}
        after: {type: integer, description: "the number of runs on private images after which the names were the person's; by default all so far"}
        tags: {type: string, contentEncoding: base64, description: "the keyed hashes of the person's names and images, 16 bytes each"}

    TokenRequest:
      type: object
      required: [token, valid]
      properties:
        token: {$ref: "#/components/schemas/Hash", description: "SHA-256 of \"dploda token 1\\n\" and the secret"}
        worker: {type: string, description: the only name that it is good for}
        valid: {type: integer, description: seconds}
        sampling_only: {type: boolean, description: the worker gets released files and nothing else}

    JoinRequest:
      type: object
      required: [secret, worker, key]
      properties:
        secret: {type: string, contentEncoding: base64}
        worker: {type: string, description: the name that it wants}
        key: {type: string, contentEncoding: base64, description: its public Ed25519 key}

    Grant:
      type: object
      required: [chain, root]
      properties:
        chain: {type: array, items: {type: string, contentEncoding: base64}, description: "its certificates, DER"}
        root: {type: string, contentEncoding: base64, description: "the authority's, DER"}
        revoked: {type: string, contentEncoding: base64, description: "list of revoked certificates, PEM"}

    Application:
      type: object
      required: [invitation, role, name, keys, signatures]
      properties:
        invitation: {type: string, contentEncoding: base64, description: its public Ed25519 key}
        role: {enum: [coordinator, worker]}
        name: {type: string, description: the name that it wants; a number is appended if that is taken}
        keys: {type: array, items: {type: string, contentEncoding: base64}, description: "public Ed25519 keys: the node's, and a coordinator's enroller's"}
        signatures: {type: array, items: {type: string, contentEncoding: base64}, description: "of the fields above, by the invitation and by each key"}

    Admission:
      type: object
      required: [grant, signature]
      properties:
        grant: {$ref: "#/components/schemas/Grant"}
        enroller: {type: string, contentEncoding: base64, description: "a coordinator's enroller's certificate, DER"}
        signature: {type: string, contentEncoding: base64, description: "the authority's, of the application and the list of revoked certificates"}

    TransferRequest:
      type: object
      properties:
        to: {type: string, description: id of a Replica; without it the most advanced one}

    BusReply:
      type: object
      required: [urls]
      properties:
        urls: {type: [array, "null"], items: {type: string}}
        coordinators: {type: array, items: {type: string}, description: "HOST:PORT of all coordinators"}

    NewReplica:
      type: object
      required: [id, name, address, bus, routes]
      properties:
        id: {type: string, description: new with each empty state folder}
        name: {type: string}
        address: {type: string, description: "HOST:PORT of its port"}
        bus: {type: string, description: "HOST:PORT of its message bus"}
        routes: {type: string, description: "HOST:PORT where other buses connect to it"}
        log: {type: array, items: {type: string}, description: "ids of all replicas by its own log, if that is not empty"}

    BaseReply:
      type: object
      required: [missing]
      properties:
        missing: {type: array, items: {type: integer}, description: "numbers of the pieces that the cluster lacks"}
