# SPDX-License-Identifier: BSD-3-Clause
# Builds the npm package: the client in WebAssembly, and endpoint/web's TypeScript. It uses the variables of build.mk.

npm_tarball := build/npm/blindrelay.tgz
npm_work := build/npm/package
wasm_sources := build/wasm/sources
sodium := $(wasm_sources)/libsodium/src/libsodium
bearssl := $(wasm_sources)/bearssl

wasm_c := $(wildcard endpoint/web/wasm/*.c endpoint/account/*.c endpoint/contact/*.c endpoint/engine/*.c) \
	$(wildcard $(patsubst %,lib/%.c,wire/services* wire/app_id wire/names wire/base64 wire/sealed wire/subscription wire/token* net/address* log/shell_word text/decode)) \
	$(filter-out %/https.c %/tcp_pace.c %/tls_key.c,$(wildcard endpoint/mail/*.c)) \
	$(filter-out %/presence.c %/mail_yield.c %/slices.c,$(wildcard $(patsubst %,endpoint/client/%/*.c,base mailbox identity))) \
	$(patsubst %,endpoint/client/%.c,loop $(addprefix relay/,entrance gate gate_words hiding token_file) \
		$(addprefix store/,arrival inbox rooms_owner rooms_store) $(addprefix receive/,mail_watch sync waiting_files) \
		$(addprefix send/,send send_later send_queue sending)) \
	$(patsubst %,endpoint/%.c,core/token_files messages/route messages/seen reasons transfer/offer) \
	$(filter-out %/aes256gcm.c %/wide_hash.c,$(wildcard lib/crypto/*.c))
wasm_exports := malloc free $(addprefix br_,contact_change devices end error forget_relays import inbox_done name process receive relay reword send_bytes send_card send_file send_text set sync \
	accept discard fetch queue_bytes wake wake_key woken)

# Debian's wasi-libc has its files under this name of the target, which clang calls deprecated.
wasm_clang = $(CLANG) --target=wasm32-wasi -Wno-deprecated
WASM_CC = $(wasm_clang) -Os -mbulk-memory -ftls-model=local-exec -isystem $(wasm_sources)/include -isystem $(sodium)/include -isystem $(wasm_sources)/jansson/src -isystem $(bearssl)/inc

.PHONY: npm
npm: ## build the package for browsers and Node into build/npm/blindrelay.tgz
	@scripts/wasm-tools $(MAKE) --no-print-directory $(jobs) $(npm_tarball)

# npm runs this to install from a git URL, and packs the checkout by the package.json at its top.
.PHONY: npm-unpacked
npm-unpacked: npm
	@rm -rf dist example && tar -xzf $(npm_tarball) --strip-components=1 package/dist package/example
	@echo '{"type": "module"}' >dist/package.json

$(wasm_sources)/done: scripts/wasm-sources
	$(call show,GET,libsodium jansson bearssl)scripts/wasm-sources $(@D)

# The definitions stand for those of the libraries' configure scripts.
build/wasm/libraries/done: $(wasm_sources)/done
	@rm -rf build/wasm/libraries && mkdir build/wasm/libraries
	$(call show,WASM)for file in $$(find $(sodium)/crypto_* $(sodium)/sodium/{codecs,utils}.c $(wasm_sources)/jansson/src -name '*.c' | \
			grep -vE 'pwhash|aegis|salsa20[18]|sandy2x|avx|sse|xmm|aesni' | sort); do \
		$(WASM_CC) -O2 -w -I$(sodium)/include/sodium -DCONFIGURED=1 -DNATIVE_LITTLE_ENDIAN -DHAVE_EXPLICIT_BZERO -DHAVE_STDINT_H \
			-D_GNU_SOURCE -D_WASI_EMULATED_SIGNAL -c -o build/wasm/libraries/$$(basename $$file .c).o $$file || exit; \
	done
	@for file in $(bearssl)/src/{aead/gcm,codec/{dec,enc}32le,hash/ghash_ctmul64,symcipher/aes_ct64{,_ctr,_enc}}.c; do \
		$(WASM_CC) -O3 -w -I$(bearssl)/src -c -o build/wasm/libraries/br_$$(basename $$file .c).o $$file || exit; \
	done
	@touch $@

# These take most of the time with many contacts, or besides the cryptography of a letter.
$(patsubst %,build/wasm/obj/%.o,lib/crypto/blake3 lib/crypto/blake3_wide lib/wire/base64 endpoint/account/contacts_index \
	endpoint/mail/mail_state endpoint/mail/mail_store): WASM_CC += -O3
$(patsubst %,build/wasm/obj/%.o,lib/crypto/blake3_wide endpoint/web/wasm/scan endpoint/mail/mail_state endpoint/mail/mail_store): WASM_CC += -msimd128
build/wasm/obj/%.o: %.c $(wasm_sources)/done scripts/make/npm.mk
	$(call show,WASM,$<)$(folder)$(WASM_CC) -std=gnu23 -Wall -Wno-bitwise-instead-of-logical $(werror) -I. -include endpoint/web/wasm/error_numbers.h \
		-D_GNU_SOURCE -MMD -MP -c -o $@ $<

# The stack comes first, so that an overflow traps. seal.wasm is a benchmark's baseline.
build/wasm/seal.wasm: build/wasm/obj/tests/interop/seal_peer.o
build/wasm/blindrelay.wasm build/wasm/seal.wasm: $(wasm_c:%.c=build/wasm/obj/%.o) build/wasm/libraries/done
	$(call show,LD)$(wasm_clang) -mexec-model=reactor -o $@ $(filter %.o,$^) build/wasm/libraries/*.o \
		-Wl,--strip-all,--fatal-warnings,--stack-first,-z,stack-size=1048576,--error-limit=0 $(wasm_exports:%=-Wl,--export=%)

# npm works on a copy, so that node_modules stays out of the sources.
$(npm_work)/node_modules/.package-lock.json: endpoint/web/package.json endpoint/web/package-lock.json
	@mkdir -p $(npm_work) && cp $^ $(npm_work)
	$(call show,GET,node_modules)cd $(npm_work) && npm ci --loglevel=error --ignore-scripts --no-audit --no-fund >/dev/null

# The package has no other page of the manual, so its README names them, and drops pictures.
unlink_pages := s/!\[[^]]*\]\([^)]*\)\n*//g; s/\[([^]]*)\]\((?!\x23|https:)([^)\x23]*)[^)]*\)/$$1 (`docs\/users\/$$2`)/g; s/users\/\.\.\///g; s/docs\/\.\.\///g

$(npm_work)/copied: $(npm_work)/node_modules/.package-lock.json $(wildcard $(addprefix endpoint/web/,*.js *.json src/* example/*)) docs/users/applications.md
	@rm -rf $(npm_work)/{src,example} && cp -r endpoint/web/{eslint.config.js,tsconfig.json,src,example} $(npm_work)
	@perl -0pe '$(unlink_pages)' docs/users/applications.md >$(npm_work)/README.md && touch $@

$(npm_tarball): $(npm_work)/copied build/wasm/blindrelay.wasm
	@rm -rf $(npm_work)/dist && mkdir $(npm_work)/dist && cp build/wasm/blindrelay.wasm $(npm_work)/dist && cp LICENSE $(npm_work)
	@cat $(wasm_sources)/{libsodium,jansson}/LICENSE $(bearssl)/LICENSE.txt $(WASM_ROOT)/usr/share/doc/wasi-libc/copyright \
		>$(npm_work)/dist/LICENSES.txt
	@node -e 'process.stdout.write(zlib.brotliCompressSync(fs.readFileSync(0)))' <build/wasm/blindrelay.wasm >$(npm_work)/blindrelay.wasm.br
	$(call show,NPM)cd $(npm_work) && npm pkg set version=$(VERSION) && npm run -s build && mv "$$(npm pack -s)" $(CURDIR)/$@
	@# The linters read the example's import from here.
	@echo 'export * from "../src/browser.js";' >$(npm_work)/dist/browser.d.ts
