# Three nodes, HAProxy and Prometheus on one machine, for trying out Holdfast. This does not protect against the loss of
# the machine. README.md has the commands.
name: holdfast

# By default, Docker keeps a container's log until the disk is full.
x-logging: &logging {driver: json-file, options: {max-size: 20m, max-file: "5"}}

x-node: &node
  image: holdfast
  pull_policy: never
  restart: on-failure
  logging: *logging
  # A node needs up to 33 s to stop: drain-wait (3s), twice drain-timeout (10s), and 10 s to close its files.
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # A core dump would contain session data and keys. The node raises its limit on open files as far as the engine allows.
  ulimits: {core: 0}

x-environment: &environment
  HOLDFAST_JOIN: 10.97.0.11:7101,10.97.0.12:7101,10.97.0.13:7101
  HOLDFAST_BOOTSTRAP_EXPECT: "3"
  HOLDFAST_TRUSTED_PROXIES: 10.97.0.10/32

services:
  n1:
    <<: *node
    # Only one service builds the image, because parallel builds of one tag can fail.
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile}
    environment:
      <<: *environment
      HOLDFAST_NODE_ID: n1
      HOLDFAST_ADVERTISE_ADDR: 10.97.0.11:7001
    volumes: ["n1:/var/lib/holdfast", "keys:/etc/holdfast:ro"]
    networks:
      holdfast: {ipv4_address: 10.97.0.11}
  n2:
    <<: *node
    environment:
      <<: *environment
      HOLDFAST_NODE_ID: n2
      HOLDFAST_ADVERTISE_ADDR: 10.97.0.12:7001
    volumes: ["n2:/var/lib/holdfast", "keys:/etc/holdfast:ro"]
    networks:
      holdfast: {ipv4_address: 10.97.0.12}
  n3:
    <<: *node
    environment:
      <<: *environment
      HOLDFAST_NODE_ID: n3
      HOLDFAST_ADVERTISE_ADDR: 10.97.0.13:7001
    volumes: ["n3:/var/lib/holdfast", "keys:/etc/holdfast:ro"]
    networks:
      holdfast: {ipv4_address: 10.97.0.13}

  haproxy:
    image: haproxy:2.8
    logging: *logging
    environment:
      HOLDFAST_BIND: ":8000"
      HOLDFAST_STATS: ":8404"
      HOLDFAST_N1: 10.97.0.11:8080
      HOLDFAST_N2: 10.97.0.12:8080
      HOLDFAST_N3: 10.97.0.13:8080
    volumes: ["../lb/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:8000:8000", "127.0.0.1:8404:8404"]
    networks:
      holdfast: {ipv4_address: 10.97.0.10}

  prometheus:
    image: prom/prometheus:v3.13.4
    logging: *logging
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "../monitoring/alerts.yaml:/etc/prometheus/alerts.yaml:ro", "prometheus:/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
    networks:
      holdfast: {ipv4_address: 10.97.0.20}

  # Creates the keys. It does not start with the others: run it once, with the command in README.md.
  keygen:
    <<: *node
    profiles: [setup]
    restart: "no"
    network_mode: none
    volumes: ["keys:/etc/holdfast"]

networks:
  holdfast:
    ipam:
      config: [{subnet: 10.97.0.0/24}]

volumes:
  n1:
  n2:
  n3:
  keys:
  prometheus:
