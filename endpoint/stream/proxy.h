// SPDX-License-Identifier: BSD-3-Clause
// Chooses the HTTP proxy for a destination, builds the CONNECT request, and parses its answer (RFC
// 9110 9.3.6). No I/O, no state, any thread.
#pragma once

#include "endpoint/endpoint.h"

#include <stddef.h>

enum {
	PROXY_HOST_SIZE = 256,
	PROXY_CREDENTIALS_SIZE = 512, // buffer size for "USER:PASSWORD" in base64
	PROXY_REQUEST_SIZE = 1280,
	// Limit of the status line and headers of a proxy's answer, in bytes.
	PROXY_ANSWER_MAX = 8192,
};

struct proxy {
	char host[PROXY_HOST_SIZE]; // name or address
	uint16_t port;
	char credentials[PROXY_CREDENTIALS_SIZE]; // for Basic authentication (RFC 7617); "": none
};

// Decides whether to reach a destination through an HTTP proxy.
//
// - url: the value of https_proxy, [http://][USER:PASSWORD@]HOST[:PORT]. May be NULL or "".
// - except: the value of no_proxy: addresses, prefixes, domain suffixes or "*". May be NULL or "".
// - name: the destination's host name, or NULL.
//
// Returns 1 and sets *out to the proxy, or returns 0 for a direct connection. Returns -EINVAL if
// `url` is malformed, or -EPROTONOSUPPORT if its scheme is not http://.
int proxy_choose(struct proxy *out, const char *url, const char *except,
	const struct endpoint_transport *destination, const char *name);
// Calls proxy_choose with the environment variables https_proxy and no_proxy, or their upper-case
// forms.
int proxy_from_environment(
	struct proxy *out, const struct endpoint_transport *destination, const char *name);

// Builds the CONNECT request, and returns its size. If `name` is not NULL, the request has this
// host name (253 characters at most) in place of the destination's IP address.
size_t proxy_request(const struct proxy *proxy, const struct endpoint_transport *destination,
	const char *name, char out[static PROXY_REQUEST_SIZE]);

struct proxy_answer {
	unsigned status; // the HTTP status; with 200 to 299, the tunnel begins after the headers
	size_t size;     // bytes up to the end of the headers
};
// Parses the proxy's answer to CONNECT, and skips interim answers (1xx). Returns 1 and sets *out.
// Returns 0 if the headers are still incomplete, or -EBADMSG if the answer is not HTTP.
int proxy_answer(const char *bytes, size_t count, struct proxy_answer *out);
