// SPDX-License-Identifier: BSD-3-Clause
// relaycall token: asks a relay's operator for tokens and keeps them, as files (endpoint/tokens.h).
//
//     request COUNT FILE            FILE for the operator (relayctl token issue), FILE.pending kept
//     take FILE ANSWER TOKENS       makes tokens of the operator's answer; FILE.pending goes
//     count TOKENS                  how many are left
#include "lib/file/file.h"
#include "lib/log/shell_word.h"
#include "lib/wire/token_text.h"
#include "endpoint/account/identity.h"
#include "endpoint/relaycall/output.h"
#include "endpoint/tokens.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TOKENS_MAX = 1024 * 1024, KEY_VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

#define PUBLISHED_KEY                                                                              \
	"the token key that the operator publishes for all users (relayctl token public)"

static int tell_count(const struct relaycall_options *options, unsigned count, const char *file)
{
	if (options->json)
		output_json(json_pack("{s:i,s:s}", "tokens", (int)count, "file", file));
	else
		printf("%u token%s in %s\n", count, count == 1 ? "" : "s", file);
	return RELAYCALL_OK;
}

static int cannot(const char *what, const char *path, int result)
{
	return relaycall_fail(RELAYCALL_FAILED, "cannot %s %s: %s", what, path, strerror(-result));
}

static int pending_path(char path[PATH_MAX], const char *request)
{
	int length = snprintf(path, PATH_MAX, "%s.pending", request);
	return length > 0 && length < PATH_MAX ? 0 : -ENAMETOOLONG;
}

static int request(const char *number, const char *path)
{
	static char out[ENDPOINT_TOKENS_FILE_MAX], pending[ENDPOINT_TOKENS_FILE_MAX];
	char pending_file[PATH_MAX], *end;
	unsigned long count = strtoul(number, &end, 10);

	if (number[0] < '0' || number[0] > '9' || *end != 0 || count == 0 ||
		count > ENDPOINT_TOKENS_REQUEST_MAX)
		return relaycall_fail(RELAYCALL_USAGE,
			"token request needs a number from 1 to %u: %s",
			ENDPOINT_TOKENS_REQUEST_MAX, number);
	int result = pending_path(pending_file, path);
	if (result == 0 && access(pending_file, F_OK) == 0)
		return relaycall_fail(RELAYCALL_FAILED,
			"%s belongs to an earlier request that was not answered yet; finish that "
			"request with relaycall token take, or remove the file",
			pending_file);
	if (result == 0)
		result = endpoint_tokens_request((unsigned)count, out, pending);
	if (result == 0)
		result = file_replace(pending_file, pending, strlen(pending), 0600);
	sodium_memzero(pending, sizeof(pending));
	if (result != 0)
		return cannot("write", pending_file, result);
	result = file_replace(path, out, strlen(out), 0644);
	if (result != 0)
		return cannot("write", path, result);
	fprintf(stderr,
		"relaycall: give %s to the relay's operator (relayctl token issue), then: "
		"relaycall token take %s ANSWER TOKENS --relay-key KEY\n"
		"relaycall: KEY is " PUBLISHED_KEY "\n",
		path, SHELL_PATH(path));
	return RELAYCALL_OK;
}

struct files {
	char pending[ENDPOINT_TOKENS_FILE_MAX], answer[ENDPOINT_TOKENS_FILE_MAX];
	char tokens[TOKENS_MAX];
};

// An operator that gives each user another key recognises their tokens (RFC 9576, 6.2). Asking the
// relay for its key would prove nothing, because it can give each user another answer, too.
static void warn_unchecked(const char *text, size_t size)
{
	char key[sodium_base64_ENCODED_LEN(VOPRF_ELEMENT_SIZE, KEY_VARIANT)];
	struct token_answer answer;
	unsigned line;

	if (token_answer_parse(text, size, &answer, &line) != 0)
		return;
	sodium_bin2base64(
		key, sizeof(key), answer.public_key, sizeof(answer.public_key), KEY_VARIANT);
	fprintf(stderr,
		"relaycall: warning: the tokens' key was not checked, so the operator may be able "
		"to recognise you by them. Before you spend them, compare %s with " PUBLISHED_KEY
		". Next time, give that key with --relay-key\n",
		key);
}

static int take(const struct relaycall_options *options, struct files *f)
{
	const char *answer_path = options->operand[2], *tokens_path = options->operand[3];
	const uint8_t *key = options->relays[0].has_key ? options->relays[0].key : NULL;
	char pending_file[PATH_MAX];
	size_t pending_size, answer_size, size;
	unsigned count;

	int result = pending_path(pending_file, options->operand[1]);
	if (result == 0)
		result = file_read(pending_file, f->pending, sizeof(f->pending), &pending_size);
	if (result != 0)
		return cannot("read", pending_file, result);
	result = file_read(answer_path, f->answer, sizeof(f->answer), &answer_size);
	if (result != 0)
		return cannot("read", answer_path, result);
	result = file_read(tokens_path, f->tokens, sizeof(f->tokens), &size);
	if (result != 0 && result != -ENOENT)
		return cannot("read", tokens_path, result);
	result = endpoint_tokens_take(f->pending, pending_size, f->answer, answer_size, key,
		f->tokens, sizeof(f->tokens), &size, &count);
	if (result == -EKEYREJECTED && key != NULL)
		return relaycall_fail(RELAYCALL_FAILED,
			"%s was not made for this request with the given key: do not use it. "
			"Check that --relay-key is " PUBLISHED_KEY ", and not the relay's own key",
			answer_path);
	if (result != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "%s is not the answer to this request", answer_path);
	result = file_replace(tokens_path, f->tokens, size, 0600);
	if (result != 0)
		return cannot("write", tokens_path, result);
	unlink(pending_file); // it would let somebody know these tokens again
	if (key == NULL)
		warn_unchecked(f->answer, answer_size);
	return tell_count(options, (unsigned)endpoint_tokens_count(f->tokens, size), tokens_path);
}

static int count_tokens(const struct relaycall_options *options, struct files *f)
{
	const char *path = options->operand[1];
	size_t size;

	int result = file_read(path, f->tokens, sizeof(f->tokens), &size);
	if (result != 0)
		return cannot("read", path, result);
	int count = endpoint_tokens_count(f->tokens, size);
	if (count < 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s is not a token file", path);
	return tell_count(options, (unsigned)count, path);
}

int relaycall_token(const struct relaycall_options *options)
{
	const char *const *words = options->operand;
	const char *action = words[0] != NULL ? words[0] : "";
	unsigned given = 0;

	while (given < 4 && words[given] != NULL)
		given++;
	if (strcmp(action, "request") == 0 && given == 3)
		return request(words[1], words[2]);
	struct files *f = calloc(1, sizeof(*f));
	if (f == NULL)
		return relaycall_fail(RELAYCALL_FAILED, "no memory");
	int code;
	if (strcmp(action, "take") == 0 && given == 4)
		code = take(options, f);
	else if (strcmp(action, "count") == 0 && given == 2)
		code = count_tokens(options, f);
	else
		code = relaycall_fail(RELAYCALL_USAGE, "expected: relaycall token request COUNT "
						       "FILE, token take FILE ANSWER TOKENS, or "
						       "token count TOKENS");
	sodium_memzero(f, sizeof(*f));
	free(f);
	return code;
}
