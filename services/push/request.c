// SPDX-License-Identifier: BSD-3-Clause
// One HTTPS request to a push server. Clients choose the URL. So the guard judges each address that
// libcurl is about to connect to, and there are no proxies and no redirects.
#include "services/push/private.h"

#include "edge/pacer.h"
#include "lib/net/special_ranges.h"

#include <stdarg.h>
#include <stdlib.h>

enum { FRAMING_SIZE = 200 }; // about what a request sends beside its HTTP head and body

static bool is_listed(
	const struct net_prefix *list, unsigned count, const struct net_address *address)
{
	for (unsigned i = 0; i < count; i++)
		if (net_prefix_contains(&list[i], address))
			return true;
	return false;
}

bool push_guard_allows(const struct config_push *config, const struct net_endpoint *to)
{
	const struct net_address canonical = net_address_canonical(&to->address);
	if (is_listed(config->deny, config->deny_count, &to->address) ||
		is_listed(config->deny, config->deny_count, &canonical) ||
		special_range_tunnel(&to->address))
		return false;
	return is_listed(config->allow, config->allow_count, &canonical) ||
	       (to->port == 443 && !special_range_denied(&to->address, NULL));
}

static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *peer)
{
	const int timeout_ms = PUSH_TIMEOUT_MS;
	struct push_job *job = context;
	struct net_endpoint to = {0};
	(void)purpose;
	if (peer->family == AF_INET) {
		const struct sockaddr_in *in = (const void *)&peer->addr;
		to = (struct net_endpoint){
			.address = net_address_v4(&in->sin_addr), .port = ntohs(in->sin_port)};
	} else if (peer->family == AF_INET6) {
		const struct sockaddr_in6 *in = (const void *)&peer->addr;
		to = (struct net_endpoint){
			.address = net_address_v6(&in->sin6_addr), .port = ntohs(in->sin6_port)};
	}
	if (!push_guard_allows(&job->origin->push->config, &to)) {
		job->was_blocked = true;
		return CURL_SOCKET_BAD;
	}
	job->has_socket = true;
	const int fd = socket(peer->family, peer->socktype | SOCK_CLOEXEC, peer->protocol);
	// libcurl would reuse a dead HTTP/2 connection until the kernel gives it up.
	if (fd >= 0)
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
	return fd;
}

static size_t on_write(char *data, size_t one, size_t size, void *context)
{
	struct push_job *job = context;
	(void)one;
	if (!job->answer)
		job->answer = malloc(PUSH_ANSWER_SIZE);
	if (!job->answer || size > PUSH_ANSWER_SIZE - job->answer_size)
		return 0;
	memcpy(job->answer + job->answer_size, data, size);
	job->answer_size += size;
	return size;
}

// Runs after the handshake and before each request, also on a reused connection.
static int verify_server(void *context, char *ip, char *own_ip, int port, int own_port)
{
	struct push_job *job = context;
	struct push *push = job->origin->push;
	(void)ip, (void)own_ip, (void)port, (void)own_port;
	if (push_trust_verify(&push->trust, push->config.ca, job->curl))
		return CURL_PREREQFUNC_OK;
	curl_easy_setopt(job->curl, CURLOPT_FORBID_REUSE, 1L);
	return CURL_PREREQFUNC_ABORT;
}

bool push_request_begin(struct push_job *job)
{
	struct push *push = job->origin->push;
	CURL *curl = job->curl =
		push->spare_count > 0 ? push->spares[--push->spare_count] : curl_easy_init();
	if (!curl)
		return false;
	curl_easy_setopt(curl, CURLOPT_PRIVATE, job);
	curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, job);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_write);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, job);
	curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(curl, CURLOPT_PIPEWAIT, 1L);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)PUSH_TIMEOUT_MS);
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); // a time-out does not wait for the resolver
	// verify_server checks the certificate in libcurl's place.
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
	curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
	curl_easy_setopt(curl, CURLOPT_PREREQDATA, job);
	curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(
		curl, CURLOPT_BUFFERSIZE, (long)PUSH_ANSWER_SIZE); // free() wipes both buffers
	curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, 16384L);
	return curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https") == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, verify_server) == CURLE_OK;
}

bool push_request_header(struct push_job *job, const char *format, ...)
{
	char line[JWT_SIZE + 128];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	struct curl_slist *longer = curl_slist_append(job->headers, line);
	if (longer)
		job->headers = longer;
	return longer != NULL;
}

bool push_request_post(struct push_job *job, const char *url, const void *body, size_t size)
{
	curl_easy_setopt(job->curl, CURLOPT_HTTPHEADER, job->headers);
	curl_easy_setopt(job->curl, CURLOPT_POSTFIELDSIZE, (long)size);
	return curl_easy_setopt(job->curl, CURLOPT_URL, url) == CURLE_OK &&
	       curl_easy_setopt(job->curl, CURLOPT_COPYPOSTFIELDS, body) == CURLE_OK;
}

// Charges a request to [node] bandwidth. A push does not wait for that limit, because it may ring.
static void charge(const struct push *push, const struct push_job *job)
{
	long head = 0;
	curl_off_t body = 0;
	curl_easy_getinfo(job->curl, CURLINFO_REQUEST_SIZE, &head);
	curl_easy_getinfo(job->curl, CURLINFO_SIZE_UPLOAD_T, &body);
	pacer_charge(push->pacer,
		(size_t)(head + body + FRAMING_SIZE + (job->has_socket ? PACER_HANDSHAKE : 0)));
}

void push_request_end(struct push *push, struct push_job *job)
{
	if (job->curl)
		charge(push, job);
	if (job->curl && push->spare_count < PUSH_SPARES) {
		curl_easy_reset(job->curl);
		push->spares[push->spare_count++] = job->curl;
	} else {
		curl_easy_cleanup(job->curl);
	}
	curl_slist_free_all(job->headers);
	free(job->answer);
	job->curl = NULL;
	job->headers = NULL;
	job->answer = NULL;
	job->answer_size = 0;
	job->was_blocked = job->has_socket = false;
}

void push_request_free_spares(struct push *push)
{
	while (push->spare_count > 0)
		curl_easy_cleanup(push->spares[--push->spare_count]);
}
