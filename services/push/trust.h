// SPDX-License-Identifier: BSD-3-Clause
// The one trust store of all push connections: the system's CAs and those of [push] ca. libcurl
// with GnuTLS would parse and keep them for each connection. The push thread.
#pragma once

#include <curl/curl.h>
#include <gnutls/x509.h>

#include <stdint.h>

// Zeros: nothing is loaded yet.
struct push_trust {
	gnutls_x509_trust_list_t list;
	int64_t stamps[2][3]; // inode and change time of both files
	// Hashes of a host and its certificate, which spare verifying each request.
	struct push_proof {
		uint8_t hash[32];
		time_t second; // in which it counts
	} proofs[64];
};

// Tells if a transfer's connection has a valid certificate for the URL's host. Reloads CA files
// that have changed. own_file: [push] ca, or empty.
[[nodiscard]] bool push_trust_verify(struct push_trust *trust, const char *own_file, CURL *curl);
void push_trust_free(struct push_trust *trust);
