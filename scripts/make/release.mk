# Building, testing, and publishing a release.
.PHONY: manifests release publish test-release test-arm64 test-installs test-packages

manifests: ## Build and publish: write the manifests in deploy/kubernetes from the Helm chart
	@scripts/ci-packages helm && cd deploy/helm && $(GO) test $(GO_TEST_FLAGS) -count=1 -run TestChart_GeneratesPlainManifests . -update

# To refresh cmd/holdfast/default.pgo, start nodes with --admin-addr, save each node's /debug/pprof/profile during each
# `holdfast bench` workload, and merge the files with `go tool pprof -proto`.
release: ## Build and publish: build everything that people install into dist/, with the version from CHANGELOG.md
	cd scripts/release && $(GO) run . -out $(ROOT)/dist -platforms '$(PLATFORMS)' $(if $(filter command environment,$(origin VERSION)),-version $(VERSION)) $(UNCOMMITTED) \
		$(if $(TAG),-tag '$(TAG)' -image $(REGISTRY)/holdfast)

REGISTRY ?= ghcr.io/holdfastdb
publish: ## Build and publish: publish what `make release TAG=v1.2.3` has built; the release workflow runs this
	scripts/publish dist '$(TAG)' $(REGISTRY)

test-release: PLATFORMS ?= $(shell $(GO) env GOOS)/$(shell $(GO) env GOARCH)
test-release: UNCOMMITTED := -uncommitted
test-release: build release ## Test one part: build the release for this platform, and install each of its files as a user would
	@$(call TOGETHER,-j2 test-installs test-packages)

test-arm64: build ## Test one part: run an arm64 node under QEMU beside two amd64 nodes, and compare their data
	GOARCH=arm64 $(GO) build -o bin/holdfast-arm64 ./cmd/holdfast
	@scripts/ci-packages qemu-user-static
	scripts/test-arm64

test-installs: bin/gotestsum
	@cd scripts/release && $(ROOT)/bin/gotestsum --format pkgname-and-test-fails -- $(GO_TEST_FLAGS) -count=1 . -args -dist $(ROOT)/dist
test-packages:
	@scripts/test-packages dist
