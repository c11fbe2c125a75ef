# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# A lab network in namespaces of its own with a running relay, for people (scripts/lab, scripts/run)
# and for tests (tests/system). Sourced by bash; `lab_up` makes everything, the EXIT trap removes it.
#
#      client                          relay                            peer
#   +-----------+               +----------------+               +-----------+
#   |        c0 |===============| r0          r1 |===============| p0        |
#   +-----------+   11.0.0.0/24 +----------------+ 11.0.1.0/24   +-----------+
#    .2 .4           2a00:b10c:1::/64  .1 (.3)  .1 2a00:b10c:2::/64    .2 .3
#    behind it: 11.0.2.0/24, 2a00:b10c:3::/64      behind it: 11.0.3.0/24, 2a00:b10c:4::/64
#
# The relay listens on the client side; relayed addresses are the listen addresses. Every address of
# "behind it" may be bound in that namespace (AnyIP), for tests that need many hosts.
# These are addresses of the public Internet on purpose, so that the default peer rules hold; they
# exist inside the namespaces only. IPv6 duplicate address detection is off, checksum offload on.
#
# Knobs, all environment variables read by lab_up:
#   RELAY=blindrelay|coturn   what is started in the relay namespace (coturn: a reference to test tests)
#   LAB_BIN=build/bin         whose daemons; build/asan/bin for the sanitizer builds
#   LAB_PROFILE=everything    TLS, letters, push, metrics, an open mesh, circuits, tokens, the channel cache and two
#                             workers; further relays join the first. Other knobs overrule it
#   LAB_PROFILE=carrier       two uplinks, 16 addresses, block rules, tenants and route changes: see carrier.sh
#   LAB_PORT=af_xdp|af_packet|socket|tap|memif
#   LAB_WORKERS=1   LAB_IDLE=sleep|poll   LAB_HUGEPAGES=auto|yes|no
#   LAB_AUTH="static"         open | static | rest | "static rest"
#   LAB_LISTEN="v4 v6"        which of the two listen addresses
#   LAB_SECOND=1              a second listen address of each family (RFC 5780), of each relay
#   LAB_ONE_SEGMENT=1         client and peer on one L2 segment, the relay has r0 only
#   LAB_VLAN=100              the client segment is a VLAN with that tag
#   LAB_QUEUES=1              of each veth interface
#   LAB_OFFLOAD=off           checksum offload off on all veth interfaces
#   LAB_CACHE=1               the XDP programs relay channels (channel-cache = yes)
#   LAB_TABLES=small|usual    rows of the dataplane's tables: filling large ones takes longer than many tests
#   LAB_RELAY_PORTS=49152-65535
#   LAB_NODE_LINES LAB_DATAPLANE_LINES LAB_ADDRESS_LINES LAB_TURN_LINES LAB_PEERS_LINES LAB_GUARD_LINES
#   LAB_FEDERATION_LINES LAB_ONION_LINES
#   LAB_REGISTRATION_LINES    further lines of the configuration's sections
#   LAB_FRONT_LINES="enabled = yes"  the same of [front]; relay-front runs, too
#   LAB_SERVICES_LINES="enabled = yes"  the same of [services]; relay-services runs, too
#   LAB_PUSH_LINES="enabled = yes"      the same of [push]
#   LAB_COTURN_LINES          further lines of turnserver's configuration
#   LAB_COTURN_TLS=yes        turnserver takes TLS on port 5349
#   TURNSERVER=turnserver     coturn's program
#   LAB_NETWORKS="a=cone b=symmetric"  hosts behind such networks around a core (tests/lab) in place of
#                             client and peer; then LAB_DELAY=25 (ms, each access wire), LAB_RELAYS=2
#                             and LAB_SEED=1 (of losses, jitter, and the wires' NATs)
#   LAB_SITE=3                a site of that many relays behind a router, with BIRD and keepalived: see site.sh
#   CAPTURE=1                 tcpdump in client and peer (or core), kept when the test fails
#   KEEP=1                    keep the directory in any case
#
# After lab_up: LAB_DIR (logs, configuration, captures), NS_CLIENT NS_RELAY NS_PEER, and the
# addresses RELAY4 RELAY6 RELAY4B RELAY6B CLIENT4 CLIENT6 CLIENT4B CLIENT6B PEER4 PEER6 PEER4B PEER6B.
# All are exported, so a child may source this file and call lab_controlplane_start and the like.

LAB_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

case ${LAB_PROFILE:-} in
'') ;;
everything)
	: "${LAB_WORKERS:=2}" "${LAB_CACHE=1}" "${LAB_AUTH:=static rest token}" "${LAB_SECRET:=queen-of-hearts-and-her-tarts}"
	: "${LAB_FRONT_LINES=$(printf '%s\n' 'enabled = yes' 'metrics = 127.0.0.1:9478')}" "${LAB_SERVICES_LINES=enabled = yes}"
	: "${LAB_FEDERATION_LINES=$(printf '%s\n' 'mode = open' 'trunks = 16')}" "${LAB_ONION_LINES=circuits = 256}"
	: "${LAB_PUSH_LINES=enabled = yes}"
	;;
carrier)
	: "${LAB_SECRET:=queen-of-hearts-and-her-tarts}"
	# Tenants need `rest`. coturn takes only one kind of credential.
	[ "${RELAY:-}" = coturn ] || : "${LAB_AUTH:=static rest}"
	;;
*) echo "LAB_PROFILE=$LAB_PROFILE is unknown; use LAB_PROFILE=everything or carrier" >&2 && exit 1 ;;
esac

: "${RELAY:=blindrelay}" "${LAB_BIN:=build/bin}" "${LAB_PORT:=af_xdp}" "${LAB_WORKERS:=1}"
: "${LAB_IDLE:=sleep}" "${LAB_HUGEPAGES:=auto}" "${LAB_AUTH:=static}" "${LAB_LISTEN:=v4 v6}"
: "${LAB_RELAY_PORTS:=49152-65535}" "${LAB_SECOND:=}" "${LAB_ONE_SEGMENT:=}" "${LAB_VLAN:=}"
: "${LAB_TABLES:=small}" "${LAB_OFFLOAD:=on}" "${CAPTURE:=}" "${KEEP:=}"
: "${LAB_USER:=alice}" "${LAB_PASSWORD:=wonderland}" "${LAB_SECRET:=queen-of-hearts}"
: "${LAB_REALM:=lab.blindrelay}" "${LAB_NETWORKS:=}" "${LAB_DELAY:=0}" "${LAB_RELAYS:=1}"
# Where the relay is, and from where it is asked whether it answers.
: "${LAB_RELAY_SPACE:=relay}" "${LAB_PROBE:=client}"
case $LAB_BIN in /*) ;; *) LAB_BIN=$LAB_ROOT/$LAB_BIN ;; esac

. "$LAB_ROOT/scripts/lab.d/wait.sh"
. "$LAB_ROOT/scripts/lab.d/networks.sh"
. "$LAB_ROOT/scripts/lab.d/site.sh"
. "$LAB_ROOT/scripts/lab.d/carrier.sh"

lab_die() {
	lab_say "$*"
	exit 1
}

# lab_in client|relay|peer COMMAND...
lab_in() {
	local name=$1
	shift
	ip netns exec "$LAB_NAME-$name" "$@"
}

# lab_spawn NAME client|relay|peer COMMAND...: in the background, output to $LAB_DIR/NAME.log. Its pid
# is in $LAB_DIR/NAME.pid and $LAB_PID. In a session of its own: Ctrl-C is for whoever is in the
# foreground, and what runs here is ended in order. (No job control, so setsid need not fork.)
lab_spawn() {
	local name=$1 where=$2
	shift 2
	(
		set +m
		setsid ip netns exec "$LAB_NAME-$where" "$@" >>"$LAB_DIR/$name.log" 2>&1 </dev/null &
		echo $! >"$LAB_DIR/$name.pid"
	)
	LAB_PID=$(<"$LAB_DIR/$name.pid")
}

lab_alive() { [ -e "$LAB_DIR/$1.pid" ] && kill -0 "$(<"$LAB_DIR/$1.pid")" 2>/dev/null; }

lab_gone() { ! lab_running "$1"; }

# A zombie waits for its parent, which may be another process than this one. One whose other threads
# are still there has not let go of its files and locks: the first thread is often the first to die.
lab_running() {
	local state='' tasks
	{ IFS= read -r state <"/proc/$1/stat"; } 2>/dev/null || true
	state=${state##*) }
	state=${state%% *}
	tasks=("/proc/$1/task"/*)
	[ -n "$state" ] && { [ "$state" != Z ] || [ ${#tasks[@]} -gt 1 ]; }
}

# lab_stop NAME [SIGNAL]: ends what lab_spawn started, by its pid, harder after five seconds.
lab_stop() {
	local pid
	[ -e "$LAB_DIR/$1.pid" ] || return 0
	pid=$(<"$LAB_DIR/$1.pid")
	rm -f "$LAB_DIR/$1.pid"
	kill -"${2:-TERM}" "$pid" 2>/dev/null || return 0
	if ! lab_wait 5 "$1 to end" lab_gone "$pid"; then
		kill -KILL "$pid" 2>/dev/null || true
		return 1
	fi
}

# ---- the network ----

lab_names() {
	LAB_NAME=brlab$$
	LAB_DIR=$(mktemp -d /tmp/brlab$$.XXXXXX)
	NS_CLIENT=$LAB_NAME-client NS_RELAY=$LAB_NAME-relay NS_PEER=$LAB_NAME-peer
	CLIENT4=11.0.0.2 CLIENT4B=11.0.0.4 RELAY4=11.0.0.1 RELAY4B=11.0.0.3
	CLIENT6=2a00:b10c:1::2 CLIENT6B=2a00:b10c:1::4 RELAY6=2a00:b10c:1::1 RELAY6B=2a00:b10c:1::3
	PEER4=11.0.1.2 PEER4B=11.0.1.3 PEER6=2a00:b10c:2::2 PEER6B=2a00:b10c:2::3
	if [ -n "$LAB_ONE_SEGMENT" ]; then
		PEER4=11.0.0.12 PEER4B=11.0.0.13 PEER6=2a00:b10c:1::12 PEER6B=2a00:b10c:1::13
	fi
	lab_files
	export LAB_NAME LAB_DIR NS_CLIENT NS_RELAY NS_PEER LAB_CONFIG LAB_CONTROL LAB_ROOT LAB_BIN RELAY
	export CLIENT4 CLIENT4B CLIENT6 CLIENT6B RELAY4 RELAY4B RELAY6 RELAY6B PEER4 PEER4B PEER6 PEER6B
	export LAB_USER LAB_PASSWORD LAB_SECRET LAB_REALM LAB_PORT LAB_AUTH LAB_LISTEN LAB_SECOND
	export LAB_NETWORKS LAB_DELAY LAB_RELAYS LAB_RELAY_PORTS LAB_RELAY_SPACE LAB_PROBE LAB_ONE_SEGMENT
}

lab_files() {
	LAB_CONFIG=$LAB_DIR/blindrelay.conf
	LAB_CONTROL=$LAB_DIR/run/control.sock
}

lab_namespace() {
	ip netns add "$LAB_NAME-$1"
	# accept_dad must be set before an interface exists to hold for it.
	lab_in "$1" sysctl -qw net.ipv6.conf.all.accept_dad=0 net.ipv6.conf.default.accept_dad=0 \
		net.ipv6.conf.all.accept_ra=0 net.ipv6.conf.default.accept_ra=0 \
		net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 net.ipv6.ip_nonlocal_bind=1 \
		net.ipv4.tcp_no_metrics_save=1
	ip -n "$LAB_NAME-$1" link set lo up
}

# lab_ip NS "link set r0 up" "route add ..."...: all of it by one process, which is what takes the time.
lab_ip() {
	local name=$1
	shift
	printf '%s\n' "$@" | ip -n "$LAB_NAME-$name" -batch -
}

# lab_wire NS IF NS IF: a veth pair, both ends up.
lab_wire() {
	local queues=${LAB_QUEUES:+numrxqueues $LAB_QUEUES numtxqueues $LAB_QUEUES}
	lab_ip "$1" "link add $2 $queues type veth peer name $4 $queues netns $LAB_NAME-$3" "link set $2 up"
	ip -n "$LAB_NAME-$3" link set "$4" up
	if [ -n "${LAB_CACHE:-}" ]; then
		# A veth takes the frames of an XDP program only if it has NAPI, which GRO gives it.
		lab_in "$1" ethtool -K "$2" gro on >/dev/null
		lab_in "$3" ethtool -K "$4" gro on >/dev/null
	fi
	if [ "$LAB_OFFLOAD" = off ]; then
		lab_in "$1" ethtool -K "$2" tx off rx off >/dev/null
		lab_in "$3" ethtool -K "$4" tx off rx off >/dev/null
	fi
}

# lab_address NS IF ADDRESS/LENGTH...
lab_address() {
	local name=$1 interface=$2 address lines=()
	shift 2
	for address; do
		case $address in
		*:*) lines+=("address add $address dev $interface nodad") ;;
		*) lines+=("address add $address dev $interface") ;;
		esac
	done
	lab_ip "$name" "${lines[@]}"
}

lab_relay_addresses() { # interface of the client segment, interface of the peer segment or ""
	# shellcheck disable=SC2046  # one word each
	lab_address relay "$1" $RELAY4/24 $RELAY6/64 $([ -z "$LAB_SECOND" ] || echo $RELAY4B/24 $RELAY6B/64)
	[ -z "$2" ] || lab_address relay "$2" 11.0.1.1/24 2a00:b10c:2::1/64
	lab_ip relay "route add 11.0.2.0/24 via $CLIENT4" "route add 2a00:b10c:3::/64 via $CLIENT6" \
		"route add 11.0.3.0/24 via $PEER4" "route add 2a00:b10c:4::/64 via $PEER6"
}

lab_network() {
	local client_side=c0 beyond4=11.0.1.1 beyond6=2a00:b10c:2::1
	lab_namespace client
	lab_namespace relay
	lab_namespace peer
	lab_in relay sysctl -qw "net.ipv4.ip_local_reserved_ports=$LAB_RELAY_PORTS" net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0
	if [ -n "$LAB_ONE_SEGMENT" ]; then
		lab_namespace switch
		lab_ip switch "link add b0 type bridge" "link set b0 up"
		lab_wire client c0 switch s0
		lab_wire relay r0 switch s1
		lab_wire peer p0 switch s2
		lab_ip switch "link set s0 master b0" "link set s1 master b0" "link set s2 master b0"
		beyond4=$RELAY4 beyond6=$RELAY6
	else
		lab_wire client c0 relay r0
		lab_wire peer p0 relay r1
	fi
	if [ -n "$LAB_VLAN" ]; then
		client_side=c0.$LAB_VLAN
		lab_ip client "link add link c0 name $client_side type vlan id $LAB_VLAN" "link set $client_side up"
	fi
	lab_address client "$client_side" $CLIENT4/24 $CLIENT4B/24 $CLIENT6/64 $CLIENT6B/64
	lab_address peer p0 $PEER4/24 $PEER4B/24 $PEER6/64 $PEER6B/64
	lab_ip client "route add local 11.0.2.0/24 dev lo" "route add local 2a00:b10c:3::/64 dev lo" \
		"route add default via $RELAY4" "route add default via $RELAY6"
	lab_ip peer "route add local 11.0.3.0/24 dev lo" "route add local 2a00:b10c:4::/64 dev lo" \
		"route add default via $beyond4" "route add default via $beyond6"
	if [ "$LAB_PORT" = socket ]; then
		# An ARP request from a routed address would make that address the relay's neighbour.
		lab_in client sysctl -qw net.ipv4.conf.all.arp_announce=2
		lab_in peer sysctl -qw net.ipv4.conf.all.arp_announce=2
	fi
	case $LAB_PORT in
	af_xdp | af_packet | socket)
		local relay_side=r0 peer_side=r1
		if [ -n "$LAB_VLAN" ]; then
			relay_side=r0.$LAB_VLAN
			lab_ip relay "link add link r0 name $relay_side type vlan id $LAB_VLAN" "link set $relay_side up"
		fi
		[ -z "$LAB_ONE_SEGMENT" ] || peer_side=
		lab_relay_addresses "$relay_side" "$peer_side"
		! lab_is_carrier || lab_carrier_network
		;;
	# Otherwise the interfaces with the addresses appear when the dataplane starts. Those that only
	# carry frames must not answer ARP in their place.
	*) lab_in relay sysctl -qw net.ipv4.conf.all.arp_ignore=1 ;;
	esac
}

# ---- the relay ----

lab_listen() {
	local listen=
	[[ $LAB_LISTEN != *v4* ]] || listen+=" $RELAY4"
	[[ $LAB_LISTEN != *v6* ]] || listen+=" $RELAY6"
	if [ -n "$LAB_SECOND" ]; then
		[[ $LAB_LISTEN != *v4* ]] || listen+=" $RELAY4B"
		[[ $LAB_LISTEN != *v6* ]] || listen+=" $RELAY6B"
	fi
	! lab_is_carrier || listen+=" $(lab_carrier_addresses)"
	echo "$listen"
}

lab_ports() {
	case $LAB_PORT in
	af_xdp | af_packet)
		echo "port = $LAB_PORT:r0"
		[ -n "$LAB_ONE_SEGMENT" ] || echo "port = $LAB_PORT:r1"
		! lab_is_carrier || echo "port = $LAB_PORT:r2"
		;;
	socket) echo 'port = socket' ;;
	tap)
		echo 'port = tap:t0,kernel=relay0'
		[ -n "$LAB_ONE_SEGMENT" ] || echo 'port = tap:t1,kernel=relay1'
		;;
	memif)
		printf "port = memif:$LAB_DIR/memif%s.sock,id=0,role=server,queues=$LAB_WORKERS,kernel=relay%s\n" 0 0 1 1
		;;
	*) lab_die "LAB_PORT=$LAB_PORT: expected af_xdp, af_packet, socket, tap or memif" ;;
	esac
}

# lab_tables LINES "KEY = ROWS"...: those lines whose key is not in LINES.
lab_tables() {
	local chosen=$1 line
	shift
	[ "$LAB_TABLES" = small ] || return 0
	for line; do
		[[ $'\n'$chosen == *$'\n'"${line%% *}"[\ =]* ]] || echo "$line"
	done
}

lab_configure() {
	mkdir -p "$LAB_DIR/run" "$LAB_DIR/state"
	(
		umask 077
		{
			echo "[node]"
			echo "name = lab"
			echo "state = $LAB_DIR/state"
			echo "run = $LAB_DIR/run"
			printf '%s' "${LAB_NODE_LINES:+$LAB_NODE_LINES$'\n'}"
			echo "[dataplane]"
			lab_ports
			echo "workers = $LAB_WORKERS"
			echo "idle = $LAB_IDLE"
			echo "hugepages = $LAB_HUGEPAGES"
			[ -z "${LAB_CACHE:-}" ] || echo "channel-cache = yes"
			printf '%s' "${LAB_DATAPLANE_LINES:+$LAB_DATAPLANE_LINES$'\n'}"
			lab_tables "${LAB_DATAPLANE_LINES:-}" "routes = 4096" "mappings = 4096"
			echo "[address]"
			# shellcheck disable=SC2046  # a line for each
			printf 'listen = %s\n' $(lab_listen)
			echo "relay-ports = $LAB_RELAY_PORTS"
			printf '%s' "${LAB_ADDRESS_LINES:+$LAB_ADDRESS_LINES$'\n'}"
			echo "[turn]"
			echo "realm = $LAB_REALM"
			echo "auth = $LAB_AUTH"
			[[ $LAB_AUTH != *static* ]] || echo "user = $LAB_USER:$LAB_PASSWORD"
			[[ $LAB_AUTH != *rest* ]] || echo "secret = $LAB_SECRET"
			printf '%s' "${LAB_TURN_LINES:+$LAB_TURN_LINES$'\n'}"
			! lab_is_carrier || lab_carrier_tenants
			[ -z "${LAB_PEERS_LINES:-}" ] || printf '[peers]\n%s\n' "$LAB_PEERS_LINES"
			[ -z "${LAB_FRONT_LINES:-}" ] || printf '[front]\n%s\n' "$LAB_FRONT_LINES"
			# Their probe has two allocations, which tests would count.
			[ -z "${LAB_FRONT_LINES:-}" ] || [[ $LAB_FRONT_LINES == *metrics* ]] || echo "metrics = no"
			[ -z "${LAB_SERVICES_LINES:-}" ] || printf '[services]\n%s\n' "$LAB_SERVICES_LINES"
			[ -z "${LAB_PUSH_LINES:-}" ] || printf '[push]\n%s\n' "$LAB_PUSH_LINES"
			[ -z "${LAB_FEDERATION_LINES:-}" ] || printf '[federation]\n%s\n' "$LAB_FEDERATION_LINES"
			[ -z "${LAB_ONION_LINES:-}" ] || printf '[onion]\n%s\n' "$LAB_ONION_LINES"
			if lab_is_carrier || [ -n "${LAB_GUARD_LINES:-}" ]; then
				printf '[guard]\n%s\n' "${LAB_GUARD_LINES:-}"
				! lab_is_carrier || lab_carrier_rules
			fi
			printf '[registration]\n%s' "${LAB_REGISTRATION_LINES:+$LAB_REGISTRATION_LINES$'\n'}"
			lab_tables "${LAB_REGISTRATION_LINES:-}" "leases = 4096" "handles = 4096"
			# Any key of this section enables the native protocol.
			[ "$LAB_TABLES" = small ] || [ -n "${LAB_REGISTRATION_LINES:-}" ] || echo "enabled = yes"
		} >"$LAB_CONFIG"
		{
			# shellcheck disable=SC2046  # a line for each
			printf 'listening-ip=%s\n' $(lab_listen)
			# coturn starts seconds later for each relayed address, so it gets none of a carrier's further ones.
			# shellcheck disable=SC2046  # a line for each
			printf 'relay-ip=%s\n' $(LAB_PROFILE='' lab_listen)
			echo "min-port=${LAB_RELAY_PORTS%-*}"
			echo "max-port=${LAB_RELAY_PORTS#*-}"
			echo "realm=$LAB_REALM"
			case $LAB_AUTH in
			open) echo no-auth ;;
			*rest*)
				echo lt-cred-mech
				echo use-auth-secret
				echo "static-auth-secret=$LAB_SECRET"
				;;
			*)
				echo lt-cred-mech
				echo "user=$LAB_USER:$LAB_PASSWORD"
				;;
			esac
			if [ -n "${LAB_COTURN_TLS:-}" ]; then
				printf '%s\n' "cert=$LAB_DIR/coturn.pem" "pkey=$LAB_DIR/coturn.key"
			else
				echo no-tls
			fi
			printf '%s\n' no-dtls no-cli no-stdout-log fingerprint stale-nonce simple-log \
				"log-file=$LAB_DIR/turnserver.log" "pidfile=$LAB_DIR/turnserver.own-pid" \
				"userdb=$LAB_DIR/state/turndb"
			[ -n "$LAB_SECOND" ] || echo no-rfc5780
			printf '%s' "${LAB_COTURN_LINES:+$LAB_COTURN_LINES$'\n'}"
		} >"$LAB_DIR/turnserver.conf"
	)
}

lab_dataplane_start() {
	lab_spawn dataplane "$LAB_RELAY_SPACE" "$LAB_BIN/relay-dataplane" -c "$LAB_CONFIG"
	local pid=$LAB_PID
	lab_wait 60 "the dataplane's socket" lab_socket_or_death dataplane.sock "$pid" &&
		lab_running "$pid" || return 1
	case $LAB_PORT in
	tap) lab_taps_kept || lab_tap_wires ;;
	memif) lab_memif_wires ;;
	esac
}

lab_socket_or_death() { [ -S "$LAB_DIR/run/$1" ] || lab_gone "$2"; }

lab_controlplane_start() {
	lab_spawn controlplane "$LAB_RELAY_SPACE" "$LAB_BIN/relay-controlplane" -c "$LAB_CONFIG"
}

# Returns when it listens on its TCP ports.
lab_front_start() {
	lab_spawn front "$LAB_RELAY_SPACE" "$LAB_BIN/relay-front" -r "$LAB_DIR/run"
	lab_wait 10 "relay-front to listen" lab_front_listens
}

# It serves as soon as it has its settings, and its clients try again until then.
lab_services_start() {
	lab_spawn services "$LAB_RELAY_SPACE" "$LAB_BIN/relay-services" -r "$LAB_DIR/run"
}

lab_front_listens() { lab_in "$LAB_RELAY_SPACE" ss -Hltn "sport = :3478" | grep -q .; }

# Kills it with the signal and returns when it is gone.
lab_controlplane_stop() { lab_stop controlplane "${1:-TERM}"; }

lab_ctl() { "$LAB_BIN/relayctl" -s "$LAB_CONTROL" "$@"; }

lab_relay_key() { lab_ctl -j status | sed -n 's/.*"relay_key": *"\([^"]*\)".*/\1/p'; }

lab_answers() { # one Binding through the network to each address
	# shellcheck disable=SC2046  # one word each
	lab_in "$LAB_PROBE" /usr/bin/python3 -S "$LAB_ROOT/scripts/lab.d/bindings.py" $(lab_listen)
}

lab_ready() {
	if [ "$RELAY" = coturn ]; then
		lab_alive turnserver && lab_answers
	else
		[ -S "$LAB_CONTROL" ] && lab_ctl status && lab_answers
	fi
}

lab_relay_lives() {
	local name pid
	for name in dataplane controlplane front services turnserver; do
		[ ! -e "$LAB_DIR/$name.pid" ] || { read -r pid <"$LAB_DIR/$name.pid" && lab_running "$pid"; } || return 1
	done
}

lab_ready_or_death() { ! lab_relay_lives || lab_ready; }

lab_coturn_certificate() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=lab \
		-keyout "$LAB_DIR/coturn.key" -out "$LAB_DIR/coturn.pem" 2>/dev/null
}

lab_relay_start() {
	if [ "$RELAY" = coturn ]; then
		[ -z "${LAB_COTURN_TLS:-}" ] || lab_coturn_certificate
		lab_spawn turnserver "$LAB_RELAY_SPACE" "${TURNSERVER:-turnserver}" -c "$LAB_DIR/turnserver.conf"
	else
		[ -x "$LAB_BIN/relay-dataplane" ] || lab_die "$LAB_BIN/relay-dataplane is missing: make build"
		lab_dataplane_start || lab_die "relay-dataplane did not start: $(tail -n 3 "$LAB_DIR/dataplane.log")"
		lab_controlplane_start
	fi
	lab_wait "${LAB_START_SECONDS:-60}" "the relay to answer" lab_ready_or_death && lab_relay_lives ||
		lab_die "the relay did not become ready"
	[ "$RELAY" = coturn ] || [ -z "${LAB_FRONT_LINES:-}" ] || lab_front_start ||
		lab_die "relay-front did not start: $(tail -n 3 "$LAB_DIR/front.log")"
	[ "$RELAY" = coturn ] || [ -z "${LAB_SERVICES_LINES:-}" ] || lab_services_start
}

# Tells if the TAPs of an earlier dataplane are still there, with their addresses.
lab_taps_kept() { [ -n "$(ip -n "$LAB_NAME-$LAB_RELAY_SPACE" -4 address show relay0)" ]; }

# The far end of a TAP port's wire is a Linux interface: bridge it to the veth that leads away. The
# relay's addresses sit on the exception TAP.
lab_tap_wires() {
	# A bridge stands for a wire, so the relay's firewall must not see its frames. Without br_netfilter it never does.
	lab_in "$LAB_RELAY_SPACE" sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables=0
	lab_tap_wire 0
	if [ -n "${LAB_SITE:-}" ]; then
		lab_site_address relay0
	else
		lab_tap_wire 1
		lab_relay_addresses relay0 relay1
	fi
}

lab_tap_wire() { # NUMBER
	lab_ip "$LAB_RELAY_SPACE" "link add b$1 type bridge" "link set r$1 master b$1" "link set t$1 master b$1" \
		"link set b$1 up" "link set t$1 up" "link set relay$1 up"
}

# memif leads to another process: testpmd carries the frames between it and the veth.
lab_memif_wires() {
	local i
	for i in 0 1; do
		ip -n "$NS_RELAY" link set r$i promisc on
	done
	lab_spawn testpmd relay dpdk-testpmd --no-huge -m 256 --no-shconf --no-pci --no-telemetry \
		--vdev="net_memif0,role=client,id=0,socket=$LAB_DIR/memif0.sock,socket-abstract=no" \
		--vdev="net_memif1,role=client,id=0,socket=$LAB_DIR/memif1.sock,socket-abstract=no" \
		--vdev=net_af_packet0,iface=r0 --vdev=net_af_packet1,iface=r1 \
		-- --forward-mode=io --portmask=0xf --portlist=0,2,1,3 --auto-start --total-num-mbufs=8192 --stats-period=5
	for i in 0 1; do
		ip -n "$NS_RELAY" link set relay$i up
	done
	lab_taps_kept || lab_relay_addresses relay0 relay1
}

# ---- beginning and end ----

lab_capture() {
	if [ -n "$LAB_NETWORKS" ]; then
		lab_spawn capture-core core tcpdump -U -n -i any -w "$LAB_DIR/core.pcap"
		lab_wait 10 tcpdump test -s "$LAB_DIR/core.pcap"
		return
	fi
	lab_spawn capture-client client tcpdump -U -n -i c0 -w "$LAB_DIR/client.pcap"
	lab_spawn capture-peer peer tcpdump -U -n -i p0 -w "$LAB_DIR/peer.pcap"
	lab_wait 10 tcpdump test -s "$LAB_DIR/client.pcap" -a -s "$LAB_DIR/peer.pcap"
}

lab_up() {
	[ "$(id -u)" = 0 ] || lab_die "namespaces need root"
	lab_names
	trap lab_exit EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM HUP
	if [ -n "$LAB_NETWORKS" ]; then
		lab_networks
	elif [ -n "${LAB_SITE:-}" ]; then
		lab_site_network
		[ -z "$CAPTURE" ] || lab_capture
		lab_site_start
		return
	else
		lab_network
	fi
	lab_configure
	[ -z "$CAPTURE" ] || lab_capture
	lab_relay_start
	local number
	for ((number = 2; number <= LAB_RELAYS; number++)); do
		(
			trap - EXIT
			[[ ${LAB_FEDERATION_LINES:-} != *"mode = open"* ]] || LAB_FEDERATION_LINES+=$'\n'"seed = $(lab_relay_key) $RELAY4"
			lab_further_relay "$number"
			lab_configure
			lab_relay_start
		) || exit 1
	done
}

# For a person who looks at a failure.
lab_report() {
	local log
	for log in "$LAB_DIR"/*.log "$LAB_DIR"/relay?/*.log; do
		[ -s "$log" ] || continue
		echo "---- ${log##*/} (last 60 lines) ----"
		tail -n 60 "$log"
	done >&2
	if [ "$RELAY" != coturn ] && lab_alive controlplane; then
		echo "---- relayctl stats ----" >&2
		timeout 5 "$LAB_BIN/relayctl" -s "$LAB_CONTROL" stats >&2 || true
	fi
	if [ -n "$CAPTURE" ]; then
		lab_say "captures: $(echo "$LAB_DIR"/*.pcap); logs and configuration beside them"
	else
		lab_say "CAPTURE=1 keeps captures of both sides, KEEP=1 the logs"
	fi
}

lab_stop_all() {
	local file name
	for file in "$LAB_DIR"/*.pid; do
		[ -e "$file" ] || continue
		name=${file##*/}
		lab_stop "${name%.pid}" 2>/dev/null || true
	done
}

lab_down() {
	local pid file folder
	# The command of `scripts/lab with` goes first: it would take the end of the relay for a failure.
	lab_stop with 2>/dev/null || true
	for folder in "$LAB_DIR"/relay?/; do
		[ ! -d "$folder" ] || (LAB_DIR=${folder%/} && lab_stop_all)
	done
	lab_stop_all
	# Whatever else was started in the namespaces, which nobody else can be in.
	for pid in $(lab_inhabitants); do
		[ "$pid" = "$$" ] || kill -KILL "$pid" 2>/dev/null || true
	done
	for file in "/run/netns/$LAB_NAME"-*; do
		[ ! -e "$file" ] || echo "netns delete ${file##*/}"
	done | ip -force -batch - 2>/dev/null || true
}

# The processes in this lab's namespaces. (`ip netns pids` looks through all processes for each one.)
lab_inhabitants() {
	local spaces
	spaces=$(stat -Lc %i "/run/netns/$LAB_NAME"-* 2>/dev/null | paste -sd'|') || return 0
	[ -z "$spaces" ] || stat -Lc '%i %n' /proc/[0-9]*/ns/net 2>/dev/null |
		sed -nE "s#^($spaces) /proc/([0-9]+)/ns/net#\\2#p"
}

# A daemon that ended unasked, or what a sanitizer build found, fails whatever ran in the lab.
lab_daemons_well() {
	local name logs
	for name in dataplane controlplane front services turnserver wire routes relay{2..9}/{dataplane,controlplane,front,services}; do
		if [ -e "$LAB_DIR/$name.pid" ] && ! lab_running "$(<"$LAB_DIR/$name.pid")"; then
			lab_say "$name ended by itself"
			return 1
		fi
	done
	logs=$(grep -ls -E '(ERROR|WARNING): [A-Za-z]+Sanitizer|runtime error:' "$LAB_DIR"/*.log "$LAB_DIR"/relay?/*.log || true)
	[ -z "$logs" ] || lab_say "a sanitizer has reported in $logs"
	[ -z "$logs" ]
}

lab_exit() {
	local status=$?
	trap '' INT TERM HUP
	trap - EXIT
	if [ $status = 0 ]; then
		lab_daemons_well || status=1
	elif [ $status != 77 ] && [ $status != 130 ]; then
		lab_daemons_well || true # it names a daemon that died, which may be the cause
	fi
	if [ $status != 0 ] && [ $status != 77 ] && [ $status != 130 ] && [ -z "${LAB_QUIET:-}" ]; then
		lab_report
	fi
	lab_down
	# Leaks are told at the end of the process.
	if [ $status = 0 ] && ! lab_daemons_well; then
		status=1
		lab_report
	elif [ $status != 0 ] && [ $status != 77 ] && [ $status != 130 ]; then
		lab_daemons_well || true
	fi
	if [ -n "$KEEP" ] || { [ -n "$CAPTURE" ] && [ $status != 0 ]; }; then
		lab_say "kept $LAB_DIR"
	else
		rm -rf "$LAB_DIR"
	fi
	exit $status
}

# Removes what labs left whose process is gone (killed with -9). Only names this file makes.
lab_sweep() {
	local path name owner pid
	for path in /run/netns/brlab*-*; do
		[ -e "$path" ] || continue
		name=${path##*/}
		owner=${name#brlab}
		owner=${owner%%-*}
		! lab_running "$owner" || continue
		for pid in $(ip netns pids "$name" 2>/dev/null); do
			kill -KILL "$pid" 2>/dev/null || true
		done
		ip netns delete "$name" 2>/dev/null || true
	done
	for path in /tmp/brlab*.*; do
		[ -d "$path" ] || continue
		name=${path##*/brlab}
		lab_running "${name%%.*}" || [ -e "$path/client.pcap" ] || [ -e "$path/core.pcap" ] || rm -rf "$path"
	done
}
