// SPDX-License-Identifier: BSD-3-Clause
// Ciphers of 1-RTT packets: lib/crypto/packet_cipher.h where it is available. Everything else is
// left to ngtcp2 and GnuTLS.
#pragma once

#include "endpoint/quic/ngtcp2_names.h"

#include <ngtcp2/ngtcp2_crypto.h>

#include <stdint.h>

// Adds what ngtcp2 asks for its packets.
void packet_keys_hear(ngtcp2_callbacks *callbacks);
// The keys that follow from the secrets of 1-RTT packets; NULL: of the other direction alone. 0,
// -1.
int packet_keys_install(
	ngtcp2_conn *conn, const uint8_t *receive, const uint8_t *send, size_t size);
