// SPDX-License-Identifier: BSD-3-Clause
// See coturn_pem.h.
#include "controlplane/relayctl/coturn/coturn_pem.h"

#include "controlplane/machine/certificates.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

// A file that this user may not look for counts as present.
static bool is_absent(const char *path)
{
	return access(path, F_OK) != 0 && errno != EACCES;
}

// Adds the whole path of a file, which coturn searches in several folders. Its working directory is
// taken to be the folder of its own file, or / as under systemd. Returns false if a line names a
// file that is absent.
static bool find(struct coturn_file *file, const char *beside, const char *key, const char *usual)
{
	static const char *const folders[] = {"", "/", "/etc/", "/etc/turnserver/", "/etc/coturn/",
		"/usr/local/etc/", "/usr/local/etc/turnserver/", "/usr/local/etc/coturn/"};
	const struct coturn_line *line = coturn_file_last(file, key);
	const char *name = line != NULL ? line->value : usual;
	char path[2 * PATH_MAX], own[PATH_MAX] = "/";

	if (name[0] == '/' || name[0] == 0)
		return !is_absent(name);
	if (realpath(beside, path) != NULL)
		snprintf(own, sizeof(own), "%.*s/", (int)(strrchr(path, '/') - path), path);
	for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++) {
		snprintf(path, sizeof(path), "%s%s", i == 0 ? own : folders[i], name);
		if (access(path, F_OK) == 0 && coturn_file_add(file, key, path) != NULL)
			return true;
	}
	return line == NULL;
}

// Leaves out a pair with which coturn cannot finish a handshake either. With it, the relay would
// never be ready.
static void check_pair(const struct coturn_file *file, struct warnings *warnings)
{
	struct coturn_line *chain = coturn_file_last(file, "cert");
	const struct coturn_line *password = coturn_file_last(file, "pkey-pwd");
	const char *key = coturn_file_last(file, "pkey")->value;
	char trouble[CERTIFICATES_TEXT_SIZE];
	struct certificate pair;
	int result = certificate_load(chain->value, key, &pair, trouble);

	if (result == 0)
		result = certificate_decrypt(
			&pair, password != NULL ? password->value : "", trouble);
	if (result == 0)
		result = certificate_check(chain->value, key, &pair, trouble);
	certificate_clear(&pair);
	if (result == 0 || result == -EACCES)
		return;
	coturn_line_lose(
		chain, "the certificate is unusable, so clients by TLS get a self-signed one");
	status_warn(warnings, "coturn's certificate is left out: %s", trouble);
}

void coturn_pem_find(struct coturn_file *file, const char *beside, struct warnings *warnings)
{
	const struct coturn_line *authority = coturn_file_last(file, "CA-file");
	const bool has_chain = find(file, beside, "cert", "turn_server_cert.pem");
	const bool has_key = find(file, beside, "pkey", "turn_server_pkey.pem");

	file->lacks_pem =
		!has_chain || !has_key ||
		(authority != NULL && authority->value[0] == '/' && is_absent(authority->value));
	if (coturn_import_has_tls(file))
		check_pair(file, warnings);
}
