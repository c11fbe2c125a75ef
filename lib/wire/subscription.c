// SPDX-License-Identifier: BSD-3-Clause
// See subscription.h.
#include "lib/wire/subscription.h"

#include "lib/text/decode.h"
#include "lib/wire/base64.h"

#include <jansson.h>
#include <sodium.h>

#include <ctype.h>
#include <string.h>

// Copies a member without its blanks. Leaves `out` empty if the member is missing or too long.
static void copy_text(const json_t *object, const char *name, char *out, size_t room)
{
	size_t length = 0;
	for (const char *c = json_string_value(json_object_get(object, name));
		c != NULL && *c != 0 && length < room; c++)
		if (strchr(" \t\r\n", *c) == NULL)
			out[length++] = *c;
	out[length < room ? length : 0] = 0;
}

static void lower(char *text, size_t most)
{
	for (size_t i = 0; i < most && text[i] != 0; i++)
		text[i] = (char)tolower((unsigned char)text[i]);
}

// Decodes a member in either alphabet of base64, with or without padding.
static bool copy_key(const json_t *keys, const char *name, uint8_t *out, size_t wanted)
{
	char text[96];
	size_t size;
	copy_text(keys, name, text, sizeof(text));
	return base64_decode(text, strcspn(text, "="),
		       strpbrk(text, "+/") != NULL ? sodium_base64_VARIANT_ORIGINAL_NO_PADDING
						   : sodium_base64_VARIANT_URLSAFE_NO_PADDING,
		       out, wanted, &size) &&
	       size == wanted;
}

static const char *check(const struct services_token *token, const char *fault)
{
	uint8_t bytes[SERVICES_TOKEN_MAX];
	return services_token_build(bytes, sizeof(bytes), token) > 0 ? NULL : fault;
}

static const char *read_object(json_t *object, struct services_token *out)
{
	const json_t *keys = json_object_get(object, "keys");
	int is_visible = 0, takes_calls = json_object_get(object, "voip") != NULL;

	if (json_unpack(object, "{s?b,s?b}", "visible", &is_visible, "calls", &takes_calls) != 0)
		return "\"visible\" or \"calls\" is not valid: write true or false, without quotes";
	out->is_visible = is_visible;
	out->takes_calls = takes_calls;
	if (json_object_get(object, "apns") != NULL) {
		out->platform = SERVICES_APNS;
		copy_text(object, "topic", out->app, sizeof(out->app));
		copy_text(object, "apns", out->device, sizeof(out->device));
		copy_text(object, "voip", out->voip, sizeof(out->voip));
		lower(out->device, sizeof(out->device));
		lower(out->voip, sizeof(out->voip));
		return check(out,
			"the APNs subscription is not valid: give the bundle id as \"topic\", "
			"and tokens in hex as \"apns\" and, for calls, \"voip\"");
	}
	if (json_object_get(object, "fcm") != NULL) {
		out->platform = SERVICES_FCM;
		copy_text(object, "project", out->app, sizeof(out->app));
		copy_text(object, "fcm", out->device, sizeof(out->device));
		return check(out, "the FCM subscription is not valid: give the project id as "
				  "\"project\", and the registration token as \"fcm\"");
	}
	if (json_object_get(object, "endpoint") == NULL)
		return "the subscription names no device: give \"endpoint\", \"apns\" or \"fcm\"";
	out->platform = SERVICES_WEB_PUSH;
	copy_text(object, "endpoint", out->device, sizeof(out->device));
	lower(out->device, strlen("https"));
	if (!copy_key(keys, "p256dh", out->p256dh, sizeof(out->p256dh)) ||
		!copy_key(keys, "auth", out->auth, sizeof(out->auth)))
		return "the subscription's \"keys\" are not valid: give \"p256dh\" (65 bytes) and "
		       "\"auth\" (16 bytes) in base64";
	return check(out, "the subscription's \"endpoint\" is not valid: give an https:// URL of "
			  "fewer than 1,400 characters");
}

const char *subscription_parse(const char *text, size_t size, struct services_token *out)
{
	const struct text json = text_decode(text, size, TEXT_UTF8);
	json_t *object = json.size > 0 ? json_loadb(json.at, json.size, 0, NULL) : NULL;

	*out = (struct services_token){0};
	const char *fault = json_is_object(object) ? read_object(object, out)
						   : "the subscription is not a JSON object in "
						     "UTF-8: give it as JSON.stringify writes it";
	json_decref(object);
	return fault;
}
