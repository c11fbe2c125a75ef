// SPDX-License-Identifier: BSD-3-Clause
// Finds the host's CA certificates. The TLS library that is shipped with our programs looks only at
// Debian's path, which other distributions lack.
#pragma once

#include <stddef.h>
#include <unistd.h>

// Returns the path of the PEM file with the host's CA certificates, or NULL if there is none.
static inline const char *system_ca_file(void)
{
	static const char *const files[] = {
		"/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // RHEL, Fedora
		"/etc/ssl/ca-bundle.pem",                            // SUSE
	};
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		if (access(files[i], R_OK) == 0)
			return files[i];
	return NULL;
}
