// SPDX-License-Identifier: BSD-3-Clause
// The certificate that the relay makes for itself. The event loop's thread.
#pragma once

#include "controlplane/machine/certificates.h"

enum { OWN_CERTIFICATE_MAX = 4096 };

// The certificate and key that this process has made, as PEM. The caller zeroes it, and wipes it.
struct own_certificate {
	char text[OWN_CERTIFICATE_MAX];
	size_t length;
};

// The relay's own, signed by itself: <state>/front.pem, made if it is not there. If it cannot be
// written, *out is good until the next start. 0; -ENOMEM.
int certificate_own(
	const struct config *config, struct own_certificate *made, struct certificate *out);
