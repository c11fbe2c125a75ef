// SPDX-License-Identifier: BSD-3-Clause
// The root certificates that apps with libwebrtc trust for TURN over TLS. libwebrtc has its own
// list, and by default does not ask the operating system. Any thread.
#pragma once

#include <gnutls/gnutls.h>

constexpr size_t APP_ROOT_NAME_SIZE = 128;

// Follows a chain of `count` certificates in DER from its first one, the server's. Returns true if
// it leads to a root that libwebrtc has. `root` gets the common name of the last issuer reached.
// The function compares only names, so the caller verifies the chain first.
[[nodiscard]] bool app_roots_accept(
	const gnutls_datum_t *chain, unsigned count, char root[static APP_ROOT_NAME_SIZE]);
