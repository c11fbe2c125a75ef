// SPDX-License-Identifier: BSD-3-Clause
// The fixed list of push notification errors that may appear in metrics and warnings.
//
// A push server reports an error as a string. A client can choose its own Web Push server, and so
// could make up such strings. Showing only listed strings keeps a client's text out of metric
// labels.
#pragma once

#include <string.h>

// Returns the error string at index `number` of the list. Index 0 means an unlisted error, and
// gives "".
static inline const char *push_error_name(size_t number)
{
	static const char *const names[] = {"",
		// errors that the relay detects itself
		"BlockedAddress", "UnknownHost", "NoConnection", "Timeout", "UntrustedCertificate",
		"BrokenConnection", "GatewayUnavailable",
		// Apple
		"BadDeviceToken", "BadEnvironmentKeyIdInToken", "BadEnvironmentKeyInToken",
		"BadJwtToken", "BadTopic", "BadWebPushTopic", "ExpiredProviderToken", "Forbidden",
		"IdleTimeout", "InternalServerError", "InvalidProviderToken", "ServiceUnavailable",
		"Shutdown", "TooManyProviderTokenUpdates", "TooManyRequests", "TopicDisallowed",
		"UnrelatedKeyIdInToken", "VapidPkHashMismatch",
		// Google
		"INTERNAL", "INVALID_ARGUMENT", "PERMISSION_DENIED", "QUOTA_EXCEEDED",
		"THIRD_PARTY_AUTH_ERROR", "UNAUTHENTICATED", "UNAVAILABLE", "invalid_grant"};
	return names[number < sizeof(names) / sizeof(*names) ? number : 0];
}

// Returns the index of the error string `name` in the list, or 0 if it is not listed. Reads at most
// `size` bytes of `name`.
static inline size_t push_error_number(const char *name, size_t size)
{
	for (size_t i = 1; push_error_name(i)[0]; i++)
		if (strncmp(push_error_name(i), name, size) == 0)
			return i;
	return 0;
}
