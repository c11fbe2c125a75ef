// SPDX-License-Identifier: BSD-3-Clause
// See test_page.h.
#include "services/test_page.h"

#include "edge/page.h"

#include <microhttpd.h>

#include <stdlib.h>
#include <string.h>

bool test_page_is_requested(const char *method, const char *path)
{
	return strcmp(path, "/") == 0 &&
	       (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0);
}

// Adds all lines of the head but the status and the length, which the library writes itself.
static bool add_headers(struct MHD_Response *response, char *head)
{
	char *rest;
	strtok_r(head, "\r\n", &rest);
	for (char *value; (value = strtok_r(NULL, "\r\n", &rest));) {
		const char *name = strsep(&value, ":");
		if (strcmp(name, MHD_HTTP_HEADER_CONTENT_LENGTH) != 0 &&
			MHD_add_response_header(response, name, value + 1) != MHD_YES)
			return false;
	}
	return true;
}

bool test_page_send(struct MHD_Connection *connection)
{
	const size_t head_size = page_head_size();
	char *head = strndup(front_page, head_size);
	struct MHD_Response *response =
		MHD_create_response_from_buffer(front_page_length - head_size,
			(void *)(uintptr_t)(front_page + head_size), MHD_RESPMEM_PERSISTENT);
	const bool queued = head && response && add_headers(response, head) &&
			    MHD_queue_response(connection, MHD_HTTP_OK, response) == MHD_YES;
	if (response)
		MHD_destroy_response(response);
	free(head);
	return queued;
}
