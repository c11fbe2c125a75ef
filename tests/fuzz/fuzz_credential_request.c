// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as relay-front's request for a credential: the key up to the first line end, then the
// user. Held: only the right key gets one; the answer is JSON; the relay reads from its name the
// expiry that was meant, and the user that was asked for.
//
// topic: front
#include "controlplane/front_control/issuer.h"
#include "controlplane/turn/rest_name.h"
#include "tests/fuzz/demand.h"

#include <jansson.h>
#include <sodium.h>

#include <string.h>

#define KEY "the-key-of-the-fuzzer"
constexpr uint64_t NOW_S = 1800000000;

static struct issuer *open_issuer(void)
{
	static struct config *config;
	char error[CONFIG_ERROR_SIZE];

	DEMAND(sodium_init() >= 0);
	DEMAND(config_parse("[dataplane]\nport = ring\n[address]\nlisten = 192.0.2.1\n"
			    "[turn]\nauth = rest\nsecret = of-the-relay\n"
			    "[credentials]\nlifetime = 600\napi-key = " KEY "\n",
		       "fuzz", &config, error) == 0);
	return issuer_create(config);
}

static void check_body(const char *body, size_t size, const char *user)
{
	json_t *object = json_loadb(body, size, JSON_REJECT_DUPLICATES, nullptr);
	const char *name = json_string_value(json_object_get(object, "username"));
	struct rest_name rest;

	DEMAND(name && rest_name_parse(name, strlen(name), NOW_S, &rest));
	DEMAND(rest.expiry == NOW_S + 600);
	DEMAND(!*user || (rest.user_length == strlen(user) && strcmp(rest.user, user) == 0));
	json_decref(object);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct issuer *issuer;
	static struct credential_answer answer;
	static uint64_t now_ms;
	static const char right[CREDENTIAL_KEY_SIZE] = KEY;
	struct credential_request request = {.type = CREDENTIAL_REQUEST, .id = (uint32_t)size};
	size_t at = 0;

	if (!issuer)
		issuer = open_issuer();
	for (; at < size && data[at] != '\n'; at++)
		if (at < sizeof(request.key))
			request.key[at] = (char)data[at];
	for (size_t i = 0; at + 1 + i < size && i < sizeof(request.user); i++)
		request.user[i] = (char)data[at + 1 + i];
	now_ms += 1000;
	const size_t length = issuer_answer(issuer, &request, now_ms, NOW_S, &answer);
	DEMAND(length <= sizeof(answer) && answer.id == request.id);
	DEMAND((answer.status == 403) == (memcmp(request.key, right, sizeof(right)) != 0));
	if (answer.status == 200)
		check_body(answer.body, length - offsetof(struct credential_answer, body),
			request.user);
	return 0;
}
