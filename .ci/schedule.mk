# The stages of `make test-all`, and which tests run side by side, so that CI keeps two cores busy.
.PHONY: test-all chaos-and-soak test-server stage-lint stage-tests stage-browsers stage-release stage-chaos

SEPARATELY := $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)
CLIENT_TESTS := test-js test-frameworks test-client test-django test-django-current test-django-upstream test-python test-redis

# Tests on real nodes often wait, so several run at once. A target that only computes gets a low priority.
# The chaos tests judge speed, so they run alone.
TOGETHER = set -o pipefail; $(MAKE) -kw $(SEPARATELY) $(1) 2>&1 | .ci/failures-last
nice-%:
	@nice -n 19 $(MAKE) $*

# The checks that are cheap, or most likely to fail, come first.
STAGES := lint tests browsers release chaos
test-all: build ## Everyday: run the linters, and all tests, each once; STAGE=lint runs one stage; installs the Debian packages that they need
	$(if $(filter-out $(STAGES),$(STAGE)),$(error There is no stage "$(STAGE)". Choose from: $(STAGES)))
	@.ci/stages $(or $(STAGE),$(STAGES))

stage-lint: test-workflows lint-go lint-new test-helm
stage-tests: test-server
stage-browsers:
	@$(call TOGETHER,-j2 test-console e2e SHORT=1)
	@$(call TOGETHER,-j2 e2e-django nice-simulate FOR=0s ARGS=-failovers=1000)
	@$(call TOGETHER,-j2 test-routers ARGS=--short)
stage-release:
	@$(call TOGETHER,-j2 test-release test-site)
	@$(call TOGETHER,-j2 test-bench nice-vet-macos)
stage-chaos:
	@$(call TOGETHER,-j2 chaos-and-soak)
# With `make -j1`, the tests would inherit the pipe of the job server, and make would wait forever for a process that they leave behind.
chaos-and-soak:
	@for each in chaos-short soak; do $(MAKE) $$each || failed=1; done; test -z "$$failed"

test-server: build bin/gotestsum ## Test one part: test the server, with the race detector where goroutines share memory, and the clients
	@.ci/test-side-by-side '$(MAKE) -k -j2 $(SEPARATELY) $(CLIENT_TESTS)' env $(RACE) --raw-command -- scripts/test-server $(LONG)
