# The tests of each part.
.PHONY: quick-go quick-redis quick-js quick-django quick-python test-client test-bench test-redis install-frameworks test-frameworks
.PHONY: differential test-django test-django-current test-django-upstream django-model test-python test-helm test-kubernetes test-docker test-workflows

# Build the tools with `go build`: `go tool` would compile the standard library again for them, without -trimpath.
bin/gotestsum: TOOL := gotest.tools/gotestsum
bin/staticcheck: TOOL := honnef.co/go/tools/cmd/staticcheck
bin/gofumpt: TOOL := mvdan.cc/gofumpt
bin/gotestsum bin/staticcheck bin/gofumpt: go.mod
	@mkdir -p bin
	$(GO) build -o $@ $(TOOL)

# gotestsum prints the result of each package immediately, and all failures again at the end. -ldflags=-w halves the time for
# linking. -vet=off avoids running vet twice, because `make lint` runs it too. -p 3 runs three packages in parallel even on two
# cores, because tests with real processes mostly wait.
GOTESTSUM := $(ROOT)/bin/gotestsum --format pkgname-and-test-fails --format-hide-empty-pkg
GO_TEST_FLAGS := -vet=off -ldflags=-w -p 3

# By default, the race detector delays the end of each process by a second. The tests end hundreds of processes, so
# atexit_sleep_ms=50 shortens this delay. The threshold makes it clear its records of a large buffer in place, without page faults.
RACE := GORACE='atexit_sleep_ms=50 clear_shadow_mmap_threshold=67108864' $(ROOT)/scripts/race-tests $(GOTESTSUM)
LONG := $(GO_TEST_FLAGS) -parallel 4 -timeout 40m

# Exit code 3 means that a program is missing. The file adds that to the last lines of `make test`.
IF_INSTALLED = || { test $$? = 3 && note='NOT CHECKED: the $(1) clients, which need $(2)' && echo "$$note" && \
	echo "{\"Output\":\"$$note\"}" >$(ROOT)/bin/test-$(1).json; }
quick-go:
	@cd client && HOLDFAST_BIN=$(ROOT)/bin/holdfast $(call QUICK,client,./...)
quick-redis:
	@cd tests/conformance/redis && HOLDFAST_BIN=$(ROOT)/bin/holdfast $(call QUICK,redis,./...)
quick-js:
	@cd client/js && { $(NPM_CI) && $(WITH_NODE) npx vitest run $(SHUFFLE) node/test/nodes next/test/nodes; } $(call IF_INSTALLED,JavaScript,Node.js and npm)
quick-django:
	@scripts/test-django tests.test_contract tests.test_sessions.SiteTests $(call IF_INSTALLED,Django,the packages named above)
quick-python:
	@(command -v python3 >/dev/null || exit 3; cd client/python && python3 -m unittest tests.test_client) $(call IF_INSTALLED,Python,python3)

test-client: build bin/gotestsum ## Test one part: test the Go client against real nodes
	@cd client && HOLDFAST_BIN=$(ROOT)/bin/holdfast CGO_ENABLED=1 $(RACE) -- -race $(LONG) ./...

test-bench: build ## Test one part: check the pinned costs of requests, and test `make bench` on real nodes
	@scripts/ci-packages redis-server
	$(GO) test $(GO_TEST_FLAGS) -run '^$$' -bench '^BenchmarkCost$$' -benchtime 3x ./api ./service
	cd scripts/bench && $(GO) test $(GO_TEST_FLAGS) -timeout 20m .

test-redis: build bin/gotestsum ## Test one part: test applications that were written for Redis against real nodes; FAILOVER_TIME=60 kills leaders for a minute
	@cd tests/conformance/redis/express && $(NPM_CI)
	@cd tests/conformance/redis && HOLDFAST_BIN=$(ROOT)/bin/holdfast $(WITH_NODE) $(GOTESTSUM) -- $(LONG) ./...

# npm copies the JavaScript clients, and doesn't notice when their files change. So copy them again.
install-frameworks test-frameworks differential: export PATH := $(HOME)/.cache/holdfast/frameworks/bin:$(PATH)
install-frameworks: build-js
	@scripts/ci-packages frameworks && scripts/ci-packages redis-server
	@cd tests/conformance/frameworks && $(NPM_CI) && for each in node react next; do \
		rm -rf node_modules/@holdfast/$$each/{dist,cjs} && cp -R ../../../client/js/$$each/{package.json,dist,cjs} node_modules/@holdfast/$$each || exit; done
test-frameworks: build install-frameworks bin/gotestsum ## Test one part: run the same scenarios against every web framework on real nodes; ARGS='-run /Flask' selects some
	@scripts/ci-packages browsers
	@cd tests/conformance/frameworks && HOLDFAST_BIN=$(ROOT)/bin/holdfast $(GOTESTSUM) -- $(LONG) -count=1 . ./differential $(ARGS)
differential: build install-frameworks ## Find faults: compare the framework stores with the usual ones in all generated cases; STORE=Django selects one
	@cd tests/conformance/frameworks && HOLDFAST_BIN=$(ROOT)/bin/holdfast $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout 2h -v ./differential -run '_$(STORE)' -all $(ARGS)

test-django: build ## Test one part: test the Django package against real nodes; ARGS=tests.test_sessions selects tests
	scripts/test-django $(or $(ARGS),--exclude-tag=current)
test-django-current: build ## Test one part: the same on the current Django, plus PostgreSQL and the model's fixed seeds
	@scripts/ci-packages pages || { test "$$HOLDFAST_TOOLS" != required; exit; }; \
	PYTHON="$$HOME/.cache/holdfast/pages/bin/python" scripts/test-django $(ARGS)
test-django-upstream: build ## Test one part: run Django's own tests of sessions and caches with the package; needs Debian
	@scripts/ci-packages python3-django && tests=$$(scripts/django-sources) || \
		{ echo "NOT CHECKED: Django's own tests" >&2; test "$$HOLDFAST_TOOLS" != required; exit; }; \
	DJANGO_TESTS=$$tests PYTHON=/usr/bin/python3 scripts/test-django tests.test_upstream
SEEDS ?= 2000
django-model: ## Find faults: compare random requests with Django's own sessions, for SEEDS seeds from SEED
	@HOLDFAST_TEST_SEEDS=$(SEED):$$(($(SEED) + $(SEEDS))) $(MAKE) test-django-current ARGS=tests.test_model

test-python: build ## Test one part: test the package for FastAPI and Flask against real nodes; ARGS=tests.test_shops selects tests
	scripts/test-python $(ARGS)

test-helm manifests: export PATH := $(PATH):$(HOME)/.cache/holdfast/helm/bin
test-helm: ## Test one part: test the Helm chart in deploy/helm
	@if scripts/ci-packages helm; then export HOLDFAST_TOOLS=required; fi; cd deploy/helm && $(GO) test $(GO_TEST_FLAGS) -count=1 .
test-kubernetes: build ## Test one part: run the manual's procedures on the Kubernetes cluster in HOLDFAST_TEST_CONTEXT; it drains a machine
	@test -n "$$HOLDFAST_TEST_CONTEXT" || { echo "set HOLDFAST_TEST_CONTEXT to the kubectl context of a test cluster: see docs/contributing/test-methods.md" >&2; exit 2; }
	cd deploy/helm && $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout 60m -v ./live
test-docker: pack-js ## Test one part: build the images, and run both Compose files and Render's Blueprint on this machine's Docker engine
	@$(WITH_NODE) scripts/test-docker
	cd deploy && $(GO) test $(GO_TEST_FLAGS) -count=1 -timeout 30m -v -run TestRender -docker

test-workflows: export PATH := $(HOME)/.cache/holdfast/actionlint/bin:$(PATH)
test-workflows: ## Test one part: lint the workflows in .github, and the scripts that publish releases
	@scripts/ci-packages actionlint || { test "$$HOLDFAST_TOOLS" != required; exit; }; actionlint && shellcheck scripts/bench/pages/prepare .ci/failures-last .ci/stages scripts/django-sources scripts/flaky scripts/install-python deploy/render/start examples/next-django/on-render scripts/lint/run scripts/publish scripts/publish-packages scripts/test-arm64 scripts/test-docker .ci/test-side-by-side scripts/version
