# What a person who builds, tests or releases weir needs. `make help` lists the targets.

# The toolchain line of go.mod names a Go release with the fixes weir relies on; auto lets an older go fetch it.
export GOTOOLCHAIN := auto
# Releases are static and name no directory of this machine. All targets compile with the same settings, so that they share the result.
# Only the race detector needs cgo; what its tests build has it off again.
export CGO_ENABLED := 0
# No target links debug information, so the compiler need not write it. The compiler and the linker are also faster if
# they collect garbage seldom; the soft limit keeps that from exhausting a small machine.
BUILDFLAGS := -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=400 GOMEMLIMIT=1200MiB'
export GOFLAGS := $(BUILDFLAGS) $(shell GOTOOLCHAIN=local go env GOFLAGS 2>/dev/null)

VERSION ?= $(shell sed -n 's/^const Number = "\(.*\)"/\1/p' internal/versioninfo/versioninfo.go)
COMMIT  ?= $(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null || echo unknown)
# SOURCE_DATE_EPOCH is the time of all files that `make dist` writes: by default that of the commit.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)

DOCKER ?= docker

# TEST_TIMEOUT bounds each package's tests. TESTFLAGS go to go test as they are, such as TESTFLAGS='-run TestReload'.
TEST_TIMEOUT ?= 45m
TESTFLAGS    ?=
# PACKAGES limits test, test-long, race and test-system to some packages, such as PACKAGES='./l4 ./server'.
# By default the slowest packages start first, so that none of them runs alone at the end.
ALL_PACKAGES := ./internal/test/e2e ./server ./cmd/weir/internal/demo ./l7/exchange ./l4 ./cluster ./...
PACKAGES     ?= $(ALL_PACKAGES)
# `make lint` runs go vet.
GOTEST := go test -vet=off -count=1 -timeout $(TEST_TIMEOUT) -ldflags=-w
# By default, go test runs one package per core, and in it one test per core. Many tests mostly wait, so run at least four.
OVERLAP := $(if $(filter 1 2 3,$(shell nproc)),-p 4 -parallel 4)
# KEPT selects the packages with tests, and keeps their test binaries so that only changed ones are linked again.
KEPT = -o bin/test/packages/ $$(go list -e -find -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' $(PACKAGES))
RACE_KEPT = $(subst bin/test/,bin/race/,$(KEPT))
# RACETEST is GOTEST with the race detector, which by default makes every process wait for a second when it exits.
RACETEST := CGO_ENABLED=1 $(GOTEST) -race -exec 'env CGO_ENABLED=0 GORACE=atexit_sleep_ms=0'
# SEQUENTIAL_TESTS compute much on one CPU, where the race detector has little to find. `make race` omits them.
SEQUENTIAL_TESTS := TestTemplateBombs TestTemplateWithoutEnd TestDocumentBombs TestMissingReferencesAreLinear \
	TestPoolMatchesModel TestTableStaysWithinItsSize TestSourcesOverflow TestMergeBounds TestRefreshMatchesTranslation \
	TestPlainStatements TestManualLinks TestHTTP3AcceptsBurst
RACE_SELECTION := -short -skip "^($$(echo $(SEQUENTIAL_TESTS) | tr ' ' '|'))$$"
# CORE_PACKAGES are those of `make race-core`. They start no weir process and import no cloud SDK, so they compile quickly.
CORE_PACKAGES := ./cluster ./l7/... ./l4/... ./sni ./upstream ./discovery ./health/... ./internal/eventloop ./internal/http3
# RACED_SYSTEM_TESTS reach concurrent code that no other test reaches, so they also run with the race detector.
RACED_SYSTEM_TESTS := internal/network/bgp internal/network/nat internal/provider/store internal/network/vip server \
	internal/test/e2e/kernel_system_test.go internal/test/clustertest
# LONE_TESTS require that no connection is lost, which needs CPU time for heartbeats, or they take that time from others.
# No other package runs next to them.
LONE_TESTS := TestManyAddresses.*|TestConnectionsSurvivePathChanges|TestServicesFailOver.*|TestPlannedChangesKeepServiceConnections|TestRollingUpgradeAndRollback
LONE_PACKAGES := ./internal/test/clustertest ./internal/test/kubetest ./internal/network/ecmp
# SEEDS are one seed or a range for `make simulate`, and SIMULATIONS its packages.
SEEDS ?= 0-399
SIMULATIONS ?= ./internal/network/vip ./server/internal/simulation
# FUZZTIME is the time of each fuzz target. Targets behind sockets hardly cover the same twice, so little is tried to make inputs small.
FUZZTIME ?= 10s
FUZZMINIMIZE ?= 20x
# RESULTS is what `make docs-performance` makes the manual's page of: by default what it was made of before.
PERFORMANCE := bench/results/performance.json
RESULTS ?= $(PERFORMANCE)
# BENCHFLAGS go to the scenario runner, CLUSTERFLAGS to that of the cluster, MICROFLAGS to go test -bench.
BENCHFLAGS ?=
CLUSTERFLAGS ?=
# FAULTFLAGS select the trials of bench-faults, such as FAULTFLAGS='-target owner -duration 2s'.
FAULTFLAGS ?=
MICROFLAGS ?= -benchtime 300ms
# BASE is the commit that bench-compare compares with, COMPARE_PACKAGES the directories whose benchmarks it runs; none are those
# of the hot pieces.
BASE ?=
COMPARE_PACKAGES ?=

# TEST_TAGS are the build tags of all tests, so that the linters see every file.
TEST_TAGS   := system,conformance,dist,scale,mysql,switchover,vm
STATICCHECK := go tool -modfile=tools/go.mod staticcheck

.DEFAULT_GOAL := build
.PHONY: build slim deb dist release image demo dashboard deps check test simulate test-long race race-core test-system test-tier test-growth test-vm soak dist-test mysql-test conformance lint fuzz clean help
.PHONY: bench bench-faults bench-forwarding bench-wan bench-quick docs-performance bench-cluster bench-switchover microbench bench-compare

build: ## write bin/weir
	@./scripts/build.sh bin/weir -ldflags '$(LDFLAGS)'

slim: ## write bin/slim/weir, without DNS providers, cloud SDKs, Kubernetes, etcd and WebAssembly
	@./scripts/build.sh bin/slim/weir -tags slim -ldflags '$(LDFLAGS)'

deb: ## write the Debian package for this machine to dist/
	rm -rf dist
	go run ./packaging/dist -version '$(VERSION)' -commit '$(COMMIT)' -time '$(SOURCE_DATE_EPOCH)' \
		-formats deb -arch "$$(go env GOHOSTARCH)"

dist: ## write packages, archives, images and checksums to dist/, for amd64 and arm64
	rm -rf dist
	go run ./packaging/dist -version '$(VERSION)' -commit '$(COMMIT)' -time '$(SOURCE_DATE_EPOCH)'

release: ## run make dist, and upload its files as a draft release; needs the version's tag and gh
	@git tag --points-at HEAD | grep -qxF 'v$(VERSION)' || { echo 'release: this commit lacks the tag v$(VERSION)'; exit 1; }
	$(MAKE) dist
	gh release create 'v$(VERSION)' --draft --verify-tag --title '$(VERSION)' --notes 'See CHANGELOG.md.' dist/*

image: ## build the container images for this machine, and load them as weir and weir-traefik; DOCKER=podman selects Podman
	rm -rf bin/image
	go run ./packaging/dist -version '$(VERSION)' -commit '$(COMMIT)' -time '$(SOURCE_DATE_EPOCH)' \
		-formats image -arch "$$(go env GOHOSTARCH)" -out bin/image
	set -e; for image in bin/image/weir-*.tar; do $(DOCKER) load --input "$$image"; done

demo: slim ## run three nodes with sample servers, and show what clients see of failures; needs nothing installed
	bin/slim/weir demo --scene tier

# Node.js 26 or later and npm build the dashboard. Nothing else needs them: what they write is committed.
dashboard: admin/dashboard/node_modules ## build the admin endpoint's web page, after a change of its sources
	cd admin/dashboard && npm run --silent build && \
	{ find src public -type f; ls index.html package*.json tsconfig.json vite.config.ts; } | LC_ALL=C sort | xargs sha256sum >built.sha256

admin/dashboard/node_modules: admin/dashboard/package-lock.json
	cd admin/dashboard && npm ci --silent && touch node_modules

deps: ## install Debian's servers and clients for system tests and benchmarks; without root, list what is missing
	./scripts/test-deps.sh

test: ## run the unit, property, in-process and loopback tests; needs only Go
	@./scripts/build.sh bin/test/weir -ldflags=-w
	WEIRTEST_BUILT=test $(GOTEST) -short $(OVERLAP) $(KEPT) $(TESTFLAGS)

# go test repeats a package's tests if their code, or a file or variable that they read, has changed. WEIRTEST_BUILT
# therefore carries the identity of the binary. SOURCE_TESTS read files through other programs, so they always run.
SOURCE_TESTS := ./internal/test/repo
check: lint ## run lint, and the tests of make test that a change can have affected since they last passed here
	@./scripts/build.sh bin/test/weir -ldflags=-w
	export WEIRTEST_BUILT=test:$$(go tool buildid bin/test/weir) && \
	$(filter-out -count=1,$(GOTEST)) -short $(OVERLAP) $$(go list $(PACKAGES) | grep -vxF "$$(go list $(SOURCE_TESTS))") && \
	$(GOTEST) -short $(SOURCE_TESTS)

simulate: ## run the simulations in virtual time with SEEDS, such as 0-399, and print the timeline of a failing seed
	WEIR_SEEDS=$(SEEDS) $(GOTEST) -timeout 0 -run '^TestSimulation$$' $(TESTFLAGS) $(SIMULATIONS)

# Another seed, or a soak, can change any test. Otherwise, the tests that do not scale would only repeat `make test`.
test-long: ## run the tests of make test that scale, with more seeds and larger sizes
	@./scripts/build.sh bin/test/weir -ldflags=-w
	tests=$(if $(WEIR_SEED)$(WEIR_SOAK),.,$$(go run ./internal/test/scaled)) && \
	WEIRTEST_BUILT=test $(GOTEST) $(OVERLAP) -run "$$tests" $(KEPT) $(TESTFLAGS)

race: ## run the tests of make test, and the weir processes that they start, under the race detector; needs a C compiler
	@CGO_ENABLED=1 ./scripts/build.sh bin/race/weir -race -ldflags=-w
	WEIRTEST_BUILT=race $(RACETEST) $(RACE_SELECTION) $(RACE_KEPT) $(TESTFLAGS)

race-core prebuild: PACKAGES = $(CORE_PACKAGES)
race-core: ## run the part of make race that tests the data path, health checks, discovery and gossip
	$(RACETEST) $(RACE_SELECTION) $(RACE_KEPT) $(TESTFLAGS)

# prebuild compiles ahead for test-system and race-core, and runs no test. .ci/run calls it while other tests wait.
.PHONY: prebuild
prebuild:
	go list -export -test -tags system ./... >/dev/null
	for tags in slim notracing,profiling; do go list -export -tags $$tags ./cmd/weir >/dev/null || exit; done
	$(RACETEST) -c $(RACE_KEPT)

test-system: system-deps ## test with real databases, proxies, namespaces, containers and a browser; needs root, installs them
	@$(MAKE) --no-print-directory --keep-going -j1 system-shared system-lone system-raced

# The parts of test-system. Each runs even if another has failed. .ci/run calls all but system-raced.
.PHONY: system-deps system-shared system-lone system-raced
system-deps: deps
	./scripts/container-deps.sh
ifneq ($(PACKAGES)$(TESTFLAGS),$(ALL_PACKAGES))
system-shared:
	$(GOTEST) -tags system -skip '^TestTier$$' $$(./scripts/system-tests.sh $(PACKAGES:/...=)) $(TESTFLAGS)
else
system-shared:
	$(GOTEST) -tags system -skip '^(TestTier|$(LONE_TESTS))$$' $$(./scripts/system-tests.sh .)
system-lone:
	$(GOTEST) -tags system -p 1 -run '^($(LONE_TESTS))$$' $(LONE_PACKAGES)
endif
ifeq ($(PACKAGES),$(ALL_PACKAGES))
system-raced:
	$(RACETEST) -tags system $$(./scripts/system-tests.sh $(RACED_SYSTEM_TESTS)) $(TESTFLAGS)
endif

test-tier: deps ## check the guarantees of a highly available tier under random faults; needs root
	$(GOTEST) -tags system -run '^TestTier$$' $(TESTFLAGS) ./internal/test/clustertest

test-growth: deps ## run one tier for an hour, and check that its use of resources does not grow; needs root
	$(GOTEST) -timeout 2h -v -tags system,scale -run '^TestTierDoesNotGrow$$' $(TESTFLAGS) ./internal/test/clustertest

test-vm: ## test the Debian package and the nftables rules on three kernels, and the arm64 binary; needs root
	./scripts/test-deps.sh vm
	$(GOTEST) -timeout 4h -v -tags system,vm $(TESTFLAGS) ./internal/test/vm

soak: deps race ## run race; then test-long, test-system, test-tier and test-growth with a new seed or WEIR_SEED, all sizes and exact durations; then conformance
	seed=$${WEIR_SEED:-$$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')} && echo "WEIR_SEED=$$seed" && \
	WEIR_SEED=$$seed WEIR_SOAK=1 $(MAKE) --keep-going test-long test-system test-tier test-growth conformance TEST_TIMEOUT=3h

dist-test: deps ## test the release further: rpm, many containers, a minimal Debian, reproducible builds
	./scripts/container-deps.sh
	$(GOTEST) -tags system,dist $(TESTFLAGS) ./internal/test/packaging

mysql-test: deps ## test with MySQL 9 what test-system tests with MariaDB
	./scripts/container-deps.sh mysql
	$(GOTEST) -tags system,mysql -run '^TestMySQL(Group)?$$' $(TESTFLAGS) ./server ./internal/test/e2e

conformance: deps ## run the conformance tests of the Gateway API and write their report; CONFORMANCE has further flags
	./scripts/container-deps.sh
	$(if $(CONFORMANCE),,CONFORMANCE_REPORT=$(CURDIR)/tools/conformance/report.yaml) \
	$(GOTEST) -timeout 1h -tags system,conformance -run '^TestConformance$$' $(TESTFLAGS) ./internal/test/packaging

# The linters need a quarter less CPU time if they collect garbage seldom.
lint: export GOGC := 400
lint: dashboard ## gofmt, go vet, staticcheck, module checks, and the types, linter and built files of the dashboard; needs Node.js
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')) || exit 1; \
	if [ -n "$$unformatted" ]; then echo "gofmt: run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	go vet -tags $(TEST_TAGS) ./...
	go vet -tags slim $$(git grep -l '^//go:build slim' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)
	$(STATICCHECK) -tags $(TEST_TAGS) ./...
	go mod tidy -diff
	go -C tools mod tidy -diff
	go -C tools/nfpm mod tidy -diff
	go -C tools/gatewayapi mod tidy -diff
	go mod verify
	cd admin/dashboard && npm run --silent lint
	@if [ -n "$$(git status --porcelain -- admin/dashboard/dist admin/dashboard/built.sha256)" ]; then \
		echo "lint: the dashboard's built files differ from the committed ones: commit the result of make dashboard"; exit 1; fi

fuzz: ## run every fuzz target for FUZZTIME
	@set -e; for dir in $$(git ls-files '*_test.go' | xargs grep -l '^func Fuzz' | xargs -n1 dirname | sort -u); do \
		for target in $$(grep -h '^func Fuzz' $$dir/*_test.go | sed 's/^func \(Fuzz[A-Za-z0-9_]*\).*/\1/'); do \
			echo "== $$dir $$target"; \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime $(FUZZMINIMIZE) ./$$dir; \
		done; \
	done

bench: build deps ## compare CPU time, memory and latency with HAProxy, nginx, dnsdist, Traefik and Caddy; takes 25 minutes
	./scripts/bench-rivals.sh
	go run ./bench $(BENCHFLAGS)

bench-faults: build deps ## count the sessions that faults cost, beside HAProxy with keepalived; needs root and 15 minutes
	./scripts/bench-rivals.sh
	go run ./bench faults $(FAULTFLAGS)

bench-forwarding: build deps ## compare kernel forwarding with handwritten rules and with relays; needs root and seven minutes
	./scripts/bench-rivals.sh
	go run ./bench forwarding

bench-wan: build deps ## measure throughput over lines with delay and loss; needs root and about five minutes
	go run ./bench wan $(WANFLAGS)

bench-quick: ## like bench, with seven rounds and without Traefik and Caddy
	$(MAKE) bench BENCHFLAGS='-rounds 7 -rivals haproxy,nginx,dnsdist $(BENCHFLAGS)'

docs-performance: ## write the performance page, its chart and the README's figures from RESULTS, a file of bench/results
	@[ "$(RESULTS)" -ef $(PERFORMANCE) ] || cp "$(RESULTS)" $(PERFORMANCE)
	go run ./bench report $(PERFORMANCE)

bench-cluster: build ## measure how soon the nodes of a cluster know what has died, and what that costs
	go run ./bench cluster $(CLUSTERFLAGS)

bench-switchover: deps ## count the writes that switchovers and accidents of databases cost behind weir and HAProxy; takes ten minutes
	./scripts/container-deps.sh mysql
	./scripts/bench-rivals.sh
	PATH=/opt/weir-bench-rivals/bin:$$PATH \
	go test -count=1 -timeout 30m -tags system,switchover -run '^TestSwitchover$$' -v ./internal/test/e2e $(SWITCHOVERFLAGS)

microbench: ## run the benchmarks that stand beside the code
	go test -run '^$$' -bench . -benchmem $(MICROFLAGS) ./...

bench-compare: ## compare the benchmarks beside the code with those of another commit, BASE=ref
	@./scripts/bench-compare.sh '$(BASE)' $(COMPARE_PACKAGES)

clean: ## remove what was built
	rm -rf bin dist

help: ## list the targets
	@sed -n 's/^\([a-z-]*\):[^#]*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 15
