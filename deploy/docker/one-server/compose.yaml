# One node and a small Express application. docs/one-server.md has the commands. Before the first start, run this once:
#
#   docker compose run --rm -T holdfast init >> .env
name: holdfast-one-server

# By default, Docker keeps a container's log until the disk is full.
x-logging: &logging {driver: json-file, options: {max-size: 20m, max-file: "5"}}

services:
  holdfast:
    image: holdfast
    pull_policy: never
    restart: unless-stopped
    logging: *logging
    # A node needs up to 33 s to stop: drain-wait (3s), twice drain-timeout (10s), and 10 s to close its files.
    stop_grace_period: 45s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits: {core: 0} # a core dump would contain session data and keys
    environment:
      HOLDFAST_REDIS_ADDR: ":6379" # other services connect to redis://:KEY@holdfast:6379
      HOLDFAST_CONSOLE_ADDR: 127.0.0.1:7610
      # For backups:
      #HOLDFAST_SNAPSHOT_SCHEDULE: 30m
      #HOLDFAST_SNAPSHOT_DIR: /backups
      #HOLDFAST_SNAPSHOT_KEEP: "96"
    volumes:
      - data:/var/lib/holdfast
      - key:/etc/holdfast # the cluster key and the settings
      # For backups:
      #- /mnt/backups/holdfast:/backups
    ports: ["127.0.0.1:7610:7611"] # responds only while the service "console" runs

  app:
    image: node:24-slim
    restart: unless-stopped
    logging: *logging
    init: true
    user: node
    command: [node, /app/app.mjs]
    environment:
      HOLDFAST_ADDR: holdfast:8080
      HOLDFAST_KEY: ${HOLDFAST_KEY:-}
      SESSION_SECRET: ${SESSION_SECRET:?add it to .env}
    volumes: ["./app:/app:ro"]
    ports: ["127.0.0.1:3000:3000"]
    depends_on: [holdfast]

  # A tunnel to the console, which listens only on its container's loopback address. It starts only if you name it.
  console:
    image: node:24-slim
    profiles: [console]
    init: true
    user: node
    network_mode: service:holdfast
    command:
      - node
      - --eval
      # The name of the node's container resolves only in Docker's networks, so the tunnel can't listen on the host's addresses.
      - >-
        net.createServer((browser) => stream.pipeline(browser, net.connect(7610, "127.0.0.1"), browser, () => {}))
        .listen(7611, "${COMPOSE_PROJECT_NAME}-holdfast-1")

  # Copies a cluster key from standard input into its volume, for the node's user. It starts only if you name it.
  import-key:
    image: node:24-slim # any image with a shell
    profiles: [setup]
    init: true
    network_mode: none
    volumes: ["key:/etc/holdfast"]
    working_dir: /etc/holdfast
    command:
      - sh
      - -ec
      - |
        umask 077
        cat > /tmp/key
        test -s /tmp/key || { echo "nothing was changed: pass the cluster key on standard input" >&2; exit 1; }
        test -s cluster.key || cp /tmp/key cluster.key
        cmp -s /tmp/key cluster.key || { echo "nothing was changed: the volume has another cluster key. Keep it, or use a new volume" >&2; exit 1; }
        chown 65532:65532 . cluster.key
        chmod go= . cluster.key
        sync . cluster.key

volumes:
  data:
  key:
