# `make help` lists the targets. The work is done by CMakePresets.json and the scripts that they call.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
DISKS := ./data/disk{1..6}
TARGET ?= all
PART ?= full
PREFIX ?= /usr/local
DESTDIR ?=
ARCHITECTURES ?= amd64 arm64
export DESTDIR
# Not every shell expands the tilde in PREFIX=~/.local.
install_prefix = $(patsubst ~/%,$(HOME)/%,$(PREFIX))
# These names are common in environments, so only the command line sets them.
NAME := server
SUITE :=
LIST :=
EXACT :=
AGAIN :=
RESUME :=
record_options = $(if $(filter-out 0,$(LIST)),--list) $(if $(filter-out 0,$(EXACT)),--exact) $(if $(filter-out 0,$(AGAIN)),--again)

# Debian 12 and 13 get the packages that Cairn needs. Any other system keeps them in a container.
debian_release := $(shell tools/dev/debian_release.sh)
run_tests = $(if $(debian_release),,tools/dev/container.sh test )tests/run.sh

include tests/bench/benchmarks.mk tests/shortcuts.mk

.PHONY: help deps build program serve cluster install uninstall test test-changed test-full lint ci check unit tsan fuzz fmt bench dist deb \
    explore coverage docs image clean cosi-image

.NOTPARALLEL: # deps must end before build begins; ninja uses every core

help: ## show this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' Makefile

deps: ## install the Debian packages that building needs (says which)
	@tools/dev/install.sh build

build: ## build build/release/cairn; installs nothing
	@tools/dev/build.sh release cairn

ifneq ($(debian_release),)
program: deps build
else
program:
	@built=$$(tools/dev/container.sh program tools/dev/dist/dist.py program); install "$$built" build/release/cairn
endif

serve: program ## deps and build (outside Debian, in a container), then start an S3 server on six directories under ./data
	@mkdir -p $(DISKS)
	@exec build/release/cairn server $(DISKS)

cluster: program ## likewise, but start a cluster on loopback: 3 voters, 6 nodes of 2 disks, 2 gateways in 3 zones
	@deploy/local-cluster up

install: $(if $(DESTDIR),,deps) build ## install the program, manual, completions and units in PREFIX=/usr/local; deps first, unless DESTDIR is set
	@tools/dev/install_program.sh "$(install_prefix)"

uninstall: ## remove them from PREFIX; configuration and data stay
	@tools/dev/uninstall.sh "$(install_prefix)"

test: ## run the main tests, or some suites of tests/suites.toml: SUITE="s3 cluster"
	@exec $(run_tests) $(if $(SUITE),--suites $(SUITE),quick)

test-changed: ## run the suites that cover your changes, the most relevant first: MINUTES=20, BASE=commit; LIST=1 only names them
	@exec $(run_tests) changed $(if $(MINUTES),--minutes=$(MINUTES)) $(if $(BASE),'--base=$(BASE)') $(record_options)

test-full: ## run or resume all tests (hours), or PART=short, long or release, or groups: PART="core servers"; LIST=1 only shows the recorded results
	@exec $(run_tests) $(PART) $(record_options)

lint: ## run the linters, the checks and the tests of the test runner
	@exec $(run_tests) lint

ci: ## run what CI runs
	@exec .ci/run

check: ## check only layers, banned functions, hosts and paths, names, headers alone, packages
	@tests/tools/checks_test.py

unit: ## unit tests and replays of the fuzz corpora, under AddressSanitizer
	@tools/dev/install.sh build test
	@tests/run_unit.sh asan

tsan: ## the tests with threads, under ThreadSanitizer
	@tests/run_unit.sh tsan

fuzz: ## fuzz each parser for MINUTES=10 of CPU time, or one: TARGET=name
	@tools/dev/install.sh build fuzz
	@tests/run_fuzz.sh $(TARGET) $(or $(MINUTES),10)

explore: ## run new seeds of all simulations for MINUTES=60, in JOBS processes (one for each core)
	@tools/dev/install.sh build test
	@exec tests/sim/explore.py $(if $(MINUTES),'--minutes=$(MINUTES)') $(if $(JOBS),'--jobs=$(JOBS)')

coverage: ## report the lines and branches that the C tests and the short suites reach (hours), or SUITE="unit s3"; RESUME=1 continues
	@tools/dev/install.sh build test coverage
	@tests/measure_coverage.py $(if $(filter-out 0,$(RESUME)),--resume) $(SUITE)

fmt: ## format the lines of C that differ from BASE=HEAD, and no others
	@tools/dev/install.sh fmt
	@git clang-format-22 --binary clang-format-22 --extensions c,h $(or $(BASE),HEAD)

docs: ## build the manual as a web site with search, in build/docs
	@tools/dev/install.sh docs
	@tools/dev/site/build_site.py

bench: ## run a benchmark, with its report in build/bench-reports: NAME=peers; NAME=list shows them all
	@$(MAKE) --no-print-directory $(if $(filter bench-$(NAME),$(benchmarks)),bench-$(NAME),bench-unknown)

dist: ## build/dist: tarball, .deb, .rpm and image for any Linux with glibc 2.34: ARCHITECTURES="amd64 arm64", CAIRN_REVISION=1
ifeq ($(debian_release),bookworm)
	@tools/dev/install.sh dist image
	@tools/dev/dist/dist.py all $(ARCHITECTURES)
else
	@tools/dev/container.sh dist make dist ARCHITECTURES="$(ARCHITECTURES)"
endif

deb: build ## this machine's build as a package for its Debian release, in build/deb
	@tools/dev/dist/dist.py deb

image: build ## this machine's build as a container image in build/image, made without a container engine
	@tools/dev/install.sh image
	@tools/dev/dist/dist.py image

cosi-image: ## the image of the COSI driver in build/cosi-image, made without a container engine; needs Go
	@tools/dev/cosi_image.sh

clean: ## remove what was built; ./data stays
	@rm -rf build
