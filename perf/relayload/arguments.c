// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/arguments.h"

#include "lib/file/secret_line.h"
#include "lib/net/address_text.h"
#include "lib/net/server_name.h"
#include "lib/net/socket_endpoint.h"
#include "lib/text/decode.h"
#include "perf/relayload/xdp.h"

#include <sodium.h>

#include <err.h>
#include <errno.h>
#include <getopt.h>
#include <netdb.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

enum { USAGE = 2, CALLS_MAX = 1000000, CALLS_PER_THREAD = 25, DAY = 86400 };

// clang-format off
static const char usage[] =
	"usage: relayload [OPTION...] SERVER [SERVER]\n"
	"\n"
	"Finds the highest number of browser calls that a TURN server carries without loss.\n"
	"It overloads the server on purpose, so name only a server that you may test.\n"
	"SERVER is HOST, HOST:PORT or a turn: URI. A second one is its address of the other family.\n"
	"\n"
	"  --secret-file FILE     the server's secret for time-limited (REST) credentials\n"
	"  --user NAME            a user of the server\n"
	"  --password-file FILE   that user's password\n"
	"\n"
	"  --calls N              the most calls to try (1000)\n"
	"  --start N              calls of the first trial (50)\n"
	"  --seconds S            length of a trial (5)\n"
	"  --time-limit S         length of the whole search, at most (600)\n"
	"  --loss PERCENT         loss that a trial may have (0)\n"
	"  --json FILE            write the result as JSON; - is standard output\n"
	"  --plot FILE            draw loss and delay as SVG\n"
	"  --relayctl COMMAND     runs relayctl on the server, for its workers' shares and its\n"
	"                         NIC's drops; for example 'ssh root@HOST relayctl'\n"
	"\n"
	"  --video PERCENT        calls with video (25)\n"
	"  --paired PERCENT       calls between two clients of the server (50)\n"
	"  --indications PERCENT  clients that bind no channel, as Firefox (20)\n"
	"  --ipv6 PERCENT         calls by IPv6, if both families reach the server (20)\n"
	"  --tcp PERCENT          clients by TCP (0)\n"
	"  --tls PERCENT          clients by TLS (0)\n"
	"  --tls-port PORT        the server's port for them (5349)\n"
	"  --handshakes N         TLS clients that only allocate, for each new call (0)\n"
	"  --call-seconds S       length of a call, after which a new one begins (180)\n"
	"\n"
	"  --af-xdp INTERFACE     send and receive by AF_XDP on this NIC, for line rate; needs root\n"
	"  --setup-rate N         new calls a second, at most (400)\n"
	"  --threads N            threads that send and receive (one for each CPU)\n"
	"  --from ADDRESS         an address of this machine to send from; repeatable\n"
	"  -h, --help             this text\n"
	"  -V, --version          print the version\n"
	"\n"
	"exit status: 0 a trial held, 1 none did or an error, 2 wrong usage, 130 interrupted\n";
// clang-format on

static const struct option options[] = {{"secret-file", 1, NULL, 'S'}, {"user", 1, NULL, 'u'},
	{"password-file", 1, NULL, 'P'}, {"calls", 1, NULL, 'c'}, {"start", 1, NULL, 'b'},
	{"seconds", 1, NULL, 's'}, {"time-limit", 1, NULL, 'T'}, {"loss", 1, NULL, 'l'},
	{"json", 1, NULL, 'j'}, {"plot", 1, NULL, 'p'}, {"video", 1, NULL, 'v'},
	{"paired", 1, NULL, '2'}, {"indications", 1, NULL, 'i'}, {"ipv6", 1, NULL, '6'},
	{"call-seconds", 1, NULL, 'C'}, {"setup-rate", 1, NULL, 'r'}, {"threads", 1, NULL, 't'},
	{"from", 1, NULL, 'f'}, {"af-xdp", 1, NULL, 'x'}, {"relayctl", 1, NULL, 'R'},
	{"tcp", 1, NULL, 'n'}, {"tls", 1, NULL, 'N'}, {"tls-port", 1, NULL, 'o'},
	{"handshakes", 1, NULL, 'H'}, {"help", 0, NULL, 'h'}, {"version", 0, NULL, 'V'}, {0}};

// Reads optarg as the value of an option.
static double number(const char *name, double least, double most)
{
	char *end;
	const double value = strtod(optarg, &end);
	if (end == optarg || end[strspn(end, most == 100 ? " %" : " ")] ||
		!(value >= least && value <= most))
		errx(USAGE, "--%s %s: expected a number from %g to %.0f", name, optarg, least,
			most);
	return value;
}

static unsigned whole(const char *name, unsigned least, unsigned most)
{
	const double value = number(name, least, most);
	const char *point = strchr(optarg, '.');
	if (point && most >= 1000 && strspn(point + 1, "0123456789") == 3)
		errx(USAGE, "--%s %s: expected a whole number without a thousands separator", name,
			optarg);
	if (value != (unsigned)value)
		errx(USAGE, "--%s %s: expected a whole number", name, optarg);
	return (unsigned)value;
}

// Reads the first line of a file, without the spaces around it. Messages leave the path out,
// because a user may have given the secret in its place.
static const char *read_credential(struct arguments *a, const char *name)
{
	char *text = a->credential;
	if (a->plan.secret || a->plan.password)
		errx(USAGE,
			"there are two credentials; give one --secret-file or one --password-file");
	FILE *file = strcmp(optarg, "-") == 0 ? stdin : fopen(optarg, "re");
	if (file == NULL || (fgets(text, sizeof(a->credential), file) == NULL && ferror(file)))
		err(1, "--%s: cannot read the file", name);
	const bool is_cut = memchr(text, '\n', sizeof(a->credential)) == nullptr && !feof(file);
	fclose(file);
	// fgets does not tell the length, so the zeros behind the line are decoded, too.
	struct text line = text_decode(text, sizeof(a->credential), TEXT_UTF8_OR_UTF16);
	if (line.at == nullptr)
		errx(1, "out of memory");
	const size_t size = strnlen(line.at, line.size);
	if (is_cut || size >= sizeof(a->credential))
		errx(1, "--%s: the first line is too long; put only the credential there", name);
	if (!sodium_is_zero((const uint8_t *)line.at + size, line.size - size))
		errx(1, "--%s: the first line has a zero byte; expected " TEXT_EXPECTED, name);
	memmove(text, line.at, size);
	text[size] = 0;
	text_free(&line);
	text += strspn(text, " \t");
	for (size_t length = strlen(text); length && strchr(" \t\r\n", text[length - 1]);)
		text[--length] = 0;
	if (text[0] == 0)
		errx(1, "--%s: the first line is empty; put the credential there", name);
	const char *doubt = secret_line_doubt(text);
	if (doubt)
		warnx("--%s: the first line %s, and is used as a whole; if the server refuses it, "
		      "put only the credential there",
			name, doubt);
	return text;
}

static void add_source(struct arguments *a)
{
	struct net_address address;
	if (net_address_parse(optarg, &address))
		errx(USAGE, "--from %s: expected an IP address of this machine", optarg);
	struct sockets_sources *sources = &a->sources[address.family == NET_IPV6];
	for (unsigned i = 0; i < sources->count; i++)
		if (net_address_equal(&address, &sources->addresses[i]))
			return;
	if (sources->count == SOCKETS_SOURCES_MAX)
		errx(USAGE, "--from: expected at most %d addresses of a family",
			SOCKETS_SOURCES_MAX);
	sources->addresses[sources->count++] = address;
}

static void take_option(struct arguments *a, int letter, const char *name)
{
	struct engine_plan *plan = &a->plan;
	// clang-format off
	switch (letter) {
	case 'S': plan->secret = read_credential(a, name); break;
	case 'P': plan->password = read_credential(a, name); break;
	case 'u': plan->user = optarg; break;
	case 'c': a->calls = whole(name, 1, CALLS_MAX); break;
	case 'b': a->start = whole(name, 1, CALLS_MAX); break;
	case 's': a->seconds = number(name, 0.1, 3600); break;
	case 'T': a->time_limit = whole(name, 1, DAY); break;
	case 'l': a->loss = number(name, 0, 100); break;
	case 'j': a->json = optarg; break;
	case 'p': a->plot = optarg; break;
	case 'v': plan->mix.video = whole(name, 0, 100); break;
	case '2': plan->mix.paired = whole(name, 0, 100); break;
	case 'i': plan->mix.indications = whole(name, 0, 100); break;
	case '6': plan->mix.ipv6 = whole(name, 0, 100); break;
	case 'n': plan->mix.tcp = whole(name, 0, 100); break;
	case 'N': plan->mix.tls = whole(name, 0, 100); break;
	case 'o': plan->tls_port = (uint16_t)whole(name, 1, UINT16_MAX); break;
	case 'H': plan->handshakes = whole(name, 0, 1000); break;
	case 'C': plan->call_seconds = whole(name, 1, DAY); break;
	case 'r': plan->setup_rate = whole(name, 10, 100000); break;
	case 't': plan->engines = whole(name, 1, ARGUMENTS_THREADS_MAX); break;
	case 'f': add_source(a); break;
	case 'x': a->af_xdp = optarg; break;
	case 'R': a->relayctl = optarg; break;
	case 'V': a->version = true; break;
	case 'h': fputs(usage, stdout); exit(0);
	default: errx(USAGE, "relayload --help lists the options");
	}
	// clang-format on
}

// Takes the first address of each family that the plan still lacks.
static void resolve(struct engine_plan *plan, const char *text)
{
	struct server_name name;
	struct addrinfo *list;
	bool taken = false;
	if (server_name_parse(text, &name) != 0)
		errx(USAGE, "%s: expected HOST, HOST:PORT or [IPV6]:PORT", text);
	if (name.transport != SERVER_UDP)
		errx(USAGE, "%s: expected the server's UDP port; --tcp and --tls add such clients",
			text);
	struct net_address literal;
	if (net_address_parse(name.host, &literal) != 0)
		strcpy(plan->server_name, name.host);
	int error =
		getaddrinfo(name.host, NULL, &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &list);
	if (error)
		errx(1, "cannot resolve %s: %s", name.host, gai_strerror(error));
	for (const struct addrinfo *one = list; one; one = one->ai_next) {
		struct net_endpoint *server = &plan->server[one->ai_family == AF_INET6];
		if (server->port)
			continue;
		socket_endpoint_read((const struct sockaddr_storage *)one->ai_addr, server);
		server->port = name.port;
		taken = true;
	}
	freeaddrinfo(list);
	if (!taken)
		errx(USAGE, "%s is a second address of one family; test one server at a time",
			text);
}

// Leaves out a family without a route, and fits the mix to the rest.
static void choose_families(struct arguments *a)
{
	struct net_endpoint *server = a->plan.server;
	char text[NET_ENDPOINT_TEXT_SIZE];
	for (unsigned i = 0; i < 2; i++) {
		const bool named = a->sources[i].count > 0;
		const int error = server[i].port ? sockets_route(&a->sources[i], &server[i]) : 0;
		if (!error)
			continue;
		net_endpoint_format(&server[i], text);
		if (named || !server[1 - i].port)
			errx(1, "cannot send to %s: %s; check %s", text, strerror(-error),
				named ? "--from" : "this machine's routes");
		warnx("cannot send to %s: %s; all calls use the other family", text,
			strerror(-error));
		server[i].port = 0;
	}
	if (!server[0].port || !server[1].port)
		a->plan.mix.ipv6 = server[0].port ? 0 : 100;
}

static unsigned default_threads(unsigned calls)
{
	cpu_set_t set;
	const int cpus = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 1;
	return MIN((unsigned)cpus, howmany(calls, CALLS_PER_THREAD));
}

// Kernel sockets need no uplink: only the result then lacks its figures.
static void find_uplink(struct arguments *a)
{
	const struct uplink *uplink = &a->uplink;
	const int error = uplink_find(a->plan.server, a->sources, &a->uplink);
	for (unsigned i = 0; i < 2; i++)
		a->plan.tagged[i] = uplink->routes[i].vlan != 0;
	if (!a->af_xdp)
		return;
	if (error == -EXDEV)
		errx(1, "--af-xdp: IPv4 and IPv6 reach the server by different NICs; name only one "
			"of its addresses");
	if (error)
		errx(1, "--af-xdp: cannot read the route to the server: %s", strerror(-error));
	if (!uplink->plain_ethernet)
		errx(1,
			"--af-xdp: the route to the server leaves by %s, which is no single "
			"Ethernet "
			"NIC; give one NIC an address and a route, or leave --af-xdp out",
			uplink->name);
	const unsigned named = if_nametoindex(a->af_xdp);
	if (!named || (named != uplink->index && named != uplink->routes[0].index &&
			      named != uplink->routes[1].index))
		errx(1,
			"--af-xdp %s: the route to the server leaves by %s; name that interface, "
			"or "
			"change the route",
			a->af_xdp, uplink->name);
}

// With AF_XDP, each thread sends on a queue of its own.
static void choose_threads(struct arguments *a)
{
	const unsigned queues = MIN(a->uplink.rx_queues, a->uplink.tx_queues),
		       most = a->af_xdp ? MIN(queues, XDP_THREADS_MAX) : ARGUMENTS_THREADS_MAX;
	if (a->plan.engines > most)
		errx(USAGE, "--threads: expected at most %u with --af-xdp %s%s", most, a->af_xdp,
			most == queues ? "; ethtool -L gives it more queues" : "");
	if (!a->plan.engines)
		a->plan.engines = MIN(most, default_threads(a->calls));
}

void arguments_parse(int argc, char **argv, struct arguments *a)
{
	struct engine_plan *plan = &a->plan;
	*a = (struct arguments){.calls = 1000,
		.seconds = 5,
		.time_limit = 600,
		.plan = {.mix = MIX_BROWSERS,
			.tls_port = 5349,
			.setup_rate = 400,
			.call_seconds = MIX_CALL_SECONDS,
			.late_ms = 1000}};
	for (int letter, index = 0;
		(letter = getopt_long(argc, argv, "hV", options, &index)) != -1;)
		take_option(a, letter, options[index].name);
	if (a->version)
		return;
	if (optind == argc)
		errx(USAGE, "no server is named; try relayload --secret-file FILE HOST, or --help");
	if (!plan->secret && !plan->user != !plan->password)
		errx(USAGE, "a credential is incomplete; give both --user and --password-file");
	if (plan->user && strlen(plan->user) > ENGINE_USER_MAX)
		errx(USAGE, "--user: expected at most %d bytes", ENGINE_USER_MAX);
	if (a->json && a->plot && strcmp(a->json, a->plot) == 0)
		errx(USAGE, "--json and --plot name the same file; give each its own");
	if (plan->mix.tcp + plan->mix.tls > 100)
		errx(USAGE, "--tcp and --tls add up to more than 100 %%; lower one");
	if (a->start > a->calls)
		errx(USAGE, "--start is above %u calls; raise --calls", a->calls);
	if (a->seconds >= a->time_limit)
		errx(USAGE, "no trial fits into %u seconds; raise --time-limit", a->time_limit);
	if (!a->start)
		a->start = MIN(50, a->calls);
	if (!plan->user)
		plan->user = "relayload";
	plan->expiry = time(NULL) + a->time_limit + 3600;
	while (optind < argc)
		resolve(plan, argv[optind++]);
	choose_families(a);
	find_uplink(a);
	choose_threads(a);
}
