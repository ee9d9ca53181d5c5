# `make` builds; the other targets are what contributors and CI run.
GO ?= go
TOOL = $(GO) tool -modfile=$(CURDIR)/proto/tools/go.mod

.PHONY: build release site site-test site-bench workflow test long race stall fuzz explore lessons chaos bench versus etcd on-etcd programs failover style lint lint-page node-retry compat alerts chart kubernetes vuln gen course picture check

build:
	$(GO) build -o kv ./cmd/kv

# Builds static, stripped programs, archives, packages, the site and their checksums in dist; PLATFORMS=linux-amd64 for one.
PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64
release:
	GO="$(GO)" bash cmd/release/packaging/build $(PLATFORMS)

# Writes the playground for a browser tab as static files.
site:
	$(GO) run ./cmd/release/site dist/site

# Tests and measures these files in Chromium. `make site course FLAGS=-site=../../dist/site` takes the course in a tab.
ON_SITE = $(GO) test -count 1 -timeout 1h ./repl/page -site $(CURDIR)/dist/site
site-test: site
	$(ON_SITE) -run '^TestTab' $(FLAGS)
site-bench: site
	$(ON_SITE) -run '^$$' -bench 'TabStart' -benchtime 3x
	$(ON_SITE) -run '^$$' -bench 'TabIdle' -benchtime 30x
	$(ON_SITE) -run '^$$' -bench 'TabCourse' -benchtime 2x

test:
	$(GO) test ./...

# The tests that call testsched.Long or testsched.Size, in the packages that have them.
LONG_CALL = ^.testsched\.Long|testsched\.Size
LONG_FILES = $(shell grep -rlE --include='*_test.go' '$(LONG_CALL)' .)
LONG = $(shell awk -F '[^A-Za-z0-9_]' '/^func Test/ { test = $$2 } /$(LONG_CALL)/ { print test }' $(LONG_FILES) | paste -sd '|' -)
long:
	KV_LONG=1 $(GO) test -parallel 8 -run '^($(LONG))$$' $(sort $(dir $(LONG_FILES)))

# The race detector has nothing to find in tests that compute for seconds on one goroutine, and makes them ten times slower.
# It does not reach the programs that a test compiles.
SEQUENTIAL = .*BoundsMemory|DeepNesting.*|DeletedKeysCountAsWork|ManyAgainstModel|InvalidRecordsWithValidChecksums.*|.*FlippedBit.*|PowerFailureAnywhere
SEQUENTIAL_PACKAGES = proto/fault|proto/pki|proto/textfile|repl/internal/keyfile|repl/syntax
COMPILING = Examples
RACE = $(GO) test -race -short -skip '^Test($(SEQUENTIAL)|$(COMPILING))$$'

# cmd runs apart: beside package node, the two would starve each other's clusters on a small machine. Its tests
# mostly wait for processes.
race:
	$(RACE) -parallel 4 ./cmd/kv
	$(RACE) $$($(GO) list ./... | grep -vE '^kv/(cmd/.*|$(SEQUENTIAL_PACKAGES))$$')

# The tests, frozen at random moments: finds those that depend on timing. FLAGS are those of go test.
stall:
	KV_LONG=1 $(GO) test -exec 'bash $(CURDIR)/.ci/stall' $(FLAGS) ./...

# Each fuzz target for a short while; FUZZTIME=10m for a long one. Go minimizes each input that finds new coverage, in a number
# of runs that is quadratic in its length, and fuzzes nothing meanwhile. Its default limit for one input is a minute.
FUZZTIME ?= 10s
fuzz:
	@for p in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$p | grep '^Fuzz'); do \
			echo "$$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x $$p || exit 1; \
		done; \
	done

# Interrupts the procedures of a cluster at random steps; node/internal/explore/DESIGN.md explains ONLY.
RUNS ?= 2000
SEED ?= $(shell date +%s)
explore:
	$(GO) test -timeout 0 ./node/internal/explore -run Explore -runs $(RUNS) -seed $(SEED) -only '$(ONLY)'

# Starts each lesson STARTS times beside two busy loops, and takes those with long preparations HARD_STARTS times.
STARTS ?= 5
HARD_STARTS ?= 50
lessons:
	dir=$$(mktemp -d) && trap 'kill $$busy; rm -rf "$$dir"' EXIT && trap 'exit 1' INT TERM && \
		$(GO) test -c -o "$$dir/test" ./repl/lessons && \
		for i in 1 2; do sh -c 'while :; do :; done' & busy="$$busy $$!"; done && \
		KV_LONG=1 "$$dir/test" -test.v -test.run '^TestStarts$$' -starts $(STARTS) -hard-starts $(HARD_STARTS) $(FLAGS)

# Checks that chaos finds the bugs of node/planted, and none in a build without them, and that events and why tell
# the truth about it. CHAOS_SEEDS=200 for many seeds; .ci/chaos has the other settings.
chaos:
	$(GO) test -tags planted -count 1 -parallel 3 -v -run '^TestChaosFinds' ./repl/chaos
	$(GO) test -timeout 0 ./node/internal/explore -run StoryOfChaos -stories $${CHAOS_SEEDS:-6} -seed $${CHAOS_FROM:-1}
	GO="$(GO)" bash .ci/chaos

bench:
	$(GO) test -run '^$$' -bench . -benchmem -timeout 1h ./...
	$(GO) run ./cmd/kv bench -playground -preload -duration 5s

# The shell and kv migrate on a real etcd: that of examples/versus, or the program ETCD.
on-etcd:
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && $(if $(ETCD),,$(GO) build -C examples/versus -o "$$dir" ./etcd &&) \
		KV_ETCD="$(or $(ETCD),$$dir/etcd)" $(GO) test -count 1 -run OnEtcd $(FLAGS) ./client/backup ./repl/keys ./repl/internal/keyspace ./repl/page ./cmd/kv

# Programs under kv lock: the same jobs under flock(1), five competing processes for two minutes, and the real etcdctl.
# Needs Linux with user namespaces, util-linux, dash, bash and etcdctl. FLAGS='-compete 20s' for a shorter run.
programs:
	$(GO) test -tags programs -count 1 -timeout 30m -v -run '^TestProof' ./cmd/kv $(FLAGS)

# Counts needless elections beside release 0.4.0, and times the replacement of a frozen leader, in half an hour. Needs
# Linux, strace, taskset and the git history. FLAGS='-stress 1m -pauses 1 -freezes 3' for a shorter run.
failover:
	$(GO) test -tags failover -count 1 -timeout 0 -parallel 8 -v -run '^TestProof' ./cmd/kv $(FLAGS)

# Compares kv with etcd, in 30 minutes; examples/versus/README.md has FLAGS for shorter runs.
FLAGS ?=
versus:
	cd examples/versus && $(GO) run . $(FLAGS)

# Runs tests of Kubernetes and etcd against kv. FLAGS are those of go test, such as '-run TestWatch'.
# etcd-programs is not part of etcd, because it needs haproxy, traefik and curl in the PATH.
etcd: etcd-kubernetes etcd-cacher etcd-common etcd-robustness
etcd-%:
	GO="$(GO)" bash examples/etcd/run $* $(FLAGS)

# Takes seconds: gofmt, and the rules of cmd/release/style for the lines that have changed since STYLE_BASE.
STYLE_BASE = c781929
style:
	@files=$$(gofmt -l .) && test -z "$$files" || { echo "run gofmt -w on:" $$files; exit 1; }
	$(GO) run ./cmd/release/style $(STYLE_BASE)

# The program of a tab, with the tags of cmd/release/site.
TAB_TAGS = -tags grpcnotrace,nethttpomithttp2
TAB_PACKAGES = ./cmd/tab

lint: style
	$(GO) vet ./...
	GOOS=darwin $(GO) vet ./...
	GOOS=linux $(GO) vet -tags programs ./cmd/kv
	GOOS=linux $(GO) vet -tags failover ./cmd/kv
	GOOS=linux $(GO) vet -tags kubernetes ./cmd/release/kubernetes
	for m in versus etcd etcd/kubernetes; do (cd examples/$$m && $(GO) vet ./... && $(TOOL) staticcheck ./...) || exit 1; done
	$(TOOL) staticcheck ./...
	staticcheck=$$($(TOOL) -n staticcheck) && export GOOS=js GOARCH=wasm && \
		$(GO) vet $(TAB_TAGS) $(TAB_PACKAGES) && $$staticcheck -tests=false $(TAB_TAGS) $(TAB_PACKAGES)

# Checks the JavaScript of the live page and of the tab. Needs Node.js 18.18 or newer, and npm.
lint-page:
	cd repl/page/_lint && npm ci --ignore-scripts --no-audit --no-fund
	repl/page/_lint/node_modules/.bin/eslint -c repl/page/_lint/eslint.config.js repl/page/web repl/page/testdata cmd/tab/web
	cd repl/page/_lint && node_modules/.bin/tsc

# Checks examples/node-retry, whose test must fail without the fix and pass with it. Needs what lint-page needs.
node-retry:
	GO="$(GO)" bash .ci/node-retry

# Fails if a program or the data of a release no longer works. CONTRIBUTING.md says how to add a release.
# The release with protocol 1 is not listed, because later ones conflict with it; its data and examples are checked.
RELEASES = b749f9c e9dbe03 c781929 cc740fc
compat:
	GO="$(GO)" bash .ci/compat $(RELEASES)

# Tests the alert rules. promtool is part of Prometheus.
alerts:
	promtool test rules examples/operate/alerts_test.yml

# Checks the Helm chart with helm lint and helm template.
chart:
	bash .ci/chart

# Checks the workflow for GitHub. Needs actionlint, or micromamba.
workflow:
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && . .ci/need && need "$$dir" actionlint actionlint && actionlint

# Installs the chart on a real API server, and operates its cluster under load. Needs root on Linux.
kubernetes:
	GO="$(GO)" bash .ci/kubernetes $(FLAGS)

# Looks for known vulnerabilities. curl tries the database first, because govulncheck has no
# exit code for a network failure. curl's are 5 and 6 (DNS), 7 (connect) and 28 (timeout).
VULNDB ?= https://vuln.go.dev
vuln:
	@curl -sS -m 5 -o /dev/null $(VULNDB)/index/db.json; case $$? in \
		5|6|7|28) echo "govulncheck is skipped: cannot reach $(VULNDB)" ;; \
		*) $(TOOL) govulncheck -db $(VULNDB) ./... ;; \
	esac

# Regenerates the code in proto/kv/v1 and node/etcd/internal/lockpb.
gen:
	cd proto && $(TOOL) buf lint && $(TOOL) buf generate && $(TOOL) buf generate --template buf.gen.vtproto.yaml
	cd proto && $(TOOL) buf generate ../node/etcd/internal/lockpb -o ../node/etcd/internal/lockpb

# Takes the whole course in a browser, at three sizes of the window. SCREENSHOTS=DIRECTORY saves a picture of each step.
course:
	KV_LONG=1 $(GO) test -count 1 -timeout 1h -parallel 2 ./repl/page -run '^TestCourse$$' -course -screenshots '$(SCREENSHOTS)' $(FLAGS)

# Films the live page for the README.
picture:
	$(GO) test -count 1 -v ./repl/page -run '^TestPicture$$' -picture page.gif

# What CI runs. STEPS='style test' for some of its steps, STEPS=-list for their names.
check:
	@bash .ci/run $(STEPS)
