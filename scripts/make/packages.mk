# SPDX-License-Identifier: BSD-3-Clause
# Makes packages and images of the commit, without uncommitted changes (scripts/packaging/).

.PHONY: deb-dependencies package-dependencies image-dependencies
deb-dependencies:
	@scripts/install deb

package-dependencies:
	@scripts/install package

image-dependencies:
	@scripts/install image

# What the targets below that need packages say without them.
need_packages = @ls build/packages/*.deb >/dev/null 2>&1 || { echo "make $@: build/packages/ has no packages: run make deb first" >&2; exit 1; }

.PHONY: deb
deb: deb-dependencies ## Debian packages of the commit, into build/packages/
	@scripts/packaging/deb

.PHONY: apt
apt: package-dependencies ## a signed repository of them, into build/apt/: KEY=you@example.org
	$(need_packages)
	@scripts/packaging/apt '$(KEY)'

# Both images are of Debian 13, whatever the machine that builds them runs.
.PHONY: deb13
deb13:
	@[ -e "build/debian13/packages/blindrelay_$$(scripts/version)_$$(dpkg --print-architecture).deb" ] || MAKEFLAGS= scripts/debian13 make -s deb

# The root's libraries go into the packages, so the root gets its security updates first.
.PHONY: bundle
bundle: package-dependencies deb13 ## a .deb and an .rpm with their own libraries, for other distributions, into build/bundle/
	@scripts/debian13 sh -ec 'apt-get -qq update; DEBIAN_FRONTEND=noninteractive apt-get -qq upgrade >/dev/null'
	@scripts/packaging/bundle

.PHONY: container
container: package-dependencies deb13 ## a container image, build/blindrelay-container.tar
	@scripts/packaging/container-image

.PHONY: arm64
arm64: package-dependencies ## the packages, the bundle and the container for arm64, cross-compiled, into build/arm64/
	@scripts/debian13 --arm64 scripts/packaging/deb
	@scripts/packaging/bundle build/arm64/packages build/arm64/bundle /var/cache/blindrelay/debian13-arm64
	@scripts/debian13 --arm64 scripts/packaging/container-image build/packages

.PHONY: image test-image
image: image-dependencies deb13 ## the appliance's disk image, build/image/, and with KEY=FILE an update that is signed with it
	@KEY='$(KEY)' SECURE_BOOT='$(SECURE_BOOT)' scripts/packaging/image

test-image: image ## start the image in emulated machines: many minutes; T=name runs one test
	@scripts/install test
	@$(MAKE) --no-print-directory $(jobs) client
	@tests/image/run $(T)

.PHONY: sbom
sbom: deb-dependencies ## what the packages consist of and need, as SPDX 2.3, into build/blindrelay.spdx.json
	$(need_packages)
	@scripts/packaging/sbom build/packages/*.deb >build/blindrelay.spdx.json
	@echo build/blindrelay.spdx.json

.PHONY: reproduce
reproduce: deb-dependencies ## build them twice under different circumstances, and compare every byte
	@scripts/packaging/reproduce

.PHONY: reproduce-image
reproduce-image: image-dependencies deb13 ## the same for the disk image
	@scripts/packaging/reproduce-image

.PHONY: test-packages
test-packages: package-dependencies test-dependencies programs ## install, upgrade and purge them on a new Debian 12 in a container: some minutes
	@scripts/packaging/deb
	@tests/packages/run
	@tests/packages/site

.PHONY: test-bundle
test-bundle: bundle test-dependencies programs
	@tests/packages/bundle bullseye deb
	@tests/packages/bundle bookworm rpm

.PHONY: test-kubernetes
test-kubernetes: container test-dependencies
	@tests/packages/kubernetes

.PHONY: test-container
test-container: container test-dependencies programs ## run the container image behind a NAT, also by Docker and podman: many minutes
	@tests/packages/container
	@scripts/install kernel
	@tests/packages/engines
