# Which tests run side by side in `make test-all`, so that CI keeps two cores busy.
.PHONY: test-all bench-and-chaos race-packages test-server

SEPARATELY := $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)
CLIENT_TESTS := test-js test-frameworks test-client test-django test-python test-redis

# Tests on real nodes often wait. So most of their steps have a target beside them that only computes, at low priority.
# The chaos tests judge speed, so they run alone.
TOGETHER = set -o pipefail; $(MAKE) -kw $(SEPARATELY) $(1) 2>&1 | .ci/failures-last
nice-%:
	@nice -n 19 $(MAKE) $*

test-all: build ## Everyday: run the linters, and all tests, each once; installs the Debian packages that they need (scripts/ci-packages)
	@$(MAKE) lint lint-new
	@$(call TOGETHER,-j2 bench-and-chaos)
	@$(call TOGETHER,-j4 test-console test-helm test-workflows e2e SHORT=1 nice-race-packages)
	@$(MAKE) e2e-django
	@$(call TOGETHER,-j2 test-release nice-simulate test-site FOR=0s ARGS=-failovers=1000)
	$(MAKE) test-server
# With `make -j1`, the tests would inherit the pipe of the job server, and make would wait forever for a process that they leave behind.
bench-and-chaos:
	@for each in test-bench chaos-short soak; do $(MAKE) $$each || failed=1; done; test -z "$$failed"
race-packages: # compiles what test-server will need
	@CGO_ENABLED=1 $(GO) build -race ./api ./cluster

test-server: build bin/gotestsum ## Test one part: test the server, with the race detector where goroutines share memory, and the clients
	@.ci/test-side-by-side '$(MAKE) -k -j2 $(SEPARATELY) $(CLIENT_TESTS)' env $(RACE) --raw-command -- scripts/test-server $(LONG)
