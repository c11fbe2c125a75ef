// SPDX-License-Identifier: BSD-3-Clause
// TLS of a QUIC connection between the two ends of a call. Both show their identity keys as raw
// public keys (RFC 7250), and take no other than the one that the call's handshake has proven. The
// keys of 1-RTT packets need the call's secret as well, which ML-KEM protects:
//
//     HKDF-SHA384(salt: the call's secret, input: the secret of TLS, info: "quic")
//
// TLS 1.3 with X25519, AES-256-GCM and Ed25519 alone.
#pragma once

#include "lib/crypto/blinding.h"

#include <gnutls/gnutls.h>
#include <ngtcp2/ngtcp2_crypto.h>

#include <stdint.h>

enum { QUIC_KEY_SIZE = 32, QUIC_SECRET_SIZE = 32 };

struct quic_identity {
	ngtcp2_crypto_conn_ref reference; // first, because GnuTLS keeps a pointer to it
	gnutls_certificate_credentials_t credentials;
	gnutls_session_t session;
	struct blinding_secret signing; // of our identity key
	uint8_t own[QUIC_KEY_SIZE], peer[QUIC_KEY_SIZE];
	uint8_t secret[QUIC_SECRET_SIZE];
	bool stranger; // the peer has shown another key
};

// Sets up the TLS session. signing: the secret of our identity key. *identity must not move until
// quic_identity_end. Returns 0, -ENOMEM or -EIO.
// -EIO.
int quic_identity_begin(
	struct quic_identity *identity, bool client, const struct blinding_secret *signing);
void quic_identity_end(struct quic_identity *identity);
