# `make help-all` prints the comments that begin with ##. `make help` prints only their first section.
GO ?= go
TOOL = $(GO) tool -modfile="$(CURDIR)/proto/tools/go.mod"
# With the tag, go test also has the slow tests. See node/nodetest/testsched/README.md.
TEST = $(GO) test -tags slow
FLAGS ?=

.PHONY: $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' Makefile)

## Every day

# With cgo, a node could not set its timer slack; see docs/operate/performance.md.
build: ## build ./kv
	CGO_ENABLED=0 $(GO) build -o kv ./cmd/kv

# A line is new if it has changed since 0.4.0.
STYLE_BASE = c781929
style: ## run gofmt, and check the new lines of Go
	@files=$$(gofmt -l .) && test -z "$$files" || { echo "run gofmt -w on:" $$files; exit 1; }
	@. .ci/checkout; if has_commit $(STYLE_BASE) 'the check of new lines'; then $(GO) run ./cmd/internal/style $(STYLE_BASE); fi

test: ## run the tests, also the slow ones
	$(TEST) ./...

check: ## run what CI runs. STEPS=-all for every step, -list for the names
	@bash .ci/run $(STEPS)

gen: ## generate the Go code of the .proto files
	cd proto && $(TOOL) buf lint && $(TOOL) buf generate && $(TOOL) buf generate --template buf.gen.vtproto.yaml
	cd proto && $(TOOL) buf generate ../node/etcd/internal/lockpb -o ../node/etcd/internal/lockpb

LIST_TARGETS = awk -F ':.*\#\# ' '/^\#\# / { print "\n" substr($$0, 4) } /^[a-z%-]+:.*\#\# / { printf "  %-15s %s\n", $$1, $$2 }'
help: ## list the everyday targets
	@sed '/^## More tests/,$$d' Makefile | $(LIST_TARGETS)

help-all: ## list all targets: more tests, linters, measurements, releases
	@$(LIST_TARGETS) Makefile

## More tests

# These functions find the tests that have a line with a pattern: their files, their packages, and a flag that selects them.
files_with = $(shell grep -rlE --include='*_test.go' '$1' .)
packages_with = $(sort $(dir $(call files_with,$1)))
tests_with = $(shell awk -F '[^A-Za-z0-9_]' '/^func Test/ { test = $$2 } /$1/ { print test }' $(call files_with,$1) | paste -sd '|' -)
run_tests_with = -run '^($(call tests_with,$1))$$'

SLOW_CALL = ^.testsched\.Slow
SLOW_TAG = ^..go:build slow
tagged_tests = $(shell grep -ohE '^func (Test|Fuzz|Example)[A-Za-z0-9_]*' $(call files_with,$(SLOW_TAG)) | cut -c 6- | paste -sd '|' -)
slow: ## run the tests that go test leaves out: those that call testsched.Slow, and those in files with the tag slow
	@$(TEST) -run '^($(call tests_with,$(SLOW_CALL))|$(tagged_tests))$$' $(call packages_with,$(SLOW_CALL)|$(SLOW_TAG))

LONG_CALL = ^.testsched\.Long|testsched\.Size
LONG_RUN = $(call run_tests_with,$(LONG_CALL))
# The tests of the page run separately, with one test for each core at a time. Each test has a browser, and more browsers
# can delay the nodes so much that they hold an election that the test does not expect.
long: ## run the tests that call testsched.Long or testsched.Size, at their full size
	KV_LONG=1 $(TEST) -timeout 1h -parallel 8 $(LONG_RUN) $(filter-out ./repl/page/,$(call packages_with,$(LONG_CALL)))
	KV_LONG=1 $(TEST) -timeout 1h $(LONG_RUN) ./repl/page

# The race detector has nothing to find in tests that compute for seconds on one goroutine, and makes them ten times slower.
# It does not reach the programs that a test compiles.
SEQUENTIAL = .*BoundsMemory|DeepNesting.*|DeletedKeysCountAsWork|ManyAgainstModel|InvalidRecordsWithValidChecksums.*|.*FlippedBit.*|.*Power(Failure|Cut)Anywhere
SEQUENTIAL_PACKAGES = proto/fault|internal/pki|internal/textfile|repl/keyfile|repl/syntax
COMPILING = Examples
RACE_SKIPS = $(SEQUENTIAL)|$(COMPILING)
RACE_FLAGS = -race -short -timeout 30m -skip '^Test($(RACE_SKIPS))$$'

# cmd runs apart: beside package node, the two would starve each other's clusters on a small machine. Its tests
# mostly wait for processes.
race: ## run the tests with the race detector
	$(TEST) $(RACE_FLAGS) -parallel 4 ./cmd/kv
	$(TEST) $(RACE_FLAGS) $$($(GO) list ./... | grep -vE '^kv/(cmd/.*|$(SEQUENTIAL_PACKAGES))$$')

RACE_CORE = ./node ./node/consensus ./node/replication ./node/transport ./node/storage ./node/server \
	./node/watch ./node/lease ./client ./client/internal/route ./internal/mux ./internal/requestid
# The tests of stored and damaged directories would take half of the time, so they are left to `make race`.
# The tests of node/fsm are left out, too. The tests of whole nodes run its code.
race-core: RACE_SKIPS := $(RACE_SKIPS)|Release.*|Recovery|MistreatedDirectory
race-core: ## the same without the slow tests, for whole nodes and the packages through which each request goes
	$(GO) test $(RACE_FLAGS) $(RACE_CORE)

PACKAGES ?= $(error name the packages, as in: make repeat PACKAGES=./repl/builtin/cluster)
repeat: RUNS = 300
repeat: ## run the tests of PACKAGES RUNS=300 times, and count the failures. FLAGS='-run TestNew' for one test
	RUNS='$(RUNS)' $(TEST) -count 1 -timeout 0 -exec 'bash "$(CURDIR)/.ci/repeat"' $(PACKAGES) $(FLAGS)

stall: ## freeze the tests at random moments. FLAGS='-count 20 -run TestNew' for one test
	KV_LONG=1 $(TEST) -exec 'bash "$(CURDIR)/.ci/stall"' $(FLAGS) ./...

# Go minimizes each input that finds new coverage, in a number of runs that is quadratic in its length, and fuzzes nothing
# meanwhile. Its default limit for one input is a minute.
FUZZTIME ?= 10s
fuzz: ## run each fuzz target for FUZZTIME=10s
	@for p in $$($(GO) list ./...); do \
		for f in $$($(TEST) -list '^Fuzz' $$p | grep '^Fuzz'); do \
			echo "$$p $$f"; $(TEST) -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x $$p || exit 1; \
		done; \
	done

# node/nodetest/explore/DESIGN.md explains ONLY.
RUNS ?= 2000
SEED ?= $(shell date +%s)
explore: ## interrupt joins, removals and elections at random steps, RUNS=2000 times
	$(TEST) -timeout 0 ./node/nodetest/explore -run Explore -runs $(RUNS) -seed $(SEED) -only '$(ONLY)'

life: RUNS = 100
life: ## replace all members of a secured cluster under its clients, in RUNS=100 random orders
	$(TEST) -count 1 -timeout 0 ./node/auth -run '^TestClientsOutliveAllMembers$$' -runs $(RUNS) -seed $(SEED)

# repl/shelltest/truth/DESIGN.md explains PLAN and TRANSCRIPTS.
truth: RUNS = $(if $(PLAN),1,1000)
truth: ## play RUNS=1000 random plans, and judge the cluster's progress and what the shell says
	$(TEST) -count 1 -timeout 0 ./repl -run '^TestTruth(OfSlowElections)?$$' $(if $(PLAN),-v) -runs $(RUNS) -seed $(SEED) \
		-plan '$(PLAN)' -transcripts '$(abspath $(TRANSCRIPTS))' $(FLAGS)

past: RUNS = 200
past: ## undo, revert and restore in RUNS=200 random histories, and judge them by the manual. RUNS=1 SEED=7 shows one
	$(TEST) -count 1 -timeout 0 ./repl/shelltest/past $(if $(filter 1,$(RUNS)),-v) -runs $(RUNS) -seed $(SEED) $(FLAGS)

# It also checks that events and why tell the truth about the faults. .ci/chaos has more settings.
chaos: ## check that chaos finds the planted bugs, and none without them. CHAOS_SEEDS=200 for many seeds
	$(GO) test -tags slow,planted -count 1 -parallel 3 -v -run '^TestChaosFinds' ./repl/builtin/chaos
	$(TEST) -timeout 0 ./node/nodetest/explore -run StoryOfChaos -stories $${CHAOS_SEEDS:-6} -seed $${CHAOS_FROM:-1}
	GO="$(GO)" bash .ci/chaos

STARTS ?= 5
HARD_STARTS ?= 50
lessons: ## start each lesson many times beside two busy loops. STARTS=1 HARD_STARTS=2 for a short run
	dir=$$(mktemp -d) && trap 'kill $$busy; rm -rf "$$dir"' EXIT && trap 'exit 1' INT TERM && \
		$(TEST) -c -o "$$dir/test" ./repl/lessons && \
		for i in 1 2; do sh -c 'while :; do :; done' & busy="$$busy $$!"; done && \
		KV_LONG=1 "$$dir/test" -test.v -test.run '^TestStarts$$' -starts $(STARTS) -hard-starts $(HARD_STARTS) $(FLAGS)

SEEDS ?= 20
wander: ## let SEEDS students leave the recipe of each lesson, and find their way to its end
	$(TEST) -count 1 -timeout 2h ./repl/lessons -run '^TestWanderingStudent$$' -seeds $(SEEDS) $(FLAGS)

LIARS ?= 100
lies: ## type random commands with lies, LIARS=100 times, and take chapters 5 and 6 twenty times at two speeds
	$(TEST) -count 1 -timeout 0 ./repl/lessons -run '^Test(RandomLies|SameEnd|ExamsEndTheSameWay)$$' \
		-liars $(LIARS) -runs 20 -reading 5s $(FLAGS)

arrangements: ## start real nodes on 500 sets of logs from a model of Raft. FLAGS='-model-seed 7' for given ones
	KV_LONG=1 $(TEST) -count 1 -timeout 1h ./node/playground -run '^TestModel' $(FLAGS)

DURATION ?= 10m
busy-neighbor: ## revert a quiet folder after DURATION=10m of writes beside it, on three secured nodes under kills
	KV_LONG=1 $(TEST) -count 1 -timeout 0 -v ./cmd/kv -run '^TestQuietFolderOutlastsItsNeighbor$$' -neighbor-time $(DURATION)

troubles: ## cross each trouble of a cluster with the commands of the shell, on a terminal of 80 by 24
	KV_LONG=1 $(TEST) -count 1 -parallel 4 ./repl -run '^TestTroubles$$' $(FLAGS)

copies: ## try a source archive, a shallow clone and a clone with core.autocrlf. Needs Linux
	bash .ci/copies

machines: ## run go test as in Docker, on Alpine and on an untidy desk. Needs Linux. FLAGS='alpine ./repl' for a part
	bash .ci/machines $(FLAGS)

networks: ## build clusters on three imitated machines, with mistakes in their network. Needs Linux
	GO="$(GO)" bash .ci/networks $(FLAGS)

desks: ## try the README on Windows under Wine, and on arm64 under QEMU. Needs Linux on amd64
	GO="$(GO)" bash .ci/desks windows $(FLAGS)
	GO="$(GO)" bash .ci/desks arm64 $(FLAGS)

## The page and the site (all but page-logic and site need Chromium)

page-logic: ## test what the page decides, without a browser. Needs Node.js 26 or newer
	node --test repl/page/webtest/*.test.js

site: ## write the playground for a browser tab to dist/site
	$(GO) run ./cmd/internal/site dist/site

ON_SITE = $(TEST) -count 1 -timeout 1h ./repl/page -site "$(CURDIR)/dist/site"
IN_WORKER = KV_SITE="$(CURDIR)/dist/site" node
site-test: site ## test the site. Also needs Node.js 26 or newer
	$(IN_WORKER) --test cmd/tab/workertest/*.test.js
	$(ON_SITE) -run '^TestTab' $(FLAGS)

site-undo: site ## do, undo and do again each step of each lesson, in Node.js
	KV_LONG=1 $(IN_WORKER) --test cmd/tab/workertest/undo.test.js

site-bench: site ## measure the site
	$(IN_WORKER) cmd/tab/workertest/bench.js
	$(ON_SITE) -run '^$$' -bench 'TabStart' -benchtime 3x
	$(ON_SITE) -run '^$$' -bench 'TabIdle' -benchtime 30x
	$(ON_SITE) -run '^$$' -bench 'TabCourse' -benchtime 2x
	$(ON_SITE) -run '^$$' -bench 'TabSevenNodes' -benchtime 3x

# `make site course FLAGS=-site=../../dist/site` takes the course in a tab.
course: ## take every lesson on a phone and on a laptop. SCREENSHOTS=DIRECTORY saves a picture of each step
	KV_LONG=1 $(TEST) -count 1 -timeout 1h -parallel 2 ./repl/page -run '^TestCourse$$' -course -screenshots '$(SCREENSHOTS)' $(FLAGS)

CLICK_SEEDS ?= 10
clicks: ## click on random controls at two window sizes, with CLICK_SEEDS=10 seeds. FLAGS='-first-seed 7' for others
	$(TEST) -count 1 -timeout 2h ./repl/page -run '^TestClicks$$' -click-seeds $(CLICK_SEEDS) $(FLAGS)

# `make site browsers FLAGS=-site=../../dist/site` tests the site.
BROWSERS ?= firefox webkit
IN_BROWSERS ?= ^Test(TabUndo|PageEndsFirstWrite|PageFitsSmallWindows|PageRunsManyCommands|FiveNodeLesson)$$
browsers: ## test the page in Firefox and WebKit. Needs firefox-esr, webkit2gtk-driver and xvfb. SCREENSHOTS=DIRECTORY
	for browser in $(BROWSERS); do \
		pictures='$(if $(SCREENSHOTS),$(abspath $(SCREENSHOTS))/)'; pictures=$${pictures:+$$pictures$$browser}; \
		mkdir -p "$${pictures:-.}" && KV_BROWSER=$$browser KV_LONG=1 xvfb-run -a -s '-screen 0 2000x1300x24' \
			$(TEST) -count 1 -timeout 1h -parallel 1 ./repl/page -run '$(IN_BROWSERS)' -screenshots "$$pictures" $(FLAGS) || exit 1; \
	done

picture: ## film the page for the README
	$(TEST) -count 1 -v ./repl/page -run '^TestPicture$$' -picture page.gif

## Linters

lint: style ## run vet for Linux, macOS, Windows and the tab, and staticcheck. FLAGS=-new for less, as in CI
	GO="$(GO)" bash .ci/lint $(FLAGS)

lint-page: ## run eslint and tsc on the page and the tab. Needs Node.js 26 or newer, and npm
	cd repl/page/_lint && npm ci --ignore-scripts --no-audit --no-fund
	repl/page/_lint/node_modules/.bin/eslint -c repl/page/_lint/eslint.config.js repl/page/web repl/page/webtest repl/page/testdata cmd/tab/web cmd/tab/workertest
	cd repl/page/_lint && node_modules/.bin/tsc

lint-node-retry: ## run eslint and tsc on examples/node-retry. Needs Node.js 26 or newer, and npm
	cd examples/node-retry && npm ci --ignore-scripts --no-audit --no-fund && npm run --silent lint

alerts: ## test the alert rules. Needs promtool, which is part of Prometheus
	promtool test rules examples/operate/alerts_test.yml

chart: ## check the Helm chart. Needs helm or micromamba
	bash .ci/chart

workflow: ## check the workflow for GitHub. Needs actionlint or micromamba
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && . .ci/need && need "$$dir" actionlint actionlint && actionlint
	@test "$$(sed -n 's/^ *needs://p' .github/workflows/ci.yml)" = ' site' || { echo 'publishing must depend only on the job site'; exit 1; }

# curl tries the database first, because govulncheck has no exit code for a network failure. curl's are 5 and 6 (DNS),
# 7 (connect) and 28 (timeout).
VULNDB ?= https://vuln.go.dev
vuln: ## look for known vulnerabilities, if their database can be reached
	@curl -sS -m 5 -o /dev/null $(VULNDB)/index/db.json; case $$? in \
		5|6|7|28) echo "govulncheck is skipped: cannot reach $(VULNDB)" ;; \
		*) $(TOOL) govulncheck -db $(VULNDB) ./... ;; \
	esac

## kv with other programs

on-etcd: ## run the shell and kv migrate on a real etcd. ETCD=PROGRAM for another release than 3.7
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && $(if $(ETCD),,$(GO) build -C examples/versus -o "$$dir" ./etcd &&) \
		KV_ETCD="$(or $(ETCD),$$dir/etcd)" $(TEST) -count 1 -run OnEtcd $(FLAGS) ./client/... ./repl/builtin/keys ./repl/keyspace ./repl/page ./cmd/kv

# FLAGS are those of go test, such as '-run TestWatch'.
etcd: etcd-kubernetes etcd-cacher etcd-common etcd-robustness ## run tests of Kubernetes and etcd on kv, in 9 minutes
etcd-%: ## run one suite: kubernetes, cacher, common, robustness, or programs (needs haproxy, traefik, curl)
	GO="$(GO)" bash examples/etcd/run $* $(FLAGS)

# It also needs user namespaces, util-linux, dash and bash. FLAGS='-compete 20s' for a shorter run.
programs: ## compare kv lock with flock(1), in 3 minutes. Needs Linux and etcdctl
	$(GO) test -tags programs -count 1 -timeout 30m -v -run '^TestProof' ./cmd/kv $(FLAGS)

node-retry: lint-node-retry ## lint and run examples/node-retry, also on a secured cluster. Needs Node.js 26 or newer, and npm
	GO="$(GO)" bash .ci/node-retry

kubernetes: ## run docs/operate/kubernetes.md on a real API server. Needs root on Linux, and Kubernetes or micromamba
	GO="$(GO)" bash .ci/kubernetes $(FLAGS)

## Measurements

bench: ## run the Go benchmarks, and kv bench on a playground
	$(TEST) -run '^$$' -bench . -benchmem -timeout 1h ./...
	$(GO) run ./cmd/kv bench -playground -preload -duration 5s

versus: ## compare kv with etcd, in 30 minutes. examples/versus/README.md has FLAGS for shorter runs
	cd examples/versus && $(GO) run . $(FLAGS)

width: ## time each command and call at two sizes, beside etcd, in 30 minutes. Needs Linux. FLAGS='-rows list' for some
	cd examples/versus && $(GO) run . -only width $(FLAGS)

cancellations: ## time the puts of 16 writers that cancel some calls, beside a frozen member. Needs Linux
	$(TEST) -run '^$$' -bench '^BenchmarkCancellations$$' -benchtime 1x $(FLAGS) ./cmd/kv

large-changes: ## kill the leader in changes of 10,000 keys, and a revert of 200,000. Time the puts beside a change
	KV_LONG=1 $(TEST) -count 1 -run '^Test(NoReaderSeesAPartOfAChange|PrintedLineFinishesAKilledRevert)$$' \
		-bench '^BenchmarkPutsBesideALargeChange$$' -benchtime 20x $(FLAGS) ./cmd/kv

## Releases (see cmd/internal/README.md)

PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64 windows-amd64
release: ## write programs, archives, packages and the site to dist. PLATFORMS=linux-amd64 for one platform
	GO="$(GO)" bash cmd/internal/packaging/build $(PLATFORMS)

compat: ## compare with the last release, and upgrade from it. FLAGS='-run TestGoNames' for one check
	GO="$(GO)" bash .ci/compat $(FLAGS)

DIR ?= node/testdata/releases
stored: ## open the stored clusters in the folder DIR=node/testdata/releases
	$(TEST) -count 1 ./node -run '^TestRelease' -releases '$(abspath $(DIR))' $(FLAGS)
