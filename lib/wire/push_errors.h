// SPDX-License-Identifier: BSD-3-Clause
// The names of push errors that metrics and warnings about Web Push may show. Clients choose the
// Web Push servers, so a client could control the error names that a server returns. This fixed
// list keeps such names out of metric labels.
#pragma once

#include <string.h>

// Returns the error name with this number. Number 0 gives "", and stands for every name that the
// list lacks.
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

// Returns the number of an error name, or 0 if the list lacks it. Reads at most `size` bytes.
static inline size_t push_error_number(const char *name, size_t size)
{
	for (size_t i = 1; push_error_name(i)[0]; i++)
		if (strncmp(push_error_name(i), name, size) == 0)
			return i;
	return 0;
}
