# The JavaScript clients, the web console, the site, and the examples.
.PHONY: install-js build-js pack-js test-js test-js-runtimes console test-console site test-site install-shop next-shop
.PHONY: next-django e2e e2e-django test-routers

# npm ci reinstalls every package, so run it only if the lock file has changed since the last installation.
# --include=dev installs the compiler even if NODE_ENV is production.
NPM_CI = { cmp -s package-lock.json node_modules/.installed || \
	{ $(WITH_NODE) npm ci --include=dev --no-audit --no-fund && cp package-lock.json node_modules/.installed; }; }

install-js:
	@cd client/js && $(NPM_CI)

build-js: install-js ## Build and publish: install the dependencies of the JavaScript clients and build them
	cd client/js && $(WITH_NODE) npm run build

# The guides install these files. A release has the same code, but takes some minutes.
pack-js: HAS_GO := $(shell command -v $(GO))
pack-js: build-js ## Build and publish: pack the JavaScript clients into dist/, for npm install; with Go, also the server for this machine
	@$(if $(HAS_GO),$(MAKE) --no-print-directory build,echo 'make pack-js: leaving out @holdfast/server, which needs Go')
	@rm -f dist/holdfast-{node,react,next,server}-*.tgz
	@$(WITH_NODE) node client/js/pack.mjs --out dist --version "$$(scripts/version)" --unpublished \
		$(if $(HAS_GO),"$$($(GO) env GOOS)/$$($(GO) env GOARCH)=bin/holdfast")

# Bun and Deno differ from Node.js in the errors of fetch and in node:http, so the tests with real nodes also run there.
# The left-out tests use @auth0/nextjs-auth0, which does not work in Deno, or flags of Node.js.
RUNTIMES := 'bun@1.5.0 --bun' 'deno@2.9.6 run --allow-all'
RUNTIME_TESTS := --project node test/nodes test/failover test/stores/nodes -t '^(?!.*(@auth0|in any of them|ends by itself))'

test-js: build build-js ## Test one part: check and test the JavaScript clients
	cd client/js && $(WITH_NODE) npm run check && $(WITH_NODE) npm test
	@$(MAKE) test-js-runtimes
test-js-runtimes:
	@cd client/js && for runtime in $(RUNTIMES); do \
		set -- $$runtime; package=$$1 name=$${1%@*}; shift; \
		run() { $(WITH_NODE) npm exec --yes --prefer-offline --package=$$package -- $$name "$$@"; }; \
		run --version >/dev/null || { echo "NOT CHECKED: the JavaScript client in $$package, which npm cannot install" >&2; \
			test "$$HOLDFAST_TOOLS" != required || exit; continue; }; \
		echo "make test-js: $$package"; \
		run "$$@" node_modules/vitest/vitest.mjs run $(RUNTIME_TESTS) || exit; \
	done

test-routers: export PATH := $(HOME)/.cache/holdfast/frameworks/bin:$(PATH)
test-routers: build build-js ## Test one part: test the Next.js provider with real routers in Chromium, Firefox, and WebKit; ARGS=--short runs CI's cells
	@scripts/ci-packages frameworks && scripts/ci-packages browsers
	@for version in 15 16; do (cd client/js/next/routers/$$version && $(NPM_CI)) || exit; done
	HOLDFAST_BIN=$(ROOT)/bin/holdfast node client/js/next/routers/run.ts $(ARGS)

console: ## Build and publish: build the pages of the web console into api/console/dist
	@cd api/console/web && $(NPM_CI)
	cd api/console/web && $(WITH_NODE) npm run build

# go install needs no Node.js, because Git has the built files. So they must be those of the committed sources.
test-console: console ## Test one part: test the web console in Chromium on real nodes, and that its built files match their sources
	@$(MAKE) build # with the files that `make console` has built
	@if scripts/ci-packages chromium-headless-shell; then export HOLDFAST_TOOLS=required; fi; \
	cd api/console/web && $(WITH_NODE) npm run check && $(WITH_NODE) npm test
	@git diff --exit-code --stat -- api/console/dist && test -z "$$(git ls-files --others -- api/console/dist)" || \
		{ echo "make test-console: api/console/dist did not match its sources; it is rebuilt now: commit it"; exit 1; }

site: ## Build and publish: build the manual as a site with search into scripts/site/dist; fails on a broken link
	@cd scripts/site && $(NPM_CI)
	cd scripts/site && $(WITH_NODE) npm run build
test-site: site ## Test one part: test the site and its search in Chromium
	@scripts/ci-packages chromium-headless-shell || { test "$$HOLDFAST_TOOLS" != required; exit; }; cd scripts/site && $(WITH_NODE) npm test

# npm does not reinstall a package if its version is still the same, even if its files have changed. So delete the
# installed JavaScript clients first. Without --no-save, Debian's older npm would rewrite the lock file.
INSTALL_EXAMPLE = rm -rf node_modules/@holdfast && $(WITH_NODE) npm install --no-save --include=dev --no-audit --no-fund
install-shop: build build-js
	cd examples/next-shop && $(INSTALL_EXAMPLE)
next-shop: install-shop
	cd examples/next-shop && NEXT_TELEMETRY_DISABLED=1 $(WITH_NODE) npm run build
next-django: install-shop # for its stand-ins
	cd examples/next-django && $(INSTALL_EXAMPLE) && ./find-python

e2e: next-shop ## Test one part: test the example shop in Chromium while nodes are killed; SHORT=1 takes a minute
	@scripts/ci-packages chromium-headless-shell haproxy
	cd examples/next-shop && $(WITH_NODE) npm test

e2e-django: next-django bin/stripe-mock ## Test one part: test the example of Next.js with Django in browsers, and the migration to it
	@scripts/ci-packages browsers
	cd examples/next-django && $(WITH_NODE) npm test
bin/stripe-mock:
	GOBIN=$(ROOT)/bin $(GO) install github.com/stripe/stripe-mock@v0.203.0
