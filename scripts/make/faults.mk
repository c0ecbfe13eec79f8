# Long searches for faults, and benchmarks. See docs/contributing/test-methods.md.
.PHONY: flaky flaky-fake-time vuln fuzz simulate simulate-pairs access mutants bench bin/bench archive soak bin/relay
.PHONY: chaos-bins chaos crashpoints chaos-all chaos-short

FOR ?= 10s
SEED ?= 1
# RECORD=name makes `make bench` and `make chaos` write docs/results/name.json.
# Changes to the manual and its records don't make the recorded version dirty.
RECORDED_VERSION = $(if $(shell git status --porcelain -uno -- ':!docs' ':!*.md'),$(VERSION),$(VERSION:-dirty=))
RECORDING = $(if $(RECORD),-commit $(RECORDED_VERSION) -record $(ROOT)/docs/results/$(RECORD).json)

ROUNDS ?= 3
flaky: build bin/gotestsum ## Find faults: repeat the tests of `make test` ROUNDS times on a busy machine, and list the failures; ARGS='-count=50 ./api' selects some
	@GO='$(GO)' scripts/flaky $(ROUNDS) $(ARGS)
# testing/synctest fixes the time, but not the order of goroutines. These packages use it, and take under a second.
FAKE_TIME := ./api/console ./api/tokens ./cluster/raftnet ./cluster/wire/simnet ./service/events \
	./internal/lifecycle $(addprefix ./server/,backup credentials diskwatch problemlog)
flaky-fake-time:
	@$(MAKE) --no-print-directory flaky ARGS='-count=70 $(FAKE_TIME)'

vuln: ## Find faults: look for known vulnerabilities in what the server and the Go client use; needs the network
	for module in . client; do (cd $$module && $(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(ARGS) ./...) || exit; done

fuzz: ## Find faults: run each fuzz test for FOR (default 10s; 1000x means 1000 inputs)
	scripts/fuzz $(FOR)

# go test prints the output of a running test only if the test's package is the current directory. So run the simulation
# in tests/simulate.
simulate: ## Find faults: simulate faults, overlapping faults, and interleaved requests for FOR each (default 10s), beginning with seed SEED
	@cd tests/simulate && $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout=0 -run=TestSimulation -for=$(FOR) -seed=$(SEED) $(ARGS)
	@$(GO) test $(GO_TEST_FLAGS) -count=1 -timeout=0 ./cluster ./service -run='^Test(Overlap|InterleavedRequests)$$' -for=$(FOR) -seed=$(SEED)

simulate-pairs: ## Find faults: in simulated clusters, lose a node after each kind of slowness, ROUNDS times, and print how long logins fail
	@cd tests/simulate && $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout=0 -run=TestPairs -trials=$(ROUNDS) -seed=$(SEED) $(ARGS)

access: ## Find faults: check random requests on every route and port against a model of the access rules for FOR, beginning with seed SEED
	@cd tests/access && $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout=0 -run=RandomHistories -for=$(FOR) -seed=$(SEED) $(ARGS)

mutants: ## Find faults: introduce faults into the code one by one, and check that a test detects each; ARGS=journal selects some
	scripts/mutants/run $(ARGS)

bench: export GOFLAGS := $(filter-out -pgo=off,$(GOFLAGS))
bench: build bin/bench ## Measure: measure three nodes; PEERS=nats,redis compares them with these stores; ARGS='-quick' makes a smoke run
	bin/bench $(if $(PEERS),-peers $(PEERS)) $(RECORDING) $(ARGS)

bin/bench:
	cd scripts/bench && $(GO) build -o $(ROOT)/bin/bench .

archive: build bin/bench ## Measure: measure a save and a restore of 1 million sessions; ARGS='-quick' makes a smoke run
	bin/bench -rows archive $(ARGS)

soak: build ## Measure: keep three nodes under a steady load for FOR (default 1m), and fail if anything keeps growing; RATE=0 is full load
	$(GO) run ./scripts/soak $(if $(filter file,$(origin FOR)),,-for $(FOR)) $(if $(RATE),-rate $(RATE)) $(ARGS)

# The targets below inject faults into real nodes. If they run as root, each node has its own network and disk; see
# docs/contributing/test-methods.md.
CHAOS := $(WITH_NODE) $(GO) run ./scripts/chaos -bin bin/holdfast -hooks-bin bin/holdfast-chaos -older-bin bin/holdfast-older $(RECORDING)
FAULTS ?= all
NODES ?= 3

bin/relay:
	cd client && $(GO) build -o $(ROOT)/bin/relay ./internal/relay
chaos-bins: build build-js bin/relay
	$(GO) build -tags chaos -o bin/holdfast-chaos ./cmd/holdfast
	GO='$(GO)' scripts/build-released bin/holdfast-older
	@scripts/ci-packages iproute2 e2fsprogs nftables strace haproxy nginx

chaos: chaos-bins ## Find faults: inject FAULTS=kill-leader,cut-leader (or degrees, pairs, or all) into real nodes for FOR=1m, each at least once, and check all answers; NODES=3,5
	$(CHAOS) -faults '$(FAULTS)' -nodes $(NODES) -for $(FOR) $(ARGS)

crashpoints: ## Find faults: crash real nodes at each crash point of their code, and check all answers
	$(MAKE) chaos FAULTS=crash FOR=1s

chaos-all: chaos-bins ## Find faults: inject all faults on three and on five nodes, each at least once, and for at least FOR (default 10s) per run
	$(CHAOS) -nodes 3,5 -for $(FOR) $(ARGS)

chaos-short: build build-js bin/relay ## Find faults: a short run for every commit: a few faults on three and on five nodes, in about 5 minutes
	@scripts/ci-packages iproute2 e2fsprogs nftables strace haproxy nginx
	$(WITH_NODE) $(GO) run ./scripts/chaos -bin bin/holdfast -short $(ARGS)
