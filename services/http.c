// SPDX-License-Identifier: BSD-3-Clause
// See http.h. Holds the connections, the limits of source networks, and the queue to the loop.
#include "services/http_private.h"

#include "edge/blocklist.h"
#include "services/acceptor.h"
#include "services/control_link.h"
#include "services/greetings.h"
#include "services/server.h"
#include "services/shards.h"

#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	SOURCE_CONNECTIONS = 2048, // of one source network
	SOURCES = 1 << 16,
	SILENT_S = 30,
	BODIES_MAX = 256 << 20, // bytes of all requests that are not answered
	SOURCE_BODIES = BODIES_MAX / 4,
};

struct http {
	struct http_config config;
	struct shards *secure, *tunnels; // with TLS and without
	struct acceptor *acceptor;       // NULL: there is no listener
	uv_async_t wake;
	unsigned rules;       // the blocklist_version that all clients were judged by
	pthread_mutex_t lock; // of what follows
	LIST_HEAD(http_clients, http_client) clients;
	struct exchange *first, **last;
	bool draining;
	atomic_size_t bodies;
	_Atomic uint64_t refusals;
	struct greetings *greetings;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct source {
		atomic_uint connections, bodies;
	} sources[SOURCES]; // networks that share a place share the limits
};

const struct http_config *http_settings(const struct http *http)
{
	return &http->config;
}

// ---- limits ----

static struct source *place_of(struct http *http, uint64_t source)
{
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, (const uint8_t *)&source, sizeof(source), http->key);
	return &http->sources[hash % SOURCES];
}

void http_release_room(struct http *http, struct exchange *exchange, size_t bytes)
{
	atomic_fetch_sub(&http->bodies, bytes);
	atomic_fetch_sub(&place_of(http, exchange->source)->bodies, (unsigned)bytes);
	exchange->room -= bytes;
}

bool http_reserve_room(struct http *http, struct exchange *exchange, size_t bytes)
{
	const size_t all = atomic_fetch_add(&http->bodies, bytes);
	const size_t own =
		atomic_fetch_add(&place_of(http, exchange->source)->bodies, (unsigned)bytes);
	exchange->room += bytes;
	if (all + bytes <= BODIES_MAX && own + bytes <= SOURCE_BODIES)
		return true;
	http_release_room(http, exchange, bytes);
	http->refusals++;
	return false;
}

// ---- connections ----

static uint64_t source_of(const struct sockaddr *address)
{
	uint8_t bytes[8] = {0};
	uint64_t source;
	if (address && address->sa_family == AF_INET) {
		bytes[0] = 4;
		memcpy(bytes + 1, &((const struct sockaddr_in *)address)->sin_addr, 3);
	} else if (address && address->sa_family == AF_INET6) {
		const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;
		const bool mapped = IN6_IS_ADDR_V4MAPPED(six);
		bytes[0] = mapped ? 4 : 6;
		memcpy(bytes + 1, six->s6_addr + (mapped ? 12 : 0), mapped ? 3 : 7);
	}
	memcpy(&source, bytes, sizeof(source));
	return source;
}

static const struct sockaddr *address_of(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	return info ? info->client_addr : NULL;
}

uint64_t http_connection_source(struct MHD_Connection *connection)
{
	return source_of(address_of(connection));
}

bool http_has_tls(struct MHD_Connection *connection)
{
	return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION) != NULL;
}

// One network cannot keep out the others.
static enum MHD_Result admits(void *context, const struct sockaddr *address, socklen_t size)
{
	struct http *http = context;
	(void)size;
	if (place_of(http, source_of(address))->connections < SOURCE_CONNECTIONS)
		return MHD_YES;
	http->refusals++;
	return MHD_NO;
}

struct http_client {
	atomic_uint *place;
	bool has_tls;
	struct greeting greeting;
	int fd;
	const struct sockaddr *address; // libmicrohttpd's
	LIST_ENTRY(http_client) link;
};

static void end_if_blocked(const struct http_client *client)
{
	const struct sockaddr_in *four = (const void *)client->address;
	const struct sockaddr_in6 *six = (const void *)client->address;
	if (!four || (four->sin_family != AF_INET && four->sin_family != AF_INET6))
		return;
	struct net_address address = four->sin_family == AF_INET
					     ? net_address_v4((const uint8_t *)&four->sin_addr)
					     : net_address_v6(six->sin6_addr.s6_addr);
	if (blocklist_has(&address))
		shutdown(client->fd, SHUT_RDWR);
	sodium_memzero(&address, sizeof(address));
}

void http_end_blocked(struct http *http)
{
	if (http->rules == blocklist_version())
		return;
	http->rules = blocklist_version();
	pthread_mutex_lock(&http->lock);
	for (const struct http_client *one = LIST_FIRST(&http->clients); one;
		one = LIST_NEXT(one, link))
		end_if_blocked(one);
	pthread_mutex_unlock(&http->lock);
}

static void count(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_ConnectionNotificationCode what)
{
	struct http *http = context;
	struct http_client *client = *own;
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		const int fd =
			MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
				->connect_fd;
		*own = client = malloc(sizeof(*client));
		if (!client) {
			shutdown(fd, SHUT_RDWR);
			return;
		}
		client->fd = fd;
		client->address = address_of(connection);
		pthread_mutex_lock(&http->lock);
		LIST_INSERT_HEAD(&http->clients, client, link);
		pthread_mutex_unlock(&http->lock);
		end_if_blocked(client);
		client->place = &place_of(http, http_connection_source(connection))->connections;
		atomic_fetch_add(client->place, 1);
		client->has_tls = http_has_tls(connection);
		if (client->has_tls)
			greeting_begin(http->greetings, &client->greeting, connection);
	} else if (client) {
		// The library closes the socket only after this call.
		pthread_mutex_lock(&http->lock);
		LIST_REMOVE(client, link);
		pthread_mutex_unlock(&http->lock);
		if (client->has_tls)
			greeting_end(&client->greeting);
		atomic_fetch_sub(client->place, 1);
		free(client);
		*own = NULL;
	}
}

// ---- the queue to the loop ----

bool http_hand_over(struct http *http, struct exchange *exchange)
{
	pthread_mutex_lock(&http->lock);
	const bool taken = !http->draining;
	if (taken) {
		exchange->on_loop = true;
		MHD_suspend_connection(exchange->connection);
		*http->last = exchange;
		http->last = &exchange->next;
	}
	pthread_mutex_unlock(&http->lock);
	if (taken)
		uv_async_send(&http->wake);
	return taken;
}

static struct exchange *take_queue(struct http *http, bool drain)
{
	pthread_mutex_lock(&http->lock);
	struct exchange *first = http->first;
	http->first = NULL;
	http->last = &http->first;
	http->draining |= drain;
	pthread_mutex_unlock(&http->lock);
	return first;
}

static void on_wake(uv_async_t *wake)
{
	struct http *http = wake->data;
	for (struct exchange *next, *one = take_queue(http, false); one; one = next) {
		next = one->next;
		one->route->run(http->config.server, one);
	}
}

unsigned http_connections(const struct http *http)
{
	return shards_count(http->secure) + shards_count(http->tunnels);
}

uint64_t http_refusals(const struct http *http)
{
	return http->refusals;
}

void http_drain(struct http *http)
{
	pacer_bypass(control_link_pacer(http->config.server->control), true);
	for (struct exchange *next, *one = take_queue(http, true); one; one = next) {
		next = one->next;
		exchange_answer(one, MHD_HTTP_SERVICE_UNAVAILABLE, NULL, 0);
	}
}

// ---- life ----

static int open_shards(struct http *http, bool tls, struct shards **out)
{
	const struct shards_config config = {
		.certificate = tls ? http->config.certificate : NULL,
		.key = tls ? http->config.key : NULL,
		.silent_s = SILENT_S,
		.admits = admits,
		.notify = count,
		.handle = http_request_handle,
		.ended = http_request_end,
		.context = http,
	};
	return shards_open(&config, out);
}

static void on_accepted(void *http, int fd)
{
	http_add(http, fd, &(struct net_address){0}, false);
}

static socklen_t socket_address(const struct net_endpoint *place, struct sockaddr_storage *out)
{
	struct sockaddr_in *four = (struct sockaddr_in *)out;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)out;
	*out = (struct sockaddr_storage){0};
	if (place->address.family == NET_IPV4) {
		four->sin_family = AF_INET;
		four->sin_port = htons(place->port);
		memcpy(&four->sin_addr, place->address.bytes, 4);
		return sizeof(*four);
	}
	six->sin6_family = AF_INET6;
	six->sin6_port = htons(place->port);
	memcpy(&six->sin6_addr, place->address.bytes, 16);
	return sizeof(*six);
}

uint64_t http_source(const struct net_address *address)
{
	struct sockaddr_storage storage;
	socket_address(&(struct net_endpoint){.address = *address}, &storage);
	return source_of((const struct sockaddr *)&storage);
}

uint64_t http_wide_source(uint64_t source)
{
	uint8_t bytes[sizeof(source)];
	memcpy(bytes, &source, sizeof(bytes));
	if (bytes[0] != 6)
		return 0;
	bytes[0] = 48;
	bytes[7] = 0;
	memcpy(&source, bytes, sizeof(source));
	return source;
}

int http_open(const struct http_config *config, struct http **out)
{
	struct sockaddr_storage address;
	struct http *http = calloc(1, sizeof(*http));
	if (!http)
		return -ENOMEM;
	http->config = *config;
	http->last = &http->first;
	pthread_mutex_init(&http->lock, NULL);
	randombytes_buf(http->key, sizeof(http->key));
	uv_async_init(config->loop, &http->wake, on_wake);
	http->wake.data = http;
	socket_address(&config->listen, &address);
	int result = greetings_open(config->loop, control_link_pacer(config->server->control),
		SILENT_S, &http->greetings);
	if (result == 0)
		result = open_shards(http, true, &http->secure);
	if (result == 0)
		result = open_shards(http, false, &http->tunnels);
	if (result == 0 && config->listen.port)
		result = acceptor_open(config->loop, &address, on_accepted, http, &http->acceptor);
	if (result != 0) {
		http_close(http);
		return result;
	}
	*out = http;
	return 0;
}

void http_add(struct http *http, int fd, const struct net_address *client, bool is_tunnel)
{
	struct net_endpoint named = {.address = *client};
	struct sockaddr_storage address;
	socklen_t size = client->family ? socket_address(&named, &address) : sizeof(address);
	const int on = 1;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (!client->family && getpeername(fd, (struct sockaddr *)&address, &size) != 0)
		close(fd);
	else if (shards_add(is_tunnel ? http->tunnels : http->secure, fd, &address, size) != 0)
		http->refusals++;
	sodium_memzero(&address, sizeof(address));
	sodium_memzero(&named, sizeof(named));
}

static void on_closed(uv_handle_t *handle)
{
	struct http *http = handle->data;
	pthread_mutex_destroy(&http->lock);
	free(http);
}

void http_close(struct http *http)
{
	if (http->greetings)
		greetings_let_go(http->greetings);
	acceptor_close(http->acceptor);
	shards_close(http->secure);
	shards_close(http->tunnels);
	if (http->greetings)
		greetings_close(http->greetings);
	pacer_bypass(control_link_pacer(http->config.server->control), false);
	uv_close((uv_handle_t *)&http->wake, on_closed);
}
