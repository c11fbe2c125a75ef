# SPDX-License-Identifier: BSD-3-Clause
# Builds and runs tests, simulations, fuzz targets and benchmarks. It uses the variables of build.mk.

unit_c := $(wildcard tests/unit/*/test_*.c)
unit_names := $(basename $(notdir $(unit_c)))
# They count over thousands of runs, which takes the sanitizer build many times as long: only as shipped. Other tests have the sanitizers look at the same code.
counted := $(addprefix test_,behaviour main_cost mesh_months onion_cover paths_silence punch routes_full_table rss_plan trunk_chaff)
fuzz_c := $(wildcard tests/fuzz/fuzz_*.c)
secrets_c := $(wildcard tests/secrets/*.c)
calls_c := $(wildcard tests/sim/calls_*.c)
punch_world_c := $(wildcard tests/sim/punch_world*.c)
punch_c := $(filter-out $(punch_world_c),$(wildcard tests/sim/punch_*.c))
mesh_sim_c := $(wildcard tests/sim/mesh_*.c)
messages_sim_c := $(wildcard tests/sim/messages_*.c)
rooms_sim_c := $(wildcard tests/sim/rooms_*.c)
sim_c := $(filter-out $(rooms_sim_c) $(messages_sim_c) $(mesh_sim_c) $(calls_c) $(punch_c) $(punch_world_c) tests/sim/reach.c,$(wildcard tests/sim/*.c))
mesh_sim_c += $(patsubst %,tests/sim/%.c,clock dice map number) tests/lab/nat.c tests/lab/sessions.c
# What the first two simulations have: the clock, chance, and the relay.
calls_c += $(patsubst %,tests/sim/%.c,account clock control dice frame map number relay relay_memory relay_turn trace)
lab_c := $(filter-out tests/lab/wire_main.c,$(wildcard tests/lab/*.c)) $(patsubst %,tests/sim/%.c,dice reach) $(punch_world_c)
# What only tests use: a TURN client, candidates as text, a relay's plain functions for cells.
fixtures_c := $(wildcard tests/interop/turn/*.c) tests/interop/candidate_text.c tests/unit/fixtures/cell_relay.c
fixtures_c += $(wildcard tests/nic/nic_*.c)
peers := $(patsubst tests/interop/%.c,$(OUT)/tests/%,$(wildcard tests/interop/*_peer.c))
perf_c := $(wildcard perf/*.c perf/micro/*.c perf/traffic/*.c perf/xdp/xdp_*.c)
perf_programs := $(addprefix build/perf/,$(basename $(notdir $(perf_c))))

chosen = $(patsubst %,'%',$(or $(T),quick))

.PHONY: test test-build test-all
test: test-build ## the unit tests and real traffic for each feature, also without root; T="topics, names or patterns" runs those instead
	@tests/run $(chosen)

test-build: ## only install and build what those tests need
	@scripts/install $$(unshare --net --mount true 2>/dev/null && echo quick || echo unit)
	@suites=$$(tests/run --suites $(chosen)) && { [ "$$suites" = quick ] || scripts/install test; }
	@needs=$$(tests/run --needs $(chosen)) && \
		$(MAKE) --no-print-directory $(jobs) needed NEEDS="$$needs" && \
		$(MAKE) --no-print-directory $(jobs) needed NEEDS="$$needs" SANITIZE=1 && \
		$(MAKE) --no-print-directory $(jobs) needed NEEDS="$$needs" TSAN=1

test-all: ## also sanitizers, fuzzing, simulations, browsers, Ceph and the long tables
	@$(MAKE) --no-print-directory test T='quick rest'

.PHONY: unit
unit: ## only the unit tests; T as for test, SANITIZE=1 under ASan and UBSan
	@scripts/install $(if $(SANITIZE),test,unit)
	@needs=$$(tests/run --unit $(OUT)/tests --needs $(T:%='%')) && $(MAKE) --no-print-directory $(jobs) $$needs
	@tests/run --unit $(OUT)/tests $(T:%='%')

.PHONY: test-long
test-long: ## proofs at full size, in containers and in emulated machines: hours; T=name runs one
	@MAKEFLAGS= T= tests/long $(T)

.PHONY: test-kernel
test-kernel: test-dependencies ## bonds, VLANs and cards with Debian's kernels, in emulated machines: an hour
	@scripts/install kernel
	@$(MAKE) --no-print-directory $(jobs) programs build/tests/report-reset.so build/tests/test_xdp_queue build/tests/nic.so build/tests/bond.so
	@tests/kernel/run; first=$$?; \
		for test in tests/system/load/test_relayload_xdp.py build/tests/test_xdp_queue; do tests/kernel/run $$test || first=$$?; done; \
		tests/kernel/matrix && exit $$first

unit_programs := $(unit_names:%=$(OUT)/tests/%)
secrets_programs := $(patsubst tests/secrets/%.c,build/secrets/%,$(secrets_c))
ifdef SANITIZE
test_programs := $(filter-out $(counted:%=$(OUT)/tests/%),$(unit_programs)) $(OUT)/tests/controlplane-without-clmul $(OUT)/tests/application
fuzz_programs := $(patsubst tests/fuzz/%.c,build/fuzz/%,$(fuzz_c))
else ifdef TSAN
programs := build/tsan/lab
test_programs := $(OUT)/tests/clients_on_threads
else
test_programs := $(unit_programs) $(addprefix $(OUT)/tests/,sim sim-calls sim-punch sim-mesh sim-messages sim-rooms wire sound-device scarce-memory.so distinct-draws.so shared-lines.so stepped-clock.so nic.so) $(peers) $(secrets_programs) $(OUT)/config-schema $(npm_tarball)
test_programs += $(OUT)/tests/driver.so $(OUT)/tests/bond.so
endif

# What `make test` builds: NEEDS has files and patterns. The runner also takes what `make unit` has left, so that is kept up to date.
.PHONY: needed
needed: $(filter $(NEEDS),$(programs) $(test_programs) $(fuzz_programs) $(wildcard $(unit_programs)))
	@:

.PHONY: unit-programs test-programs secrets-programs fuzz-programs perf-programs
unit-programs: $(unit_programs)
test-programs: $(test_programs)
secrets-programs: $(secrets_programs)
ifdef SANITIZE
fuzz-programs: $(fuzz_programs)
else
fuzz-programs:
	@$(MAKE) --no-print-directory SANITIZE=1 fuzz-programs
endif
perf-programs: $(perf_programs) build/obj/perf/xdp/channels.bpf.o

.PHONY: fuzz
fuzz: test-dependencies ## fuzz one target for long: F=name, TIME=600 seconds
	@tests/fuzz/run --check '$(F)' '$(or $(TIME),600)'
	@$(MAKE) --no-print-directory $(jobs) SANITIZE=1 $(if $(filter-out all,$(F)),'build/fuzz/$(F)',fuzz-programs)
	@tests/fuzz/run '$(F)' '$(or $(TIME),600)'

.PHONY: sim
sim: test-dependencies ## simulate clients and a relay from a seed: SEED=n, CLIENTS=n, FOLLOW=client
	@$(MAKE) --no-print-directory $(OUT)/tests/sim
	@$(OUT)/tests/sim --seed '$(or $(SEED),1)' --clients '$(or $(CLIENTS),1000)' $(if $(FOLLOW),--follow '$(FOLLOW)')

.PHONY: sim-calls
sim-calls: test-dependencies ## simulate pairs of phones behind NATs from a seed: SEED=n, PAIRS=n, LINKS=1, FAILURES=1, FOLLOW=user
	@$(MAKE) --no-print-directory $(OUT)/tests/sim-calls
	@$(OUT)/tests/sim-calls --seed '$(or $(SEED),1)' --pairs '$(or $(PAIRS),4)' $(if $(LINKS),--links) $(if $(FAILURES),--failures) $(if $(FOLLOW),--follow '$(FOLLOW)')

.PHONY: sim-punch
sim-punch: test-dependencies ## simulate searches through random pairs of NATs from a seed: SEED=n, PAIRS=n, FOLLOW=1
	@$(MAKE) --no-print-directory $(OUT)/tests/sim-punch
	@$(OUT)/tests/sim-punch --seed '$(or $(SEED),1)' --pairs '$(or $(PAIRS),10000)' $(if $(FOLLOW),--follow)

.PHONY: sim-mesh
sim-mesh: test-dependencies ## simulate relays that form a mesh from a seed: SEED=n, RELAYS=n, SYBILS=n
	@$(MAKE) --no-print-directory $(OUT)/tests/sim-mesh
	@$(OUT)/tests/sim-mesh --seed '$(or $(SEED),1)' --relays '$(or $(RELAYS),1000)' $(if $(SYBILS),--sybils '$(SYBILS)')

.PHONY: sim-messages
sim-messages: test-dependencies ## simulate clients under faults from a seed: SEED=n, PEOPLE=n, DAYS=n, ACCOUNTS=1, ABSENCES=1, THIEF=1, REAL=1, FOLLOW=1
	@$(MAKE) --no-print-directory $(OUT)/tests/sim-messages
	@$(OUT)/tests/sim-messages --seed '$(or $(SEED),1)' --people '$(or $(PEOPLE),20)' --days '$(or $(DAYS),120)' $(if $(ACCOUNTS),--accounts) $(if $(ABSENCES),--absences) $(if $(THIEF),--thief) $(if $(REAL),--real-crypto) $(if $(FOLLOW),--follow)

.PHONY: sim-rooms
sim-rooms: test-dependencies ## simulate the members of a room from a seed: SEED=n, MEMBERS=n
	@$(MAKE) --no-print-directory $(OUT)/tests/sim-rooms
	@$(OUT)/tests/sim-rooms --seed '$(or $(SEED),1)' $(if $(MEMBERS),--members '$(MEMBERS)')

.PHONY: soak
soak: build test-dependencies ## mixed traffic while everything around the relay fails, from a seed: T=10 minutes, SEED=n
	@tests/soak/soak.py --minutes '$(or $(T),10)' $(if $(SEED),--seed '$(SEED)')

.PHONY: away
away: build test-dependencies ## a file to somebody who is away, with everything on its way interrupted: SIZE=5G, OUTAGE=seconds
	@tests/soak/away.py --size '$(or $(SIZE),256M)' --outage '$(or $(OUTAGE),2)'

.PHONY: direct
direct: build test-dependencies ## a file that goes directly beside a call, with everything around it failing: SIZE=4G
	@$(MAKE) --no-print-directory $(jobs) $(OUT)/tests/wire
	@tests/soak/direct.py --size '$(or $(SIZE),64M)'

.PHONY: bench
bench: build test-dependencies ## run the benchmarks of perf/; B=name runs one
	@$(MAKE) --no-print-directory $(jobs) perf-programs $(OUT)/tests/wire $(OUT)/tests/sim-mesh $(OUT)/tests/observer_peer $(OUT)/tests/sound-device \
		$(OUT)/tests/busy_peer $(OUT)/tests/seal_peer $(OUT)/tests/application $(OUT)/tests/nic.so $(npm_tarball) build/wasm/seal.wasm
	@perf/run $(B)

.PHONY: matrix
matrix: build test-dependencies ## calls between all pairs of NATs: path and time of each, into perf/results/; SHORT=1: a subset, only printed
	@$(MAKE) --no-print-directory $(jobs) $(OUT)/tests/wire
	@$(if $(SHORT),RESULTS=build/results )SHORT='$(SHORT)' perf/run matrix matrix-tls

.PHONY: lint
lint: build test-dependencies ## check sources, scripts and documentation: some minutes; scripts/lint STEP runs one step
	@$(MAKE) --no-print-directory $(jobs) perf-programs
	@scripts/lint

# make prints the commands for all objects without running them, and sed turns them into JSON. It drops two options that clang lacks.
.PHONY: compile_commands.json
compile_commands.json: ## the compiler's command for each C file, for clangd and other tools
	@$(MAKE) -nB V=1 $(call object,$(shell find controlplane/ dataplane/ ebpf/ edge/ endpoint/ front/ lib/ perf/ scripts/ services/ tests/ -name '*.c')) | \
		sed -nE 's/ -fno-var-tracking-assignments//; s/ $(zero_padding)//; s/["\\]/\\&/g; s|.* -c -o \S+ (\S+\.c)$$|{"directory": "$(CURDIR)", "file": "\1", "command": "&"},|p' | \
		sed '1s/^/[/; $$s/,$$/]/' >$@

# ---- tests: a line "// wrap: symbol" in a test replaces that neighbour ----

$(OUT)/lab.a: $(call object,$(lab_c))
$(OUT)/fixtures.a: $(call object,$(fixtures_c))

wraps = $(shell grep '^//' $(1) | grep -oE 'wrap: \w+' | sed 's/wrap: /-Wl,--wrap=/')
archives := $(OUT)/fixtures.a $(OUT)/lab.a $(OUT)/dataplane.a $(OUT)/front.a $(OUT)/services.a $(OUT)/controlplane.a $(OUT)/relayctl.a $(OUT)/relayload.a $(OUT)/relaycall.a $(OUT)/endpoint.a $(OUT)/lib.a
TEST_LIBS = $(DPDK_LIBS) $(BPF_LIBS) $(CONTROLPLANE_LIBS) $(SERVICES_LIBS) $(RELAYCTL_LIBS) $(RELAYCALL_LIBS)
$(OUT)/obj/tests/%.o: CFLAGS += $(DATAPLANE_CPU) $(DPDK_CFLAGS)
# Tests fill keys and ids with text of exactly their size.
$(OUT)/obj/tests/%.o: CFLAGS += -Wno-unterminated-string-initialization

# What they test is optimised; the tests themselves are compiled once and run once. So DPDK's inline functions are calls, and only fuzz targets
# need to know what was covered. Races need the inline functions as they are shipped.
$(OUT)/obj/tests/unit/%.o: CFLAGS += -O0 -U_FORTIFY_SOURCE -Dalways_inline=unused $(if $(SANITIZE),-fno-sanitize=fuzzer-no-link)
$(OUT)/obj/tests/unit/%_race.o: CFLAGS += $(filter -O%,$(MODE_FLAGS)) -Ualways_inline
# It hashes millions of packets with an inline function of DPDK.
$(OUT)/obj/tests/unit/steering/test_rss_plan.o: CFLAGS += -O1
# It simulates days with the inline functions of its fixture.
$(OUT)/obj/tests/unit/mesh/test_mesh_months.o: CFLAGS += -O1
# A simulation and a fuzz target use it, too.
$(OUT)/obj/tests/unit/fixtures/cell_relay.o: CFLAGS += $(MODE_FLAGS)
comma := ,
# Half of the time that clang needs to link one is its own start. gcc starts at once, and gets the sanitizers' functions by name.
sanitizers = $(call once,asan_archive,$(CLANG) -print-file-name=libclang_rt.asan-$(machine).a)
link_unit = $(if $(SANITIZE),gcc $(filter -pie -L% -Wl%,$(LDFLAGS)) -fuse-ld=lld -Wl$(comma)--whole-archive $(subst asan-,asan_static-,$(sanitizers)) \
	$(sanitizers) -Wl$(comma)--no-whole-archive$(comma)--dynamic-list=$(sanitizers).syms -lpthread -lrt -lm -ldl,$(CC) $(LDFLAGS) -fuse-ld=lld -Wl$(comma)--threads=1)
# The programs of all topics lie in one folder.
unit_source = $(filter %/$(notdir $(1)).c,$(unit_c))
$(foreach source,$(unit_c),$(eval $(OUT)/tests/$(basename $(notdir $(source))): $(call object,$(source))))
$(unit_programs): $(call object,tests/unit/fixtures/seed.c) $(archives)
	@mkdir -p $(@D)
	$(call show,LD)$(link_unit) $(call wraps,$(call unit_source,$@)) -o $@ $(call object,$(call unit_source,$@)) $< -Wl,--start-group $(archives) -Wl,--end-group \
		-Wl,--as-needed -lcmocka $(TEST_LIBS)

# The unit test JUDGE with one altered source file, which tests/unit/stage/flow_mutants writes.
$(OUT)/flow-mutants/%: $(OUT)/flow-mutants/%.c $(OUT)/tests/$(JUDGE)
	$(call show,LD)$(link_unit) $(CFLAGS) $(DATAPLANE_CPU) $(DPDK_CFLAGS) -O1 -w $(call wraps,$(call unit_source,$(JUDGE))) -o $@ $< \
		$(call object,$(call unit_source,$(JUDGE)) tests/unit/fixtures/seed.c) -Wl,--start-group $(archives) -Wl,--end-group -Wl,--as-needed -lcmocka $(TEST_LIBS)

$(OUT)/tests/controlplane-without-clmul: $(call object,controlplane/main.c tests/system/admin/without_clmul.c) $(OUT)/controlplane.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,tests/system/admin/without_clmul.c) -o $@ $^ $(CONTROLPLANE_LIBS)

$(OUT)/tests/sim: $(call object,$(sim_c)) $(archives)
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,$(sim_c)) -o $@ $(call object,$(sim_c)) -Wl,--start-group $(archives) -Wl,--end-group \
		-Wl,--as-needed $(TEST_LIBS)

calls_sim_link = $(call wraps,$(calls_c)) $(call object,$(calls_c)) -Wl,--start-group $(archives) -Wl,--end-group \
	-Wl,--as-needed -lcmocka $(TEST_LIBS)
$(OUT)/tests/sim-calls: $(call object,$(calls_c)) $(archives)
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $(calls_sim_link)

# The same with one altered source file, which tests/sim/calls_mutants writes.
$(OUT)/call-mutants/%: $(OUT)/call-mutants/%.c $(OUT)/tests/sim-calls
	$(call show,LD)$(CC) $(CFLAGS) -w $(LDFLAGS) -o $@ $< $(OUT)/endpoint.a $(calls_sim_link)

$(OUT)/tests/sim-punch: $(call object,$(punch_c) tests/sim/number.c) $(OUT)/lab.a $(OUT)/endpoint.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(LIB_LIBS) -lm

$(OUT)/tests/sim-mesh: $(call object,$(mesh_sim_c)) $(OUT)/fixtures.a $(OUT)/endpoint.a $(OUT)/controlplane.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,$(mesh_sim_c)) -o $@ $^ $(LIB_LIBS) -lm

$(OUT)/tests/sim-rooms: $(call object,$(rooms_sim_c) tests/sim/number.c) $(OUT)/lab.a $(OUT)/endpoint.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(LIB_LIBS) -ljansson -lm

messages_sim_parts := $(call object,$(messages_sim_c) $(patsubst %,tests/sim/%.c,dice map number)) $(OUT)/endpoint.a $(OUT)/lib.a
$(OUT)/tests/sim-messages: $(messages_sim_parts)
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,$(messages_sim_c)) -o $@ $^ -Wl,--as-needed $(RELAYCALL_LIBS) $(LIB_LIBS) -lcmocka

# The same with one altered source file, which tests/sim/messages_mutants writes.
$(OUT)/mutants/%: $(OUT)/mutants/%.c $(messages_sim_parts)
	$(call show,LD)$(CC) $(CFLAGS) -w $(LDFLAGS) $(call wraps,$(messages_sim_c)) -o $@ $^ -Wl,--as-needed $(RELAYCALL_LIBS) $(LIB_LIBS) -lcmocka

$(OUT)/tests/wire: $(OUT)/obj/tests/lab/wire_main.o $(OUT)/lab.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ -lsodium -lm

$(OUT)/tests/sound-device: $(OUT)/obj/tests/sound/sound_device.o $(OUT)/relaycall.a $(OUT)/endpoint.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ -luv -lopus -lasound -lm

# A folder for LAB_BIN: the front and the services have ThreadSanitizer, and the other programs are the shipped ones.
build/tsan/lab: build/tsan/bin/relay-front build/tsan/bin/relay-services
	@mkdir -p $@
	@ln -sfr -t $@ $^ $(addprefix build/bin/,relay-dataplane relay-controlplane relayctl relaycall relayload)

$(OUT)/tests/application $(OUT)/tests/clients_on_threads: $(OUT)/tests/%: $(OUT)/obj/tests/interop/%.o $(OUT)/endpoint.a $(OUT)/client.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(RELAYCALL_LIBS)

# Cores of libendpoint on real sockets, for tests with what others wrote.
$(peers): $(OUT)/tests/%: $(OUT)/obj/tests/interop/%.o $(OUT)/obj/tests/interop/io.o $(OUT)/fixtures.a $(OUT)/endpoint.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(PORTMAP_LIBS) $(QUIC_LIBS) -luv -ljansson $(LIB_LIBS) $(PEER_LIBS)
$(OUT)/obj/tests/interop/nice_peer.o: CFLAGS += $(subst -I/,-isystem /,$(call pkg,cflags,nice,nice))
$(OUT)/tests/nice_peer: PEER_LIBS = $(call pkg,libs,nice,nice)
$(OUT)/tests/memory_peer $(OUT)/tests/scenario_peer: PEER_LIBS = -lcurl -lopus -lm

# Each replaces a function of a library, in a program that a test runs.
$(OUT)/tests/scarce-memory.so: tests/interop/scarce_memory.c
$(OUT)/tests/distinct-draws.so: tests/interop/distinct_draws.c
$(OUT)/tests/shared-lines.so: tests/interop/shared_lines.c
$(OUT)/tests/stepped-clock.so: tests/interop/stepped_clock.c
$(OUT)/tests/bond.so: tests/nic/kernel/bond.c
# Their signal handlers must not call the dynamic linker.
$(OUT)/tests/shared-lines.so $(OUT)/tests/stepped-clock.so: private CFLAGS += -Wl,-z,now
$(OUT)/tests/scarce-memory.so $(OUT)/tests/distinct-draws.so $(OUT)/tests/shared-lines.so $(OUT)/tests/stepped-clock.so $(OUT)/tests/bond.so:
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(CFLAGS) -fPIC -fno-builtin -shared -o $@ $<

$(OUT)/tests/nic.so: $(wildcard tests/nic/*.[ch])
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(CFLAGS) $(DATAPLANE_CPU) $(DPDK_CFLAGS) -fPIC -shared -o $@ $(filter %.c,$^) -lrte_timer

$(OUT)/tests/driver.so: tests/nic/kernel/driver.c
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(CFLAGS) -fPIC -fno-builtin -shared -o $@ $<

build/tests/report-reset.so: tests/kernel/report_reset.c
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(CFLAGS) $(DATAPLANE_CPU) $(DPDK_CFLAGS) -fPIC -shared -o $@ $<

# Run under valgrind, so only as they are shipped.
build/secrets/%: build/obj/tests/secrets/%.o build/endpoint.a build/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,tests/secrets/$*.c) -o $@ $^ $(LIB_LIBS)

# relayload runs on any CPU, and without DPDK.
$(call object,$(filter-out perf/relayload/% $(relayload_c),$(wildcard perf/*.c perf/*/*.c))): CFLAGS += $(DATAPLANE_CPU) $(DPDK_CFLAGS)
generator_o := $(patsubst %.c,build/obj/%.o,$(filter-out %/call_schedule.c %/look_ups.c %/ring_ports.c %/browser_world.c,$(wildcard perf/generator/*.c perf/world/*.c)))
build/perf/path: build/obj/perf/world/look_ups.o
build/perf/tls_load: build/obj/perf/generator/call_schedule.o build/obj/perf/relayload/mix.o
build/perf/counts build/perf/loop build/perf/nic: build/obj/perf/world/ring_ports.o
build/perf/counts build/perf/loop build/perf/nic: private LDFLAGS += $(call wraps,perf/world/ring_ports.c)
build/perf/counts build/perf/loop build/perf/nic: build/obj/perf/world/browser_world.o build/obj/perf/relayload/mix.o
# The programs of all folders lie in build/perf.
perf_source = $(filter %/$(notdir $(1)).c,$(perf_c))
$(foreach program,$(perf_programs),$(eval $(program): $(patsubst %.c,build/obj/%.o,$(call perf_source,$(program)))))
build/perf/%: $(generator_o) build/dataplane.a build/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,$(call perf_source,$@)) -o $@ $(filter %.o,$^) -Wl,--start-group $(perf_archives) build/dataplane.a build/lib.a -Wl,--end-group -Wl,--as-needed $(DATAPLANE_LIBS) $(LIB_LIBS) -lm
build/perf/browser_load build/perf/call_replay build/perf/mix_load: perf_archives = build/relayload.a
build/perf/browser_load build/perf/call_replay build/perf/mix_load: build/relayload.a
build/perf/box: perf_archives = build/controlplane.a
build/perf/box: build/controlplane.a
build/perf/cell_load: perf_archives = build/endpoint.a
build/perf/cell_load: build/endpoint.a

build/perf/outbox: build/obj/perf/micro/outbox.o build/endpoint.a build/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(LIB_LIBS) -lgnutls -lcmocka

build/perf/push: build/obj/perf/micro/push.o build/obj/lib/sandbox/freed_memory.o build/services.a build/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) $(call wraps,perf/micro/push.c) -o $@ $^ $(SERVICES_LIBS)

build/perf/letters build/perf/letters_ceph build/perf/names: build/perf/%: build/obj/perf/micro/%.o build/services.a build/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(SERVICES_LIBS)

# ---- fuzzing ----

build/fuzz/fuzz_%: $(OUT)/obj/tests/fuzz/fuzz_%.o $(call object,tests/unit/fixtures/seed.c) $(archives)
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -fsanitize=fuzzer $(call wraps,tests/fuzz/fuzz_$*.c) -o $@ $(filter %.o,$^) -Wl,--start-group $(archives) -Wl,--end-group \
		-Wl,--as-needed -lcmocka $(TEST_LIBS)
