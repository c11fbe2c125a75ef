# SPDX-License-Identifier: BSD-3-Clause
# Builds the programs and libendpoint: flags, sources and rules.

# SANITIZE=1 builds everything with ASan and UBSan into its own folder, as libFuzzer needs it, too.
ifdef SANITIZE
CC := $(CLANG)
OUT := build/asan
MODE_FLAGS := -O1 -gline-tables-only -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer
# One thread: as many links run at once as there are processors.
LDFLAGS += -fuse-ld=lld -Wl,--threads=1
# clang and lld spend a sixth of their time on page faults that large pages save (glibc's manual, "Memory Allocation Tunables").
$(OUT)/obj/%.o $(OUT)/tests/% build/fuzz/%: export GLIBC_TUNABLES = glibc.malloc.hugetlb=1:glibc.malloc.top_pad=33554432
else ifdef TSAN
# TSAN=1 builds with ThreadSanitizer. That of gcc names functions without another process, which the sandbox would refuse.
# The other builds check the warnings; without optimisation gcc gives false ones.
OUT := build/tsan
MODE_FLAGS := -O0 -g1 -fsanitize=thread -w
$(OUT)/obj/lib/crypto/%.o: CFLAGS += -Og
# BLAKE3 keeps no shared state, and with ThreadSanitizer it takes half of the time of relay-services.
$(OUT)/obj/lib/crypto/blake3%o: CFLAGS += -fno-sanitize=thread
else
OUT := build
# DEBUG_INFO=-g1 leaves out types and variables, and saves a twelfth of the time. The code stays the same.
DEBUG_INFO ?= -g
MODE_FLAGS := -O3 $(DEBUG_INFO)
# Clang lacks -fhardened, and gets its parts. GCC would warn wherever a later flag overrides a part, as -fPIC does.
$(OUT)/obj/%.o: CFLAGS += $(if $(findstring clang,$(CC)),-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -fstack-protector-strong \
	-fstack-clash-protection -ftrivial-auto-var-init=zero $(if $(filter x86_64,$(machine)),-fcf-protection),-fhardened -Wno-hardened)
# These have large arrays on the stack for each packet or letter. Zeroing them doubles the instructions of a relayed packet.
per_packet := dataplane front services perf tests controlplane/link $(addprefix lib/,crypto net wire) \
	$(addprefix endpoint/,agent core io paths phone quic session stream voice)
$(foreach place,$(per_packet),$(OUT)/obj/$(place)/%.o): CFLAGS += -ftrivial-auto-var-init=uninitialized
# gcc spends a fifth of its time on following variables through optimised code, for a debugger. The code stays the same.
MODE_FLAGS += $(if $(findstring clang,$(CC)),,-fno-var-tracking-assignments)
endif

# $(call once,NAME,COMMAND) runs the command when its output is first needed, and keeps that in NAME. A plain $(shell) in
# CFLAGS would run again for each object.
once = $(if $(filter undefined,$(origin $(1))),$(eval $(1) := $$(shell $(2))))$($(1))

# A warning stops the build only with the compilers that CI has. WERROR=1 or WERROR=0 overrides that.
ci_compiler := $(shell $(CC) -dumpversion 2>/dev/null | grep -cE '^$(if $(findstring clang,$(CC)),22,16)\b')
WERROR ?= $(ci_compiler)
werror := $(if $(filter 1,$(WERROR)),-Werror)
# CC=clang: it says of partial designated initialisers, of what is branch-free on purpose, and of headers within larger structures what gcc does not.
WARNINGS := -Wall -Wextra -Wshadow -Wconversion $(werror) $(if $(findstring clang,$(CC)),-Wno-missing-field-initializers -Wno-bitwise-instead-of-logical -Wno-string-conversion -Wno-gnu-variable-sized-type-not-at-end)
# Constants are enumerators here, and clang warns of arithmetic with them.
ifneq ($(findstring clang,$(CC)),)
WARNINGS += -Wno-enum-float-conversion -Wno-enum-enum-conversion -Wno-anon-enum-enum-conversion
endif
CFLAGS += -std=gnu23 $(WARNINGS) $(MODE_FLAGS) -fPIE -I. -D_GNU_SOURCE -DVERSION='"$(VERSION)"' -DPREFIX='"$(PREFIX)"'
# Structures are hashed, compared and sent as bytes. Without this, GCC 15 and later may leave padding and the rest of a
# union as the stack had them. Older compilers and clang lack the option.
zero_padding := -fzero-init-padding-bits=all
CFLAGS += $(call once,padding_flag,$(CC) $(zero_padding) -E -x c /dev/null >/dev/null 2>&1 && echo $(zero_padding))
LDFLAGS += $(MODE_FLAGS) -pie -Wl,-z,relro,-z,now

# What the dataplane is compiled for; MARCH=native is for this machine alone. AES: table/keyed_hash_aes.h.
machine := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null || uname -m)))
ifeq ($(machine),aarch64)
# The tests and fuzzers run where char has a sign.
CFLAGS += -fsigned-char
DATAPLANE_CPU = -march=$(or $(MARCH),armv8-a+crc)
CIPHER_LIBS = -lnettle
other_machines := %_x86_64.c %_avx2.c
else
DATAPLANE_CPU = -march=$(or $(MARCH),x86-64-v2) -maes
CIPHER_LIBS = -lIPSec_MB
other_machines := %_aarch64.c
endif
# It compares both libraries.
$(OUT)/tests/test_ciphers: CIPHER_LIBS += -lnettle
PKG_CONFIG ?= pkg-config

# Dependencies appear only after scripts/install has run, so they are asked for lazily and once.
pkg = $(call once,$(1)_$(2),$(PKG_CONFIG) --$(1) $(3))
# Its own -march would come behind ours and win.
DPDK_CFLAGS = -isystem dataplane/x86 $(filter-out -march=%,$(subst -I/,-isystem /,$(call pkg,cflags,dpdk,libdpdk))) -DALLOW_EXPERIMENTAL_API
DPDK_LIBS = $(call pkg,libs,dpdk,libdpdk) -lrte_net_ring $(CIPHER_LIBS)
BPF_LIBS = $(call pkg,libs,bpf,libbpf libxdp)
CLIENT_LIBS = -lgnutls -lsodium -lz
LIB_LIBS = $(CLIENT_LIBS) -linih
DATAPLANE_LIBS = $(DPDK_LIBS) $(BPF_LIBS) -linih -lsodium -lz -lseccomp -lsystemd
CONTROLPLANE_LIBS = -luv -llmdb -lmnl -ljansson -lsystemd -lseccomp -lm $(LIB_LIBS)
FRONT_LIBS = -lmicrohttpd -lgnutls -lsystemd -lseccomp $(LIB_LIBS)
SERVICES_LIBS = -lmicrohttpd -lcurl -lcrypto -ljansson -luv -llmdb -lsystemd -lseccomp $(LIB_LIBS)
RELAYCTL_LIBS = -lmnl -ljansson -llmdb -lsqlite3 -lsystemd $(LIB_LIBS)
PORTMAP_LIBS = -lnatpmp -lminiupnpc
QUIC_LIBS = -lngtcp2_crypto_gnutls -lngtcp2
RELAYCALL_LIBS = $(PORTMAP_LIBS) $(QUIC_LIBS) -luv -lcurl -ljansson -lopus -lqrencode -lasound -lm $(CLIENT_LIBS)

# The C files of these folders, for an archive. The file with main() stays out, because tests link the archive too.
sources = $(filter-out %/main.c %/relayctl.c %/relaycall.c,$(wildcard $(1:%=%/*.c)))

lib_c := $(filter-out lib/sandbox/freed_memory.c,$(wildcard lib/*/*.c))
# What relaycall and libendpoint may use of it: they build without the libraries of the daemons.
client_lib_c := $(filter-out lib/config/% lib/sandbox/%,$(lib_c))
dataplane_c := $(filter-out dataplane/main.c $(other_machines),$(wildcard dataplane/*.c dataplane/*/*.c dataplane/*/*/*.c)) $(filter-out %.bpf.c,$(wildcard ebpf/*.c))
relayctl_c := $(call sources,controlplane/relayctl controlplane/relayctl/* controlplane/machine) controlplane/admin/warnings.c $(wildcard controlplane/tokens/store*.c)
edge_c := $(wildcard edge/*.c) $(wildcard dataplane/api/guard_*.c)
front_c := $(call sources,front)
services_c := $(call sources,services services/* services/*/*)
controlplane_c := $(call sources,controlplane $(addprefix controlplane/,admin external front_control guard identity keeper link machine mesh \
	metrics onion programs registration routing services_control site table tokens turn))
# Of voice/ the library has what needs no device; relaycall has all of it.
endpoint_c := $(wildcard $(patsubst %,endpoint/%/*.c,core io lan contact session behaviour agent punch paths portmap quality group phone relaymap netcheck transfer mesh stream mail quic account engine messages client client/*)) \
	$(patsubst %,endpoint/voice/%.c,arrivals echo echo_filter echo_search encode playout receiver spectrum timescale) endpoint/reasons.c
relaycall_c := $(call sources,endpoint/relaycall) $(patsubst %,endpoint/voice/%.c,alsa audio capture playback resample speech wav wav_file wav_samples)
relayload_c := $(filter-out perf/relayload/main.c %.bpf.c,$(wildcard perf/relayload/*.c)) controlplane/machine/netlink.c \
	perf/generator/flow_frames.c
bpf_c := $(wildcard ebpf/*.bpf.c)

# Prints one short line in place of the command that follows. V=1 prints the command, and make -s prints neither.
silent := $(findstring s,$(filter-out --%,$(firstword -$(MAKEFLAGS))))
show = $(if $(filter 1,$(V)),,$(if $(silent),,$(info $(1) $(or $(2),$@)))@)

object = $(patsubst %.c,$(OUT)/obj/%.o,$(1))
bpf_objects := $(patsubst %.bpf.c,build/obj/%.bpf.o,$(bpf_c))

programs := $(patsubst %,$(OUT)/bin/%,relay-dataplane relay-controlplane relay-front relay-services relayctl relaycall relayload) $(if $(SANITIZE),,$(OUT)/lib/$(libendpoint))
.PHONY: programs client
programs: $(programs)
client: $(OUT)/bin/relaycall $(OUT)/lib/$(libendpoint)

# ---- objects ----

$(OUT)/obj/dataplane/%.o $(OUT)/obj/ebpf/%.o: CFLAGS += $(DATAPLANE_CPU) $(DPDK_CFLAGS)
# The files of #embed have to exist before the first compilation.
$(OUT)/obj/ebpf/embed.o: $(bpf_objects)
$(OUT)/obj/perf/relayload/xdp_program.o: build/obj/perf/relayload/xdp_program.bpf.o
$(OUT)/obj/edge/page.o: build/obj/edge/page.http

.PHONY: always check-compiler
check-compiler:
	@scripts/check-compiler $(CC)
# This file changes when the version does, and the objects that hold the version follow.
$(OUT)/version: always
	@mkdir -p $(@D)
	@echo $(VERSION) | cmp -s - $@ || echo $(VERSION) >$@
$(call object,$(shell grep -rlw --include='*.c' VERSION controlplane dataplane edge endpoint front services)): $(OUT)/version
# What --version prints. Only the files with main() hold it, so a commit relinks no test. If git cannot tell, the version
# of the last build stays. Packages are built outside the clone, and pass it in.
ifndef FULL_VERSION
FULL_VERSION := $(shell scripts/version 2>/dev/null || grep -s '^$(VERSION)+' $(OUT)/full-version || echo $(VERSION)+unknown)
endif
$(OUT)/full-version: always
	@mkdir -p $(@D)
	@echo $(FULL_VERSION) | cmp -s - $@ || echo $(FULL_VERSION) >$@
mains := $(call object,$(shell grep -rlw --include='*.c' FULL_VERSION controlplane dataplane edge endpoint front services perf/relayload))
$(mains): $(OUT)/full-version
$(mains): CFLAGS += -DFULL_VERSION='"$(FULL_VERSION)"'

# Makes the target's folder, once for all objects in it.
folder = $(if $(made_$(@D)),,$(eval made_$(@D) := yes)$(shell mkdir -p $(@D)))

# make starts a plain command itself if it need not ask bash.
$(OUT)/obj/%.o: SHELL := /bin/sh
# The pragma in it keeps clang quiet, but not the notes of gcc.
$(OUT)/obj/lib/crypto/blake3_wide.o: CFLAGS += -Wno-psabi
# With sanitizers, optimising these takes longer than `make test-all` gains by it.
ifdef SANITIZE
unoptimised := controlplane edge front services tests/fuzz $(addprefix dataplane/,port server stage steering worker) $(addprefix lib/,config file host sandbox) \
	$(addprefix endpoint/,account client contact engine group io lan messages netcheck portmap quic relaycall relaymap stream transfer)
$(foreach place,$(unoptimised),$(OUT)/obj/$(place)/%.o): CFLAGS += -O0
# The fast path inlines each check many times, and the sanitizers would instrument each copy.
$(OUT)/obj/dataplane/%.o: CFLAGS += -Dalways_inline=unused
# BLAKE3 branches only on lengths, so tracing it guides no fuzzer. With UBSan, optimising its vector code takes 25 s.
$(OUT)/obj/lib/crypto/blake3.o: CFLAGS += -O2 -fno-sanitize=fuzzer-no-link
$(OUT)/obj/lib/crypto/blake3_wide.o $(OUT)/obj/lib/crypto/wide_hash.o: CFLAGS += -fno-sanitize=fuzzer-no-link,undefined
# An idle relay spends its time in these loops. Without optimisation they take up to a quarter of a test's CPU time.
$(patsubst %,$(OUT)/obj/%.o,dataplane/stage/expiry dataplane/port/scrub dataplane/worker/launder controlplane/metrics/series): \
	CFLAGS += -O2 -fno-sanitize=fuzzer-no-link
# No fuzz target reaches the echo canceller, and tracing its comparisons is slow.
$(OUT)/obj/endpoint/voice/echo%o $(OUT)/obj/endpoint/voice/spectrum.o: CFLAGS += -O2 -fno-sanitize=fuzzer-no-link
endif
$(OUT)/obj/%.o: %.c | check-compiler
	$(call show,CC,$<)$(folder)$(CC) $(CFLAGS) -MMD -MP -c -o $@ $<

build/obj/%.bpf.o: %.bpf.c
	@mkdir -p $(@D)
	$(call show,BPF,$<)$(CLANG) -std=gnu23 -O2 -g $(filter -ffile-prefix-map=%,$(CFLAGS)) -target bpf -mcpu=v3 -DMACHINE_$(machine) -Wall -Wextra $(werror) -I. -I/usr/include/$(shell uname -m)-linux-gnu -MMD -MP -c -o $@ $<

# The test page as relay-front sends it.
build/obj/edge/page.http: edge/page/index.html edge/page/answer
	@mkdir -p $(@D)
	$(call show,GEN)edge/page/answer $< >$@.new
	@mv $@.new $@

$(OUT)/lib.a: $(call object,$(lib_c))
$(OUT)/client.a: $(call object,$(client_lib_c))
$(OUT)/dataplane.a: $(call object,$(dataplane_c))
$(OUT)/controlplane.a: $(call object,$(controlplane_c))
$(OUT)/front.a: $(call object,$(front_c) $(edge_c))
$(OUT)/services.a: $(call object,$(services_c) $(edge_c))
$(OUT)/relayctl.a: $(call object,$(relayctl_c))
$(OUT)/endpoint.a: $(call object,$(endpoint_c))
$(OUT)/relaycall.a: $(call object,$(relaycall_c))
$(OUT)/relayload.a: $(call object,$(relayload_c))
$(OUT)/%.a:
	@mkdir -p $(@D)
	@rm -f $@
	$(call show,AR)ar rcs $@ $^

# ---- programs ----

# It replaces free and realloc. From an archive, every program would get it. ThreadSanitizer needs its own.
ifndef TSAN
$(patsubst %,$(OUT)/bin/relay-%,dataplane controlplane front services): $(OUT)/obj/lib/sandbox/freed_memory.o
endif

# librados is loaded late and throws exceptions. AddressSanitizer can pass them on only if libstdc++ was there at its start.
ifdef SANITIZE
$(OUT)/bin/relay-services $(OUT)/bin/relayctl $(addprefix $(OUT)/tests/test_store,_files _prekeys _records) $(OUT)/tests/test_store: \
	LDFLAGS += -Wl,--push-state,--no-as-needed,-l:libstdc++.so.6,--pop-state
endif

$(OUT)/bin/relay-dataplane: $(OUT)/obj/dataplane/main.o $(OUT)/dataplane.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.a,$^) $(DATAPLANE_LIBS)

$(OUT)/bin/relay-controlplane: $(OUT)/obj/controlplane/main.o $(OUT)/controlplane.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.a,$^) $(CONTROLPLANE_LIBS)

$(OUT)/bin/relay-front: $(OUT)/obj/front/main.o $(OUT)/front.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.a,$^) $(FRONT_LIBS)

$(OUT)/bin/relay-services: $(OUT)/obj/services/main.o $(OUT)/services.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(filter %.a,$^) $(SERVICES_LIBS)

$(OUT)/bin/relayctl: $(OUT)/obj/controlplane/relayctl/relayctl.o $(OUT)/relayctl.a $(OUT)/services.a $(OUT)/lib.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(RELAYCTL_LIBS)

$(OUT)/bin/relaycall: $(OUT)/obj/endpoint/relaycall/relaycall.o $(OUT)/relaycall.a $(OUT)/endpoint.a $(OUT)/client.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(RELAYCALL_LIBS)

$(OUT)/bin/relayload: $(OUT)/obj/perf/relayload/main.o $(OUT)/relayload.a $(OUT)/client.a
	@mkdir -p $(@D)
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ $(BPF_LIBS) -lmnl -ljansson -lm $(CLIENT_LIBS)

# The table of configuration keys as JSON, for scripts/config-pages. It is not installed.
$(OUT)/config-schema: $(OUT)/obj/scripts/config-pages.d/schema.o $(OUT)/lib.a
	$(call show,LD)$(CC) $(LDFLAGS) -o $@ $^ -ljansson $(LIB_LIBS)

# ---- libendpoint: what others link with; exports what its public headers declare ----

# The programs have the same objects. Nobody may put other functions in the place of ours, so they cost what those of -fPIE do.
$(OUT)/obj/lib/%.o $(OUT)/obj/endpoint/%.o: CFLAGS += -fPIC -fno-semantic-interposition
$(OUT)/lib/$(libendpoint): $(call object,$(endpoint_c)) $(OUT)/client.a endpoint/libendpoint.map
	@mkdir -p $(@D)
	$(call show,LD)$(CC) -shared $(filter -fuse-ld=%,$(LDFLAGS)) $(MODE_FLAGS) -Wl,-z,relro,-z,now,--no-undefined,--no-undefined-version,-Bsymbolic-functions,-soname,$(basename $(basename $(libendpoint))) \
		-Wl,--version-script=endpoint/libendpoint.map -o $@ $(filter %.o %.a,$^) $(PORTMAP_LIBS) $(QUIC_LIBS) -luv -lcurl -ljansson -lopus -lm $(CLIENT_LIBS)
