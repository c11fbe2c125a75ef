// SPDX-License-Identifier: BSD-3-Clause
// The one configuration file of all programs (INI, libinih). Every program reads the whole file and
// refuses the whole file: a key one program does not use is still checked. Parsed once at start
// into a plain struct; read-only after that, any thread.
#pragma once

#include "lib/config/push.h"
#include "lib/net/address.h"
#include "lib/wire/app_id.h"

#include <stddef.h>

enum {
	CONFIG_PORTS_MAX = 16,
	CONFIG_LISTEN_MAX = 16,
	CONFIG_MACHINES_MAX = 32,
	CONFIG_BLOCKED_MAX = 256,
	CONFIG_BLOCKED_SIZE = 160,
	CONFIG_USERS_MAX = 1024,
	CONFIG_SECRETS_MAX = 8,
	CONFIG_TENANTS_MAX = 1024,
	CONFIG_TENANT_SECRETS_MAX = 2,
	CONFIG_API_KEYS_MAX = 8,
	CONFIG_TENANT_API_KEYS_MAX = 2,
	CONFIG_API_KEY_SIZE = 128,
	CONFIG_RULES_MAX = 1024,
	CONFIG_CORES_MAX = 128,
	CONFIG_PREFIXES_MAX = 1024,
	CONFIG_PATH_SIZE = 108, // fits sun_path
	CONFIG_NAME_SIZE = 64,
	CONFIG_HOST_SIZE = 256,
	CONFIG_REGION_SIZE = 32,
	CONFIG_OPERATOR_SIZE = 63, // with the member before it no padding
	CONFIG_KEY_SIZE = 32,
	CONFIG_RELAYS_MAX = 63,
	CONFIG_RELAY_ADDRESSES_MAX = 4,
	CONFIG_FEDERATION_PEERS_MAX = 64,
	CONFIG_FEDERATION_SEEDS_MAX = 16,
	CONFIG_FEDERATION_REFUSED_MAX = 256,
	CONFIG_REALM_SIZE = 128,
	CONFIG_REALM_CHALLENGED_MAX = 44, // bytes; longer ones make a challenge too large
	CONFIG_SECRET_SIZE = 256,
	CONFIG_NOTES_MAX = 32, // further ones are not told
	CONFIG_FRONT_PORTS_MAX = 3,
	CONFIG_FRONT_LISTEN_MAX = 4,
	CONFIG_NAMES_APPS_MAX = 16,
	CONFIG_FRONT_PROXIES_MAX = 32,
	CONFIG_FRONT_THREADS_MAX = 64,
	CONFIG_CERTIFICATES_MAX = 16,
	CONFIG_ALTERNATES_MAX = 32,
	CONFIG_PERMISSION_LIFETIME = 300, // seconds, RFC 8656 9
	CONFIG_CHANNEL_LIFETIME = 600,    // RFC 8656 12
	CONFIG_NONCE_LIFETIME_MAX = 3600,
	CONFIG_LIFETIME_MAX = 86400,
	CONFIG_FAMILY_OF_CLIENT = 1,  // for turn.default_family
	CONFIG_ALTERNATE_PORT = 3479, // is served for RFC 5780 only; any other one always
};

// What a listen address is for. docs/operators/sites.md explains homes and entrances. An unlisted
// address comes from [address] relay or loopback, and serves no client on the network.
enum config_role { CONFIG_ROLE_OWN, CONFIG_ROLE_HOME, CONFIG_ROLE_ENTRANCE, CONFIG_ROLE_UNLISTED };

enum config_transport { CONFIG_BY_UDP = 1, CONFIG_BY_TCP = 2, CONFIG_BY_TLS = 4 };

// A line of [turn] alternate-server.
struct config_alternate {
	struct net_endpoint at;
	uint32_t transports; // set of enum config_transport
};

enum config_port_type {
	CONFIG_PORT_AF_XDP,
	CONFIG_PORT_AF_PACKET,
	CONFIG_PORT_TAP,
	CONFIG_PORT_MEMIF,
	CONFIG_PORT_RING,
	CONFIG_PORT_PCI,
	CONFIG_PORT_SOCKET, // always the only port
};

// "af_xdp:eth0", "memif:/run/x.sock,id=0,role=server,queues=2,kernel=relay0",
// "pci:0000:01:00.0,queues=4".
struct config_port {
	enum config_port_type type;
	char target[CONFIG_PATH_SIZE]; // interface, tap name, socket path, PCI address
	uint16_t queues;               // 0: as many as workers, or what the port has
	uint16_t memif_id;
	bool memif_server; // role=server (default is client)
	char kernel[16];   // name of the exception TAP; empty: "relayN" for ports without a kernel
			   // interface of their own
	// A pci port whose NIC stays with the kernel, as the interface `kernel`. No file sets this;
	// dataplane/port/kinds/fallback.h does.
	bool bifurcated;
};

// Whether a feature is used. With CONFIG_AUTO the relay decides by the machine.
enum config_switch {
	CONFIG_AUTO,
	CONFIG_YES,
	CONFIG_NO,
};

enum config_idle : uint16_t {
	CONFIG_IDLE_POLL,
	CONFIG_IDLE_SLEEP, // until a packet comes; under load packets gather
};

// What becomes of datagrams to a relayed port that no allocation has.
enum config_unallocated {
	CONFIG_UNALLOCATED_AUTO,   // the kernel's NAT sees them, if this machine forwards
	CONFIG_UNALLOCATED_KERNEL, // its sockets get them, too
	CONFIG_UNALLOCATED_DROP,
};

enum config_auth {
	CONFIG_AUTH_OPEN = 1, // excludes the others
	CONFIG_AUTH_STATIC = 2,
	CONFIG_AUTH_REST = 4,
	CONFIG_AUTH_TOKEN = 8, // relayctl token
};

enum config_admission {
	CONFIG_ADMISSION_OPEN,
	CONFIG_ADMISSION_POW,   // a puzzle, while many register
	CONFIG_ADMISSION_TOKEN, // relayctl token
};

struct config_user {
	char name[CONFIG_NAME_SIZE];
	char password[CONFIG_SECRET_SIZE]; // empty when hashed
	bool hashed;                       // given as MD5(name:realm:password), 0x and 32 digits
	uint8_t key[16];                   // that hash
};

// A customer with REST secrets of its own. Unused bytes are zero.
struct config_tenant {
	char name[CONFIG_NAME_SIZE];
	char secrets[CONFIG_TENANT_SECRETS_MAX][CONFIG_SECRET_SIZE];
	char secret_file[CONFIG_PATH_SIZE]; // empty: none
	char api_keys[CONFIG_TENANT_API_KEYS_MAX][CONFIG_API_KEY_SIZE];
	unsigned api_key_count;
	unsigned secret_count;
	unsigned quota;     // allocations; 0: no limit
	uint64_t bandwidth; // bit/s; 0: no limit
};

// "NAME REGION KEY ADDRESS...", region - for none.
struct config_relay {
	char name[CONFIG_NAME_SIZE];
	char region[CONFIG_REGION_SIZE];
	uint8_t key[CONFIG_KEY_SIZE]; // X25519
	struct net_endpoint addresses[CONFIG_RELAY_ADDRESSES_MAX];
	unsigned address_count; // at least 1
};

enum config_federation_mode {
	CONFIG_FEDERATION_OFF,
	CONFIG_FEDERATION_CLOSED, // trunks to peers only
	CONFIG_FEDERATION_OPEN,   // to any relay that dials
};

// "KEY ADDRESS...": a relay to have a trunk to, or a seed. A peer without an address has to dial.
struct config_peer {
	uint8_t key[CONFIG_KEY_SIZE]; // X25519
	struct net_endpoint addresses[CONFIG_RELAY_ADDRESSES_MAX];
	unsigned address_count;
};

// "CHAIN KEY": PEM files.
struct config_certificate {
	char chain[CONFIG_PATH_SIZE], key[CONFIG_PATH_SIZE];
};

// What stands in the file as if it had not been meant; config_warning tells it.
enum config_note_kind {
	CONFIG_NOTE_QUOTES,    // around a text that needs none: they are no part of it
	CONFIG_NOTE_QUOTE,     // at one end only, part of the text
	CONFIG_NOTE_SEMICOLON, // or comma, at the end, part of the text
	CONFIG_NOTE_UNSEEN,    // a character that nobody sees, part of the text
};

struct config_note {
	unsigned line, key; // key: lib/config/keys.h
	enum config_note_kind kind;
	uint32_t character; // code point
};

// Own addresses of a site's machines.
struct config_machines {
	struct net_address list[CONFIG_MACHINES_MAX];
	unsigned count;
};

// Each member has a row in the section_*.c of its section, with its range, default and meaning.
// [turn] quota = auto: a name that stands for one person has CONFIG_QUOTA_OF_PERSON allocations,
// and a shared name has no limit.
enum { CONFIG_QUOTA_OF_PERSON = 64, CONFIG_QUOTA_MAX = 1000000, CONFIG_QUOTA_AUTO };

struct config {
	struct {
		char name[CONFIG_NAME_SIZE];
		char region[CONFIG_REGION_SIZE];
		char state[CONFIG_PATH_SIZE];
		char run[CONFIG_PATH_SIZE];
		unsigned log;       // LOG_ERR, LOG_WARNING, LOG_INFO (notice) or LOG_DEBUG
		uint64_t bandwidth; // bit/s; 0: no limit
	} node;
	struct {
		struct config_port ports[CONFIG_PORTS_MAX];
		unsigned port_count;
		unsigned workers;
		// The main lcore's, then the workers'. Empty: main on the first core available to
		// the process, workers on the following, wrapping when there are fewer.
		unsigned cores[CONFIG_CORES_MAX];
		unsigned core_count;
		enum config_switch hugepages; // auto: when enough are free
		unsigned memory;              // MiB for DPDK
		unsigned routes;
		unsigned mappings;    // per worker
		unsigned allocations; // per worker; not 0 once parsed
		enum config_idle idle;
		unsigned latency;                 // us
		unsigned keep_calls;              // 0 or 1
		unsigned real_time;               // 0 or 1
		enum config_switch channel_cache; // auto: on cards whose driver has XDP and copies
	} dataplane;
	struct {
		// No duplicates. This machine's own come first (at least one, the unlisted ones
		// last), then the site's home addresses, then its entrances.
		struct net_address listen[CONFIG_LISTEN_MAX];
		unsigned home_count, entrance_count, unlisted_count;
		unsigned listen_count; // all kinds
		struct net_address relay[CONFIG_LISTEN_MAX];
		unsigned relay_count;    // 0: each listed address of this machine relays
		unsigned loopback;       // 0 or 1
		unsigned entrance_delay; // seconds
		struct config_machines machines;
		// What the world sees instead of listen[i], behind 1:1 NAT; the same family, or
		// NET_UNSPECIFIED: none.
		struct net_address external[CONFIG_LISTEN_MAX];
		// A host name, or empty. With a name, only the control plane knows external[i].
		char external_name[CONFIG_LISTEN_MAX][CONFIG_HOST_SIZE];
		uint16_t port;
		uint16_t alternate_port;
		unsigned stun_ports;              // how many; which they are: lib/wire/stun_ports.h
		uint16_t relay_first, relay_last; // none of the other ports lies between them
	} address;
	struct {
		unsigned enabled, udp, stun, security_features, icmp_errors; // 0 or 1
		unsigned watch;                                              // 0 or 1
		char realm[CONFIG_REALM_SIZE];
		unsigned auth; // set of enum config_auth; not empty if enabled
		char secrets[CONFIG_SECRETS_MAX][CONFIG_SECRET_SIZE];
		unsigned secret_count;
		char secret_file[CONFIG_PATH_SIZE]; // empty: none; see config_read_secrets
		char blocked[CONFIG_BLOCKED_MAX][CONFIG_BLOCKED_SIZE];
		unsigned blocked_count;
		struct config_tenant *tenants;
		unsigned tenant_count;
		unsigned redirect;                        // set of enum config_transport
		uint64_t allocation_bandwidth, bandwidth; // bit/s; 0: no limit
		struct config_user *users;
		unsigned user_count;
		char user_file[CONFIG_PATH_SIZE]; // empty: none; see user_file.h
		uint16_t channel_last; // the highest channel number that clients may bind
		// Seconds. A nonce_lifetime of 0: as long as the client's allocation.
		unsigned max_lifetime, permission_lifetime, channel_lifetime, nonce_lifetime;
		unsigned credential_grace; // seconds that an allocation may outlive its credential
		unsigned quota;            // 0: no limit; or CONFIG_QUOTA_AUTO
		unsigned prefix_quota;     // 0: no limit
		unsigned total_quota;      // 0: no limit
		unsigned default_family;   // NET_UNSPECIFIED: auto; see config_default_family
		unsigned alternate_count;
		struct config_alternate alternates[CONFIG_ALTERNATES_MAX];
	} turn;
	struct {
		struct net_range allow[CONFIG_RULES_MAX];
		unsigned allow_count;
		struct net_range deny[CONFIG_RULES_MAX];
		unsigned deny_count;
	} peers;
	struct {
		struct net_prefix block[CONFIG_PREFIXES_MAX];
		unsigned block_count;
		struct net_prefix allow[CONFIG_PREFIXES_MAX];
		unsigned allow_count;
		// Per second and source prefix (/24, /56); a burst is one second's worth.
		unsigned reply_bytes;
		unsigned punts;
		unsigned punts_with_allocation;
		// Per second.
		unsigned punts_total;
		unsigned new_allocations; // of each worker
		enum config_unallocated unallocated;
	} guard;
	// The native protocol, docs/protocol/native.md.
	struct {
		bool enabled;
		enum config_admission admission;
		unsigned lease;     // seconds
		unsigned keepalive; // seconds
		unsigned epoch;     // seconds
		unsigned leases;
		unsigned handles; // even: a pair is two
		// Per second.
		unsigned sender_bytes;
		unsigned address_bytes;
		unsigned new_leases;
		unsigned puzzle_above;
		unsigned rooms, seats;
	} registration;
	// The store of tokens in <state>/tokens; see config_uses_tokens.
	struct {
		bool issue;
		unsigned spent;
	} tokens;
	// What clients are told who ask for other relays. This one may be among them.
	struct {
		struct config_relay list[CONFIG_RELAYS_MAX];
		unsigned count;
	} relays;
	// Trunks to other relays.
	struct {
		enum config_federation_mode mode;
		struct config_peer peers[CONFIG_FEDERATION_PEERS_MAX];
		unsigned peer_count;
		struct config_peer seeds[CONFIG_FEDERATION_SEEDS_MAX];
		unsigned seed_count;
		uint8_t refuse[CONFIG_FEDERATION_REFUSED_MAX][CONFIG_KEY_SIZE];
		unsigned refuse_count;
		unsigned trunks;
		unsigned trunk_bytes; // per second
		unsigned reservations;
		unsigned transit_bytes; // per second
		unsigned anchor;        // 0 or 1
		bool private_addresses;
		char operator_word[CONFIG_OPERATOR_SIZE];
	} federation;
	// Circuits that clients build through this relay; only with trunks.
	struct {
		unsigned circuits;  // 0: none
		unsigned creations; // per second
		unsigned boxes;     // per second; 0: none
		unsigned delay;     // ms
	} onion;
	// Clients by TCP and TLS, relay-front.
	struct {
		unsigned enabled;                       // 0 or 1
		unsigned ports[CONFIG_FRONT_PORTS_MAX]; // 0: no more
		struct config_certificate certificates[CONFIG_CERTIFICATES_MAX];
		unsigned certificate_count;            // 0: the relay makes one itself
		char key_password[CONFIG_SECRET_SIZE]; // of the encrypted keys; empty: none
		struct net_endpoint metrics;           // NET_UNSPECIFIED: nowhere
		unsigned connections;
		unsigned prefix_connections;
		unsigned linger; // seconds
		unsigned threads;
		struct net_endpoint listen[CONFIG_FRONT_LISTEN_MAX]; // beside those of `ports`
		unsigned listen_count;
		struct net_prefix proxies[CONFIG_FRONT_PROXIES_MAX]; // these send a PROXY header
		unsigned proxy_count;
		unsigned tls13_only;  // 0 or 1
		unsigned public_port; // 0: not given
	} front;
	// TURN credentials by HTTP. They are off unless the relay or a tenant has an API key.
	struct {
		char api_keys[CONFIG_API_KEYS_MAX][CONFIG_API_KEY_SIZE]; // unused bytes are zero
		unsigned api_key_count;
		struct net_endpoint listen; // port 0: nowhere
		unsigned lifetime;          // seconds
		unsigned rate;              // per second and API key
	} credentials;
	// relay-services.
	struct {
		unsigned enabled;           // 0 or 1
		struct net_endpoint listen; // port 0: none
		unsigned source_mib;        // per hour
	} services;
	struct {
		char folder[CONFIG_PATH_SIZE]; // empty: config_store_folder
		unsigned size_mib;             // 0: not given
		unsigned reserve;              // percent
		unsigned blobs;                // percent
		struct {
			char conf[CONFIG_PATH_SIZE], pool[64]; // empty: the store is local
		} rados;
	} store;
	struct config_push push;
	struct {
		unsigned enabled; // 0 or 1
		unsigned asks;    // per hour and source network
		unsigned puzzle;  // bits
		char last_writer[CONFIG_NAMES_APPS_MAX][APP_ID_MAX + 1];
		unsigned last_writer_count;
	} names;
	struct {
		unsigned days;
		unsigned count, kib; // per address and hour
	} letters;
	// Of the file, not of a key.
	struct {
		char unread_secret[400]; // the first failure of config_read_secrets; empty: none
		unsigned unread_count;   // files that have failed
		char doubt[440]; // the first value that is probably not read as it was meant
		unsigned doubt_count;
		struct config_note list[CONFIG_NOTES_MAX];
		unsigned count;
		bool native_unasked; // the native protocol is off, although no line switches it off
	} notes;
};

enum { CONFIG_ERROR_SIZE = 512 };

// Reads and checks FILE. 0 and *out (free with config_free; it is large: do not put it on the
// stack), or a negative errno and one line in error: "FILE:LINE: [section] key: what is wrong;
// expected what".  Unknown sections and keys, keys given twice that may not be, and contradictions
// (auth=rest without a secret, port inside relay-ports, no listen address, no port...) are errors.
// The file may hold secrets: -EACCES when others may read it and it holds one.
int config_load(const char *file, struct config **out, char error[static CONFIG_ERROR_SIZE]);
// The same as config_load from memory; name stands in for FILE in errors. For tests and fuzzing.
int config_parse(const char *text, const char *name, struct config **out,
	char error[static CONFIG_ERROR_SIZE]);
// The same of any bytes: UTF-16, too, as config_load takes it.
int config_parse_bytes(const char *bytes, size_t length, const char *name, struct config **out,
	char error[static CONFIG_ERROR_SIZE]);
// The same of a text that may lack keys that have to be there, or contradict itself. The error
// does not name the place; *line is the number of the line.
int config_parse_incomplete(const char *text, struct config **out, unsigned *line,
	char error[static CONFIG_ERROR_SIZE]);
// Reads a file as config_load does, and gives its text in UTF-8 without looking at it. A zero byte
// becomes another control character. 0 and *out, to be wiped and freed, or as config_load.
int config_read_file(const char *file, char **out, char error[static CONFIG_ERROR_SIZE]);
// Adds the secrets of all files that a configuration names. Only programs that check or make
// credentials call it, once. Returns false if a file is unusable: notes.unread_secret then has the
// reason, and the other files count.
bool config_read_secrets(struct config *config);
// Tells if [turn] has a secret, a file of secrets or a tenant.
bool config_names_secret(const struct config *config);
// Tells if the relay or a tenant has an API key, so that credentials are served by HTTP.
bool config_has_api_key(const struct config *config);
// Tells if [turn] has a user or a file of users.
static inline bool config_names_user(const struct config *config)
{
	return config->turn.user_count > 0 || config->turn.user_file[0] != 0;
}
// Returns the tenant of that name, in any letter case, or NULL.
const struct config_tenant *config_tenant_find(
	const struct config *config, const char *name, size_t length);
// Makes a configuration of defaults alone, without ports and addresses. NULL: out of memory.
struct config *config_usual(void);
// Wipes secrets, then frees. NULL is fine.
void config_free(struct config *config);

// Whether the control plane opens the store of tokens.
bool config_uses_tokens(const struct config *config);

// Tells if TURN runs beside services that admit clients without a credential. Anybody can fill
// their tables and their store, so these must not decide whether the relay is ready.
static inline bool config_is_open_beside_turn(const struct config *config)
{
	return config->turn.enabled && config->registration.admission != CONFIG_ADMISSION_TOKEN;
}

// Returns how many listen addresses belong to this machine alone. They are the first ones.
static inline unsigned config_own_count(const struct config *config)
{
	return config->address.listen_count - config->address.home_count -
	       config->address.entrance_count;
}

static inline enum config_role config_role_of(const struct config *config, unsigned listen)
{
	const unsigned own = config_own_count(config);
	return listen < own - config->address.unlisted_count ? CONFIG_ROLE_OWN
	       : listen < own                                ? CONFIG_ROLE_UNLISTED
	       : listen < own + config->address.home_count   ? CONFIG_ROLE_HOME
							     : CONFIG_ROLE_ENTRANCE;
}

// Tells if new allocations may get their relayed address on a listen address.
bool config_relays_from(const struct config *config, unsigned listen);
// Returns the key of [address] from which a listen address comes.
const char *config_key_of_address(const struct config *config, unsigned listen);
// Tells if a listen address is there only because of [address] loopback.
bool config_is_for_programs(const struct config *config, unsigned listen);

// Tells if a listen address serves the native protocol and the mesh.
static inline bool config_is_native(const struct config *config, unsigned listen)
{
	return config_role_of(config, listen) ==
	       (config->address.home_count ? CONFIG_ROLE_HOME : CONFIG_ROLE_OWN);
}

// The family of a relayed address for clients that name none: the configured one, by default IPv4;
// the other one while the relay relays from no address of it. CONFIG_FAMILY_OF_CLIENT counts as the
// default here.
enum net_family config_default_family(const struct config *config);

// ::ffff:198.51.100.7 becomes 198.51.100.7: programs with IPv6 sockets write clients' addresses so,
// and operators copy them from logs. Whether it was such an address.
bool config_unmap(struct net_address *address);

// Whether a relay can send from there and be reached there: one host's address, without a zone.
bool config_address_is_host(const struct net_address *address);

// Tells if a text is a host name with a domain. A mistyped address is none.
bool config_is_host_name(const char *text);

enum { CONFIG_STORE_FOLDER_SIZE = CONFIG_PATH_SIZE + 8 };
// Where relay-services keeps letters. By default it lies beside the control plane's folder, which
// the user of relay-services cannot enter.
void config_store_folder(const struct config *config, char out[static CONFIG_STORE_FOLDER_SIZE]);

enum { CONFIG_WARNING_SIZE = 504 }; // as struct admin_warning has room for

// What is allowed but often not meant: auth = open, short secrets, peer rules that open
// special-purpose ranges. Writes the index-th one (from 0) and returns true; false when there is no
// such. For start-up and `relayctl config check`; not for the dataplane, since a text may hold an
// address of the configuration.
bool config_warning(
	const struct config *config, unsigned index, char text[static CONFIG_WARNING_SIZE]);
// The same for a log: users are numbered there, not named.
bool config_warning_for_log(
	const struct config *config, unsigned index, char text[static CONFIG_WARNING_SIZE]);
