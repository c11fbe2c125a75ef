// SPDX-License-Identifier: BSD-3-Clause
// See purse.h.
#include "endpoint/client/purse.h"

#include "lib/file/file.h"
#include "endpoint/client/operation.h"
#include "endpoint/tokens.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { PURSE_MAX = 1024 * 1024 };

static int take(struct operation *op, char *text, struct endpoint_token *out)
{
	const char *path = op->settings.tokens;
	size_t size;

	int result = file_read(path, text, PURSE_MAX, &size);
	if (result != 0)
		return operation_fail(op, result, "cannot read %s: %s", path, strerror(-result));
	result = endpoint_tokens_next(text, &size, 0, out);
	if (result == -ENOENT)
		return operation_fail(op, result, "%s is empty: all tokens are spent", path);
	if (result != 0)
		return operation_fail(op, result, "%s is no file of tokens", path);
	result = file_replace(path, text, size, 0600);
	if (result != 0) {
		sodium_memzero(out, sizeof(*out));
		return operation_fail(op, result, "cannot write %s: %s; no token is taken", path,
			strerror(-result));
	}
	return 0;
}

bool purse_take(void *context, struct endpoint_token *out)
{
	char *text = malloc(PURSE_MAX);
	if (text == NULL)
		return false;
	int result = take(context, text, out);
	sodium_memzero(text, PURSE_MAX);
	free(text);
	return result == 0;
}
