// SPDX-License-Identifier: BSD-3-Clause
// lib/config: every mistake in a file is told with its line, what is wrong and what is expected.
#include "tests/unit/fixtures/config_text.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// ---- errors ----

struct mistake {
	const char *text;
	const char *place;    // "LINE: [section] key: ", what the error begins with
	const char *contains; // a part of the explanation
};

static const struct mistake mistakes[] = {
	// shape of the file
	{"name = x\n", "1: ", "before the first section"},
	{"\n[nodes]\n", "2: [nodes]: ", "unknown section"},
	{"[]\n", "1: []: ", "unknown section"},
	{MINIMAL "[other]\n", "8: [other]: ", "unknown section"},
	{"[node\n", "1: ", "without its closing bracket"},
	{"[node] name = x\n", "1: ", "after the section name"},
	{"[node]\nname\n", "2: ", "neither a section nor a key"},
	{"[node]\nname : x\n", "2: ", "neither a section nor a key"},
	{"[node]\n\n# c\ncolour = red\n",
		"4: [node] colour: ", "expected name, region, state, run, log or bandwidth"},
	{"[node]\n= red\n", "2: [node] : ", "unknown key"},
	// a secret on a line of its own is not repeated
	{"[turn]\nBmQrXhzKvLwaTpEoYcNdUfGiSjMbRkZeWqAxVyDlHsg=\n", "2: [turn]: ", "unknown key"},
	{"[turn]\nBmQrXhzKvLwaTpEoYcNdUg==\n", "2: [turn]: ", "unknown key"},
	{"[turn]\n0pen=sesame\n", "2: [turn]: ", "unknown key"},
	{"[node]\nNOM = x\n", "2: [node] NOM: ", "unknown key"},
	{"[node]\nlisten = 192.0.2.1\n", "2: [node] listen: ", "unknown key"},
	{"[node]\nname = x\nstate = /s\nname = y\n", "4: [node] name: ", "first on line 2"},
	{"[node]\nname =\n", "2: [node] name: ", "empty"},
	{"[node]\nname = x ; why\n", "2: [node] name: ", "comment after the value"},
	{"[turn]\nsecret = x # why\n", "2: [turn] secret: ", "comment after the value"},
	{"[node]\nname = a\x01\n", "2: ", "control character in byte 9"},
	{"[node]\nname = a\x7f\n", "2: ", "control character in byte 9"},
	{"[node]\nname = a\rb\n", "2: ", "control character"},
	{"[turn]\nrealm = \xff\n", "2: [turn] realm: ", "UTF-8"},
	{"[turn]\nrealm = \xed\xa0\x80\n", "2: [turn] realm: ", "UTF-8"},
	{"[turn]\nrealm = \xc0\xaf\n", "2: [turn] realm: ", "UTF-8"},
	{"[turn]\nrealm = \xe2\x82\n", "2: [turn] realm: ", "UTF-8"},
	{"[node]\nname = " LONG_256 LONG_256 LONG_256 LONG_256 "\n", "2: ", "line too long"},
	// [node]
	{"[node]\nname = Relay\n", "2: [node] name: ", "expected a-z, 0-9 and -"},
	{"[node]\nname = a.b\n", "2: [node] name: ", "expected a-z, 0-9 and -"},
	{"[node]\nname = " LONG_64 "\n", "2: [node] name: ", "64 bytes long; expected at most 63"},
	{"[node]\nregion = EU\n", "2: [node] region: ", "expected a-z, 0-9 and -"},
	{"[node]\nregion = " LONG_64 "\n", "2: [node] region: ", "expected at most 31"},
	{"[node]\nstate = var\n", "2: [node] state: ", "not absolute"},
	{"[node]\nrun = run\n", "2: [node] run: ", "not absolute"},
	{"[node]\nstate = /" LONG_64 LONG_64 "\n", "2: [node] state: ", "expected at most 107"},
	{"[node]\nrun = /" LONG_64 "/aaaaaaaaaaaaaaaaaaaaaaaaaaa\n",
		"2: [node] run: ", "93 bytes long; expected at most 92"},
	// [dataplane]
	{ADDRESS TURN, "5: [dataplane] port: ", "not given"},
	{"[dataplane]\nworkers = 1\n" ADDRESS TURN, "1: [dataplane] port: ", "not given"},
	{"[dataplane]\nport = socket:eth0\n", "2: [dataplane] port: ", "no target"},
	{"[dataplane]\nport = socket\nport = ring\n", "3: [dataplane] port: ", "the only port"},
	{"[dataplane]\nport = eth0\n", "2: [dataplane] port: ", "not a valid port"},
	{"[dataplane]\nport = dpdk:eth0\n", "2: [dataplane] port: ", "not a valid port"},
	{"[dataplane]\nport = af_xdp\n", "2: [dataplane] port: ", "not a valid port"},
	{"[dataplane]\nport = af_xdp:\n", "2: [dataplane] port: ", "valid interface name"},
	{"[dataplane]\nport = af_xdp:a/b\n", "2: [dataplane] port: ", "valid interface name"},
	{"[dataplane]\nport = tap:sixteen-letters-\n",
		"2: [dataplane] port: ", "valid interface name"},
	{"[dataplane]\nport = memif:run/x\n", "2: [dataplane] port: ", "not absolute"},
	{"[dataplane]\nport = ring:A\n", "2: [dataplane] port: ", "valid ring name"},
	{"[dataplane]\nport = pci:0000:01:00\n", "2: [dataplane] port: ", "not a PCI address"},
	{"[dataplane]\nport = pci:0000:01:00.8\n", "2: [dataplane] port: ", "not a PCI address"},
	{"[dataplane]\nport = pci:\n", "2: [dataplane] port: ", "not a PCI address"},
	{"[dataplane]\nport = ring,\n", "2: [dataplane] port: ", "not a port option"},
	{"[dataplane]\nport = ring,queues\n", "2: [dataplane] port: ", "not a port option"},
	{"[dataplane]\nport = ring,queues=\n", "2: [dataplane] port: ", "not a port option"},
	{"[dataplane]\nport = ring,mtu=9\n", "2: [dataplane] port: ", "not a port option"},
	{"[dataplane]\nport = ring,queues=0\n", "2: [dataplane] port: ", "from 1 to 64"},
	{"[dataplane]\nport = ring,queues=65\n", "2: [dataplane] port: ", "from 1 to 64"},
	{"[dataplane]\nport = ring,queues=2,queues=2\n", "2: [dataplane] port: ", "given twice"},
	{"[dataplane]\nport = ring,id=0\n", "2: [dataplane] port: ", "only on memif"},
	{"[dataplane]\nport = tap:t0,role=server\n", "2: [dataplane] port: ", "only on memif"},
	{"[dataplane]\nport = memif:/m,id=65536\n", "2: [dataplane] port: ", "from 0 to 65535"},
	{"[dataplane]\nport = memif:/m,role=master\n",
		"2: [dataplane] port: ", "expected client or server"},
	{"[dataplane]\nport = af_xdp:eth0,kernel=x\n",
		"2: [dataplane] port: ", "kernel interface of its own"},
	{"[dataplane]\nport = ring,kernel=sixteen-letters-\n",
		"2: [dataplane] port: ", "valid interface name"},
	{"[dataplane]\nport = tap:t0,kernel=t0\n",
		"2: [dataplane] port: ", "names the port itself"},
	{"[dataplane]\nport = ring\n\nport = ring\n", "4: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nport = af_xdp:eth0\nport = af_packet:eth0\n",
		"3: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nport = af_xdp:eth0\nport = ring,kernel=eth0\n",
		"3: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nport = ring,kernel=k\nport = ring:b,kernel=k\n",
		"3: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nport = memif:/m\nport = memif:/m,id=0\n",
		"3: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nport = pci:01:00.0\nport = pci:0000:01:00.0\n",
		"3: [dataplane] port: ", "port on line 2"},
	{"[dataplane]\nworkers = 0\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = 65\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = two\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = 1x\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = -1\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = 4294967297\n", "2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\nworkers = 18446744073709551617\n",
		"2: [dataplane] workers: ", "from 1 to 64"},
	{"[dataplane]\ncores = 0-\n", "2: [dataplane] cores: ", "not a list of cores"},
	{"[dataplane]\ncores = 3-1\n", "2: [dataplane] cores: ", "not a list of cores"},
	{"[dataplane]\ncores = 0 1\n", "2: [dataplane] cores: ", "not a list of cores"},
	{"[dataplane]\ncores = 0,\n", "2: [dataplane] cores: ", "not a list of cores"},
	{"[dataplane]\ncores = 1024\n", "2: [dataplane] cores: ", "not a list of cores"},
	{"[dataplane]\ncores = 0-3,2\n", "2: [dataplane] cores: ", "core 2 is listed twice"},
	{"[dataplane]\ncores = 0-200\n", "2: [dataplane] cores: ", "more than 128 cores"},
	{DATAPLANE "workers = 2\ncores = 0,1\n" ADDRESS TURN,
		"4: [dataplane] cores: ", "2 cores do not fit workers = 2; expected 3"},
	{DATAPLANE "cores = 0-3\n" ADDRESS TURN,
		"3: [dataplane] cores: ", "4 cores do not fit workers = 1; expected 2"},
	{"[dataplane]\nhugepages = maybe\n", "2: [dataplane] hugepages: ", "auto, yes or no"},
	{"[dataplane]\nmemory = 63\n", "2: [dataplane] memory: ", "from 64 to"},
	{"[dataplane]\nmappings = 15\n", "2: [dataplane] mappings: ", "from 16 to"},
	{"[dataplane]\nidle = spin\n", "2: [dataplane] idle: ", "poll or sleep"},
	// [address]
	{DATAPLANE TURN, "5: [address] listen: ", "not given"},
	{DATAPLANE "[address]\nport = 3478\n" TURN, "3: [address] listen: ", "not given"},
	{"[address]\nlisten = relay.example.org\n", "2: [address] listen: ", "not an IP address"},
	{"[address]\nlisten = 192.0.2.1:3478\n", "2: [address] listen: ", "not an IP address"},
	{"[address]\nlisten = 0.0.0.0\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = 224.0.0.1\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = 255.255.255.255\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = ::\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = ff02::1\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = fe80::1\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = ::ffff:192.0.2.1\n", "2: [address] listen: ", "be a listen address"},
	{"[address]\nlisten = 2001:db8::1\nlisten = 2001:DB8:0::1\n",
		"3: [address] listen: ", "as on line 2"},
	{"[address]\nlisten = ,\n", "2: [address] listen: ", "no address"},
	{"[address]\nlisten = external=203.0.113.9\n",
		"2: [address] listen: ", "without an address before it"},
	{"[address]\nlisten = 10.0.0.5 external=\n",
		"2: [address] listen: ", "valid external address"},
	{"[address]\nlisten = 10.0.0.5 external=0.0.0.0\n",
		"2: [address] listen: ", "valid external address"},
	{"[address]\nexternal = 203.0.113\n", "2: [address] external: ", "valid external address"},
	{"[address]\nexternal = https://relay.example.org\n",
		"2: [address] external: ", "expected PUBLIC/LISTEN-ADDRESS"},
	{DATAPLANE ADDRESS
		"listen = 10.0.0.2 external=a.example 10.0.0.3 external=A.example\n" TURN,
		"5: [address] external: ", "belongs to another address"},
	{"[address]\nexternal = relay..example.org\n",
		"2: [address] external: ", "valid external address"},
	{"[address]\nexternal = 203.0.113.9/me\n",
		"2: [address] external: ", "expected PUBLIC/LISTEN-ADDRESS"},
	{DATAPLANE ADDRESS "external = 2001:db8::9\n" TURN,
		"5: [address] external: ", "belongs to no address in listen"},
	{DATAPLANE ADDRESS "external = 203.0.113.9/192.0.2.2\n" TURN,
		"5: [address] external: ", "belongs to no address in listen"},
	{DATAPLANE ADDRESS "external = 2001:db8::9/192.0.2.1\n" TURN,
		"5: [address] external: ", "address family differs"},
	{DATAPLANE ADDRESS "listen = 192.0.2.2\nexternal = 203.0.113.9\n" TURN,
		"6: [address] external: ", "several addresses in listen"},
	{DATAPLANE ADDRESS "external = 203.0.113.9\nexternal = 203.0.113.8\n" TURN,
		"6: [address] external: ", "a second external address"},
	{DATAPLANE ADDRESS "listen = 192.0.2.2 external=192.0.2.1\n" TURN,
		"5: [address] external: ", "belongs to another address"},
	{"[address]\nport = 0\n", "2: [address] port: ", "from 1 to 65535"},
	{"[address]\nport = 65536\n", "2: [address] port: ", "from 1 to 65535"},
	{"[address]\nalternate-port = 0\n", "2: [address] alternate-port: ", "from 1 to 65535"},
	{"[address]\nrelay-ports = 49152\n", "2: [address] relay-ports: ", "valid port range"},
	{"[address]\nrelay-ports = 49152-65536\n",
		"2: [address] relay-ports: ", "valid port range"},
	{"[address]\nrelay-ports = 60000-50000\n",
		"2: [address] relay-ports: ", "valid port range"},
	{"[address]\nrelay-ports = 1023-2000\n", "2: [address] relay-ports: ", "valid port range"},
	{"[address]\nrelay-ports = -2000\n", "2: [address] relay-ports: ", "valid port range"},
	{DATAPLANE ADDRESS "port = 5000\nalternate-port = 5000\n" TURN,
		"6: [address] alternate-port: ", "both 5000"},
	{DATAPLANE ADDRESS "port = 3479\n" TURN, "5: [address] port: ", "both 3479"},
	{DATAPLANE ADDRESS "port = 50000\n" TURN,
		"5: [address] port: ", "50000 lies inside relay-ports 49152-65535"},
	{DATAPLANE ADDRESS "alternate-port = 65535\n" TURN,
		"5: [address] alternate-port: ", "lies inside relay-ports"},
	{DATAPLANE ADDRESS "relay-ports = 3000-4000\n" TURN,
		"5: [address] relay-ports: ", "3000-4000 holds port (3478)"},
	{DATAPLANE ADDRESS "relay-ports = 3479-4000\n" TURN,
		"5: [address] relay-ports: ", "holds alternate-port (3479)"},
	{"[address]\nlisten = home\n", "2: [address] listen: ", "home without an address"},
	{"[address]\nlisten = 192.0.2.1 home entrance\n", "2: [address] listen: ", "two roles"},
	{DATAPLANE ADDRESS "listen = 2001:db8::1 entrance\n" TURN,
		"5: [address] listen: ", "IPv6 address of this machine alone"},
	{"[turn]\nalternate-server = turn.example.org\n",
		"2: [turn] alternate-server: ", "not a server's address"},
	{"[turn]\nalternate-server = 192.0.2.7 192.0.2.8\n",
		"2: [turn] alternate-server: ", "one server on each line"},
	{"[address]\nstun-ports = 65\n", "2: [address] stun-ports: ", "from 0 to 64"},
	{DATAPLANE ADDRESS "alternate-port = 3480\n" TURN,
		"5: [address] alternate-port: ", "3480 is one of the 16 stun-ports, 3480-3495"},
	{DATAPLANE ADDRESS "alternate-port = 3490\nstun-ports = 11\n" TURN,
		"6: [address] stun-ports: ", "3490 is one of the 11 stun-ports, 3480-3490"},
	{DATAPLANE ADDRESS "relay-ports = 3495-4000\n" TURN, "5: [address] relay-ports: ",
		"3495-4000 and the 16 stun-ports, 3480-3495, overlap"},
	{DATAPLANE ADDRESS "relay-ports = 3481-3481\nstun-ports = 64\n" TURN,
		"6: [address] stun-ports: ", "3481-3481 and the 64 stun-ports, 3480-3543, overlap"},
	{DATAPLANE ADDRESS "port = 65519\nrelay-ports = 2000-3000\n" TURN,
		"5: [address] port: ", "16 stun-ports from port 65519 on would end at 65536"},
	{DATAPLANE ADDRESS "port = 65533\nrelay-ports = 2000-3000\nstun-ports = 2\n" TURN,
		"7: [address] stun-ports: ", "would end at 65536"},
	// [turn]
	{DATAPLANE ADDRESS, "4: [turn] auth: ", "not given"},
	{DATAPLANE ADDRESS "[turn]\n", "5: [turn] auth: ", "not given"},
	{"[turn]\nauth = none\n", "2: [turn] auth: ", "\"none\" is not known"},
	{"[turn]\nauth = ,\n", "2: [turn] auth: ", "empty"},
	{"[turn]\nauth = static static\n", "2: [turn] auth: ", "listed twice"},
	{"[turn]\nauth = open static\n", "2: [turn] auth: ", "open is combined"},
	{DATAPLANE ADDRESS "[turn]\nauth = rest\n", "6: [turn] auth: ", "is set, but no secret is"},
	{DATAPLANE ADDRESS "[turn]\nauth = static\n", "6: [turn] auth: ", "is set, but no user is"},
	{DATAPLANE ADDRESS TURN "secret = s\n", "8: [turn] secret: ", "does not include \"rest\""},
	{DATAPLANE ADDRESS "[turn]\nsecret = s\nauth = rest\nuser = a:b\n",
		"8: [turn] user: ", "does not include \"static\""},
	{DATAPLANE ADDRESS "[turn]\nauth = open\nuser = a:b\n",
		"7: [turn] user: ", "does not include \"static\""},
	{"[turn]\nrealm = a\"b\n", "2: [turn] realm: ", "a quote or a backslash"},
	{"[turn]\nrealm = " LONG_64 LONG_64 "\n",
		"2: [turn] realm: ", "128 bytes long; expected at most 127"},
	{DATAPLANE ADDRESS "[turn]\nauth = static\nuser = a:b\nrealm = " LONG_64 "\n",
		"8: [turn] realm: ", "expected at most 44"},
	{"[turn]\nsecret = " LONG_256 "\n", "2: [turn] secret: ", "expected at most 255"},
	{"[turn]\nsecret = s\nsecret = s\n",
		"3: [turn] secret: ", "the same secret is given twice"},
	{"[turn]\nuser = alice\n", "2: [turn] user: ", "expected name:password"},
	{"[turn]\nuser = :wonder\n", "2: [turn] user: ", "expected name:password"},
	{"[turn]\nuser = alice:\n", "2: [turn] user: ", "expected name:password"},
	{"[turn]\nuser = " LONG_64 ":x\n", "2: [turn] user: ", "name is 64 bytes long"},
	{"[turn]\nuser = a:" LONG_256 "\n", "2: [turn] user: ", "password is 256 bytes long"},
	{"[turn]\nuser = a:b\nuser = a:c\n", "3: [turn] user: ", "\"a\" is there twice"},
	{"[turn]\nchannels = all\n", "2: [turn] channels: ", "expected rfc8656"},
	{"[turn]\nmax-lifetime = 599\n", "2: [turn] max-lifetime: ", "from 600 to 86400"},
	{"[turn]\nmax-lifetime = 86401\n", "2: [turn] max-lifetime: ", "from 600 to 86400"},
	{"[turn]\ndefault-family = v6\n",
		"2: [turn] default-family: ", "expected auto, ipv4, ipv6 or client"},
	{MINIMAL "default-family = ipv6\n", "8: [turn] default-family: ", "no listen address"},
	{"[turn]\nsecret = change-me\n", "2: [turn] secret: ", "from the sample"},
	{"[turn]\nuser = alice:a-long-password\n", "2: [turn] user: ", "from the sample"},
	{"[turn]\nquota = many\n", "2: [turn] quota: ", "from 0 to 1000000"},
	{"[turn]\nprefix-quota = 1000001\n", "2: [turn] prefix-quota: ", "from 0 to 1000000"},
	// [peers]
	{"[peers]\nallow = 10.0.0.1/8\n", "2: [peers] allow: ", "not a valid range"},
	{"[peers]\nallow = 10.0.0.0/33\n", "2: [peers] allow: ", "not a valid range"},
	{"[peers]\ndeny = 10.0.0.9-10.0.0.1\n", "2: [peers] deny: ", "not a valid range"},
	{"[peers]\ndeny = 10.0.0.1-::1\n", "2: [peers] deny: ", "not a valid range"},
	{"[peers]\ndeny = everything\n", "2: [peers] deny: ", "not a valid range"},
	{"[peers]\nallow = 10.0.0.0/8\nallow = 10.0.0.0-10.255.255.255\n",
		"3: [peers] allow: ", "is there twice"},
	{"[peers]\nallow = 10.0.0.0/8\ndeny = 10.0.0.0/8\n",
		"3: [peers] deny: ", "both allowed and denied"},
	{"[peers]\ndeny = fd00::/8\nallow = fd00::/8\n",
		"3: [peers] allow: ", "both allowed and denied"},
	// [guard]
	{"[guard]\nblock = 10.0.0.1/8\n", "2: [guard] block: ", "not a valid prefix"},
	{"[guard]\nblock = 10.0.0.1-10.0.0.9\n", "2: [guard] block: ", "not a valid prefix"},
	{"[guard]\nallow = 2001:db8::/129\n", "2: [guard] allow: ", "not a valid prefix"},
	{"[guard]\nblock = 10.0.0.1\nblock = 10.0.0.1/32\n",
		"3: [guard] block: ", "is there twice"},
	{"[guard]\nblock = 10.0.0.0/8\nallow = 10.0.0.0/8\n",
		"3: [guard] allow: ", "both blocked and allowed"},
	{"[guard]\nallow = fd00::/8\nblock = fd00::/8\n",
		"3: [guard] block: ", "both blocked and allowed"},
	{"[guard]\nreply-bytes = 1023\n", "2: [guard] reply-bytes: ", "from 1024 to 1000000000"},
	{"[guard]\npunts = 0\n", "2: [guard] punts: ", "from 1 to 1000000000"},
	{"[guard]\npunts-with-allocation = x\n",
		"2: [guard] punts-with-allocation: ", "from 1 to 1000000000"},
	{"[guard]\npunts-total = 1000000001\n", "2: [guard] punts-total: ", "from 1 to 1000000000"},
	{"[guard]\nnew-allocations = 0\n", "2: [guard] new-allocations: ", "from 1 to 1000000000"},
	{"[guard]\nrate = 1\n", "2: [guard] rate: ", "expected block, allow, reply-bytes, "},
	// [registration]
	{"[registration]\nenabled = maybe\n", "2: [registration] enabled: ", "expected yes or no"},
	{"[registration]\nadmission = pin\n",
		"2: [registration] admission: ", "expected open, pow or token"},
	{"[registration]\nlease = 59\n", "2: [registration] lease: ", "from 60 to 3600"},
	{"[registration]\nkeepalive = 0\n", "2: [registration] keepalive: ", "from 1 to 600"},
	{"[registration]\nepoch = 1\n", "2: [registration] epoch: ", "from 2 to 86400"},
	{"[registration]\nleases = 0\n", "2: [registration] leases: ", "from 1 to 16777216"},
	{"[registration]\nhandles = 7\n", "2: [registration] handles: ", "7 is odd"},
	{"[registration]\nhandles = 0\n", "2: [registration] handles: ", "from 2 to 16777216"},
	{"[registration]\nsender-bytes = 2047\n",
		"2: [registration] sender-bytes: ", "from 2048 to 1000000000"},
	{"[registration]\naddress-bytes = 2047\n",
		"2: [registration] address-bytes: ", "from 2048 to 1000000000"},
	{"[registration]\nnew-leases = 0\n",
		"2: [registration] new-leases: ", "from 1 to 1000000000"},
	{"[registration]\npuzzle-above = 0\n",
		"2: [registration] puzzle-above: ", "from 1 to 1000000000"},
	// [credentials]
	{"[credentials]\napi-key = short\n", "2: [credentials] api-key: ", "expected 16 to 127"},
	{"[credentials]\napi-key = 0123456789abcdef+\n", "2: [credentials] api-key: ", "letters"},
	{"[credentials]\napi-key = 0123456789abcdef\n[turn]\ntenant = a secret=b "
	 "api-key=0123456789abcdef\n",
		"4: [turn] tenant: ", "each key only once"},
	{"[credentials]\napi-key = 0123456789abcdef\n[turn]\nsecret = 0123456789abcdef\n",
		"4: [turn] secret: ", "also an API key"},
	{"[turn]\nsecret = 0123456789abcdef\n[credentials]\napi-key = 0123456789abcdef\n",
		"4: [credentials] api-key: ", "also a secret"},
	{MINIMAL "[credentials]\napi-key = 0123456789abcdef\n",
		"9: [credentials] api-key: ", "no secret of its own"},
	{DATAPLANE ADDRESS "[turn]\nauth = rest\ntenant = a secret=b api-key=0123456789abcdef\n"
			   "[credentials]\nlisten = 127.0.0.1:9478\n",
		"9: [credentials] listen: ", "[front] metrics has"},
	// [front]
	{"[front]\nenabled = 1\n", "2: [front] enabled: ", "expected yes or no"},
	{"[front]\nport = 0\n", "2: [front] port: ", "from 1 to 65535"},
	{"[front]\nport = 1 2 3 4\n", "2: [front] port: ", "up to 3 TCP ports"},
	{"[front]\nport = 443 443\n", "2: [front] port: ", "each port once"},
	{"[front]\ncertificate = /a.pem\n", "2: [front] certificate: ", "not name two files"},
	{"[front]\ncertificate = a.pem /a.key\n", "2: [front] certificate: ", "not absolute"},
	{"[front]\nmetrics = localhost\n", "2: [front] metrics: ", "like 127.0.0.1:9478, or no"},
	{"[node]\nlog = info\n", "2: [node] log: ", "expected error, warning, notice or debug"},
	{"[front]\nconnections = 0\n", "2: [front] connections: ", "from 1 to 1000000"},
	{"[front]\nprefix-connections = 0\n", "2: [front] prefix-connections: ", "from 1 to"},
	{"[front]\nlisten = 127.0.0.1\n", "2: [front] listen: ", "an address with a port"},
	{"[front]\nlisten = [::1]:1\nlisten = [::1]:1\n", "3: [front] listen: ", "twice"},
	{MINIMAL "[front]\nlisten = 0.0.0.0:5349\n", "9: [front] listen: ", "[front] port has"},
	{MINIMAL "[front]\nlisten = 127.0.0.1:9478\n",
		"9: [front] listen: ", "[front] metrics has"},
	{MINIMAL "[front]\nlisten = [::]:1\nlisten = [::1]:1\n",
		"9: [front] listen: ", "another line"},
	{MINIMAL "[front]\nlisten = [::]:1\n[services]\nenabled = yes\nlisten = [::1]:1\n",
		"9: [front] listen: ", "[services] listen has"},
	{"[front]\nproxy = yes\n", "2: [front] proxy: ", "not a valid prefix"},
	{"[front]\nproxy = ::/0\n", "2: [front] proxy: ", "forge its address"},
	{"[front]\nmin-tls-version = 1.1\n", "2: [front] min-tls-version: ", "1.2 or 1.3"},
	{"[front]\nlinger = 65536\n", "2: [front] linger: ", "from 0 to 65535"},
	{"[front]\nthreads = 0\n", "2: [front] threads: ", "from 1 to 64"},
	{"[front]\nthreads = 65\n", "2: [front] threads: ", "from 1 to 64"},
	// [services], [store], [letters]
	{"[services]\nenabled = 1\n", "2: [services] enabled: ", "expected yes or no"},
	{"[services]\nlisten = 127.0.0.1\n", "2: [services] listen: ", "address with a port"},
	{"[services]\nlisten = 127.0.0.1:0\n", "2: [services] listen: ", "address with a port"},
	{"[services]\nsource-mib = 0\n", "2: [services] source-mib: ", "from 1 to 1048576"},
	{"[store]\nfolder = letters\n", "2: [store] folder: ", "not absolute"},
	{"[store]\nreserve = 91\n", "2: [store] reserve: ", "from 0 to 90 %"},
	{"[store]\nblobs = 101\n", "2: [store] blobs: ", "from 0 to 100"},
	{"[letters]\ndays = 31\n", "2: [letters] days: ", "from 1 to 30"},
	{"[letters]\ncount = 0\n", "2: [letters] count: ", "from 1 to 4096"},
	{"[letters]\nkib = 15\n", "2: [letters] kib: ", "from 16 to 65536"},
	// [tokens]
	{"[tokens]\nissue = 1\n", "2: [tokens] issue: ", "expected yes or no"},
	{"[tokens]\nspent = 0\n", "2: [tokens] spent: ", "from 1 to 100000000"},
	// [relays]
	{"[relays]\nrelay = a\n", "2: [relays] relay: ", "NAME REGION KEY ADDRESS..."},
	{"[relays]\nrelay = a b\n", "2: [relays] relay: ", "NAME REGION KEY ADDRESS..."},
	{"[relays]\nrelay = a b " KEY_A "\n", "2: [relays] relay: ", "no address"},
	{"[relays]\nrelay = a.b - " KEY_A " 192.0.2.1\n",
		"2: [relays] relay: ", "expected a-z, 0-9 and -"},
	{"[relays]\nrelay = a B " KEY_A " 192.0.2.1\n",
		"2: [relays] relay: ", "expected a-z, 0-9 and -"},
	{"[relays]\nrelay = a " LONG_64 " " KEY_A " 192.0.2.1\n",
		"2: [relays] relay: ", "expected at most 31"},
	{"[relays]\nrelay = a - 192.0.2.1 " KEY_A "\n", "2: [relays] relay: ", "not a relay's key"},
	{"[relays]\nrelay = a - AQAA 192.0.2.1\n", "2: [relays] relay: ", "not a relay's key"},
	{"[relays]\nrelay = a - " KEY_A " a.example.org\n",
		"2: [relays] relay: ", "not a relay's address"},
	{"[relays]\nrelay = a - " KEY_A " 192.0.2.1:0\n",
		"2: [relays] relay: ", "not a relay's address"},
	{"[relays]\nrelay = a - " KEY_A " ::\n", "2: [relays] relay: ", "not a relay's address"},
	{"[relays]\nrelay = a - " KEY_A " 192.0.2.1 " LONG_256 "\n",
		"2: [relays] relay: ", "not a relay's address"},
	{"[relays]\nrelay = a - " KEY_A " 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.5\n",
		"2: [relays] relay: ", "too many addresses; expected at most 4"},
	{"[relays]\nrelay = a - " KEY_A " 192.0.2.1\nrelay = a - " KEY_B " 192.0.2.2\n",
		"3: [relays] relay: ", "the name or the key of a"},
	{"[relays]\nrelay = a - " KEY_A " 192.0.2.1\nrelay = b - " KEY_A " 192.0.2.2\n",
		"3: [relays] relay: ", "the name or the key of a"},
	// [federation]
	{"[federation]\nmode = yes\n", "2: [federation] mode: ", "expected off, closed or open"},
	{"[federation]\npeer = 192.0.2.1\n", "2: [federation] peer: ", "not a relay's key"},
	{"[federation]\npeer = " KEY_A " here\n",
		"2: [federation] peer: ", "not a relay's address"},
	{"[federation]\npeer = " KEY_A "\npeer = " KEY_A " 192.0.2.1\n",
		"3: [federation] peer: ", "given twice"},
	{"[federation]\nrefuse = " KEY_A "\npeer = " KEY_A "\n",
		"3: [federation] peer: ", "expected either peer or refuse"},
	{"[federation]\npeer = " KEY_A "\nrefuse = " KEY_A "\n",
		"3: [federation] refuse: ", "expected either peer or refuse"},
	{"[federation]\nrefuse = " KEY_A " 192.0.2.1\n",
		"2: [federation] refuse: ", "a relay's key alone"},
	{"[federation]\nrefuse = all\n", "2: [federation] refuse: ", "not a relay's key"},
	{"[federation]\ntrunks = 0\n", "2: [federation] trunks: ", "from 1 to 16000"},
	{"[federation]\ntrunk-bytes = 1\n", "2: [federation] trunk-bytes: ", "2048"},
	{"[federation]\nseed = " KEY_A "\n", "2: [federation] seed: ", "has no address"},
	{"[federation]\nrefuse = " KEY_A "\nseed = " KEY_A " 192.0.2.1\n",
		"3: [federation] seed: ", "expected either seed or refuse"},
	{"[federation]\nseed = " KEY_A " 192.0.2.1\nrefuse = " KEY_A "\n",
		"3: [federation] refuse: ", "expected either seed or refuse"},
	{"[federation]\nprivate = 1\n", "2: [federation] private: ", "expected yes or no"},
	{"[federation]\noperator = Example\n", "2: [federation] operator: ", "a-z, 0-9 and -"},
	{"[federation]\nanchor = 1\n", "2: [federation] anchor: ", "expected yes or no"},
	{"[federation]\nreservations = 4001\n", "2: [federation] reservations: ", "0 to 4000"},
	{"[federation]\ntransit-bytes = 0\n", "2: [federation] transit-bytes: ", "2048"},
	{"[onion]\ncircuits = 65537\n", "2: [onion] circuits: ", "0 to 65535"},
	{"[onion]\ncreations = 0\n", "2: [onion] creations: ", "1 to 5000"},
	{"[onion]\nboxes = 5001\n", "2: [onion] boxes: ", "0 to 5000"},
	{"[onion]\ndelay = 10001\n", "2: [onion] delay: ", "0 to 10000 ms"},
	{"[onion]\ndelay = 1s\n", "2: [onion] delay: ", "0 to 10000 ms"},
};

static void assert_mistake(const char *text, const char *place, const char *contains)
{
	char error[CONFIG_ERROR_SIZE] = "", begin[256];
	struct config *config = NULL;
	int rc = config_parse(text, "test.conf", &config, error);

	snprintf(begin, sizeof(begin), "test.conf:%s", place);
	if (rc != -EINVAL || strncmp(error, begin, strlen(begin)) != 0 ||
		strstr(error, contains) == NULL || strstr(error, "; expected ") == NULL ||
		strchr(error, '\n') != NULL)
		fail_msg("for\n%s\nexpected %s...%s...\nbut got  %s (%d)", text, begin, contains,
			error, rc);
	assert_null(config);
}

static void test_every_mistake_is_told_with_its_place(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++)
		assert_mistake(mistakes[i].text, mistakes[i].place, mistakes[i].contains);
}

// "SECTION\n" and then `count` lines made by format from a running number; the last is one too
// many.
static void assert_limit(const char *section, const char *format, unsigned count, const char *key)
{
	size_t room = 64 + count * 64, length = 0;
	char *text = malloc(room), place[64];

	assert_non_null(text);
	length += (size_t)snprintf(text, room, "[%s]\n", section);
	for (unsigned i = 0; i < count; i++) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
		length += (size_t)snprintf(
			text + length, room - length, format, i / 256, i % 256, i / 256, i % 256);
#pragma GCC diagnostic pop
	}
	snprintf(place, sizeof(place), "%u: [%s] %s: ", count + 1, section, key);
	assert_mistake(text, place, "too many");
	free(text);
}

static void test_lists_have_ends(void **state)
{
	(void)state;
	assert_limit("dataplane", "port = ring:r%u_%u\n", CONFIG_PORTS_MAX + 1, "port");
	assert_limit("address", "listen = 192.0.%u.%u\n", CONFIG_LISTEN_MAX + 1, "listen");
	assert_limit("turn", "secret = s%u-%u\n", CONFIG_SECRETS_MAX + 1, "secret");
	assert_limit("turn", "user = u%u-%u:p\n", CONFIG_USERS_MAX + 1, "user");
	assert_limit("peers", "allow = 10.0.%u.%u\n", CONFIG_RULES_MAX + 1, "allow");
	assert_limit("peers", "deny = 10.0.%u.%u\n", CONFIG_RULES_MAX + 1, "deny");
}

static void test_relays_have_an_end(void **state)
{
	(void)state;
	char text[16384] = "[relays]\n", key[64], place[64];
	size_t length = strlen(text);
	for (unsigned i = 0; i <= CONFIG_RELAYS_MAX; i++) {
		const uint8_t bytes[CONFIG_KEY_SIZE] = {(uint8_t)i};
		sodium_bin2base64(
			key, sizeof(key), bytes, sizeof(bytes), sodium_base64_VARIANT_ORIGINAL);
		length += (size_t)snprintf(text + length, sizeof(text) - length,
			"relay = r%u - %s 192.0.2.1\n", i, key);
	}
	snprintf(place, sizeof(place), "%d: [relays] relay: ", CONFIG_RELAYS_MAX + 2);
	assert_mistake(text, place, "too many");
}

static void test_last_line_needs_no_end(void **state)
{
	(void)state;
	config_free(parse(DATAPLANE ADDRESS "[turn]\nauth = open"));
	assert_mistake(DATAPLANE ADDRESS "[turn]\nauth = opem", "6: [turn] auth: ", "opem");
}

static void test_an_empty_file_is_called_empty(void **state)
{
	(void)state;
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;

	assert_int_equal(config_parse("", "test.conf", &config, error), -EINVAL);
	assert_null(config);
	assert_string_equal(error,
		"test.conf: empty; expected a configuration, such as \"relayctl setup\" prints");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_mistake_is_told_with_its_place),
		cmocka_unit_test(test_lists_have_ends),
		cmocka_unit_test(test_relays_have_an_end),
		cmocka_unit_test(test_last_line_needs_no_end),
		cmocka_unit_test(test_an_empty_file_is_called_empty),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
