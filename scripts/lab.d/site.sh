# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# shellcheck disable=SC2034  # lab.sh reads what is set here
# What lab.sh draws when LAB_SITE is set: a site of that many relays with one key. Sourced by lab.sh.
#
#   client 11.0.0.2 ==+                 +== r0  relay   r1 ==+
#                     +== router (.254) +== r0  relay2  r1 ==+== bridge b0 in the namespace "back"
#   peer   11.0.1.2 ==+     BIRD        +== r0  relay3  r1 ==+
#                                   11.0.8.N, 2a00:b10c:8::N    10.0.7.N
#
# The entrances are ENTRANCE4 and ENTRANCE6, and the router spreads flows over the relays that announce them. The home
# addresses are HOME4 and HOME6. Each relay runs its four daemons, and BIRD and keepalived with the files that the
# packages bring. Relay 1 has its files in LAB_DIR, the others in LAB_DIR/relayN.
#
#   LAB_SITE=3                2 to 8 relays
#   LAB_SITE_LINES            further lines for each relay, with their section headers. @N@ is the relay's number, @DIR@ its folder
#   LAB_SITE_LINES_2          the same for relay 2 alone
#   LAB_SITE_OSDS=1           the relays share their store in a Ceph with that many OSDs, at 10.0.7.100 in the namespace "ceph"
#   LAB_SITE_GROUPS=8         placement groups of its pool
#   LAB_SITE_DELAY=1          [address] entrance-delay
#   LAB_SITE_KEEPALIVED=no    no machine gets the home addresses
#   LAB_SITE_BFD=300          ms between BFD packets
#   LAB_PORT=tap              BGP, BFD and TCP pass through the dataplane, as with a pci port; needs LAB_SITE_KEEPALIVED=no

ENTRANCE4=11.0.9.1 ENTRANCE6=2a00:b10c:9::1 HOME4=11.0.8.100 HOME6=2a00:b10c:8::100
ROUTER4=11.0.8.254 ROUTER6=2a00:b10c:8::254

# lab_site_relay N: what follows is about that relay, within a subshell.
lab_site_relay() {
	LAB_SITE_NUMBER=$1 LAB_DIR=$LAB_SITE_DIR LAB_RELAY_SPACE=relay RELAY4=11.0.8.$1 RELAY6=2a00:b10c:8::$1
	[ "$1" = 1 ] || LAB_DIR+=/relay$1 LAB_RELAY_SPACE+=$1
	mkdir -p "$LAB_DIR"
	lab_files
	# An upgrade in the lab points this link at other programs.
	[ ! -e "$LAB_DIR/programs" ] || LAB_BIN=$LAB_DIR/programs
}

# lab_site_attach NS INTERFACE ADDRESS/LENGTH: connects a namespace to the back network.
lab_site_attach() {
	lab_wire "$1" "$2" back "to-$1"
	lab_ip back "link set to-$1 master b0"
	lab_address "$1" "$2" "$3"
}

lab_site_host() { # NS INTERFACE NUMBER-OF-NETWORK
	lab_namespace "$1"
	lab_wire "$1" "$2" router "to-$1"
	lab_address router "to-$1" "11.0.$3.1/24" "2a00:b10c:$(($3 + 1))::1/64"
	lab_address "$1" "$2" "11.0.$3.2/24" "2a00:b10c:$(($3 + 1))::2/64"
	lab_ip "$1" "route add default via 11.0.$3.1" "route add default via 2a00:b10c:$(($3 + 1))::1"
}

lab_site_address() { # INTERFACE
	lab_address "$LAB_RELAY_SPACE" "$1" "$RELAY4/24" "$RELAY6/64"
	lab_ip "$LAB_RELAY_SPACE" "route add default via $ROUTER4" "route add default via $ROUTER6"
}

lab_site_plug() {
	local space=$LAB_RELAY_SPACE
	lab_namespace "$space"
	lab_in "$space" sysctl -qw "net.ipv4.ip_local_reserved_ports=$LAB_RELAY_PORTS" net.ipv4.ip_forward=0
	lab_wire "$space" r0 router "to-$space"
	lab_ip router "link set to-$space master b0"
	if [ "$LAB_PORT" = tap ]; then
		lab_in "$space" sysctl -qw net.ipv4.conf.all.arp_ignore=1 # only the TAP answers for its address
	else
		lab_site_address r0
	fi
	lab_site_attach "$space" r1 "10.0.7.$LAB_SITE_NUMBER/24"
}

lab_site_bird() { # NAME NS
	lab_spawn "$1" "$2" bird -f -c "$LAB_DIR/$1.conf" -s "$LAB_DIR/$1.ctl"
}

lab_site_router() {
	local n
	{
		echo "router id $ROUTER4; log stderr all; protocol device {}"
		echo "protocol bfd { interface \"*\" { interval $LAB_SITE_BFD ms; multiplier 3; }; }"
		printf 'protocol kernel { ipv%s { export all; }; merge paths on; }\n' 4 6
		echo "template bgp relay { local as 65000; bfd on; passive; error wait time 1, 1; }"
		for ((n = 1; n <= LAB_SITE; n++)); do
			echo "protocol bgp from relay { neighbor 11.0.8.$n as 65001; ipv4 { import all; export none; }; }"
			echo "protocol bgp from relay { neighbor 2a00:b10c:8::$n as 65001; ipv6 { import all; export none; }; }"
		done
	} >"$LAB_DIR/router.conf"
	lab_site_bird router router
}

lab_site_network() {
	local n
	[[ $LAB_SITE = [2-8] ]] || lab_die "LAB_SITE=$LAB_SITE: expected 2 to 8 relays"
	hash bird keepalived || lab_die "a site needs BIRD and keepalived: make site-dependencies"
	LAB_SITE_DIR=$LAB_DIR LAB_ONE_SEGMENT=1
	: "${LAB_SITE_DELAY:=1}" "${LAB_SITE_BFD:=300}" "${LAB_SERVICES_LINES=enabled = yes}"
	: "${LAB_FRONT_LINES=$(printf '%s\n' 'enabled = yes' 'metrics = 127.0.0.1:9478')}"
	export LAB_SITE LAB_SITE_DIR LAB_SITE_BFD ENTRANCE4 ENTRANCE6 HOME4 HOME6 LAB_SERVICES_LINES LAB_FRONT_LINES
	lab_namespace router
	lab_namespace back
	lab_in router sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	# Hashes addresses, protocol and ports. Policy 1 would take the sender's own hash, which TCP changes at each timeout.
	lab_in router sysctl -qw net.ipv{4,6}.fib_multipath_hash_fields=0x37 net.ipv{4,6}.fib_multipath_hash_policy=3
	lab_in router sysctl -qew net.bridge.bridge-nf-call-ip{,6}tables=0
	# A bridge without an address of its own would take that of a port, and lose it with the port.
	lab_ip router "link add b0 address 02:00:00:00:08:fe type bridge mcast_snooping 0" "link set b0 up"
	lab_ip back "link add b0 type bridge" "link set b0 up"
	lab_address router b0 $ROUTER4/24 $ROUTER6/64
	lab_site_host client c0 0
	lab_site_host peer p0 1
	for ((n = 1; n <= LAB_SITE; n++)); do
		(lab_site_relay "$n" && lab_site_plug)
	done
	lab_site_relay 1
	lab_site_router
}

# Prints a file of the packages with the lab's addresses.
lab_site_sample() {
	sed -e "s/192\.0\.2\.11\b/$RELAY4/; s/192\.0\.2\.10\b/$HOME4/; s/192\.0\.2\.1\b/$ROUTER4/" \
		-e "s/2001:db8::11\b/$RELAY6/; s/2001:db8::10\b/$HOME6/; s/2001:db8::1\b/$ROUTER6/" \
		-e "s/eth0/r0/; s/log syslog/log stderr/; s/interval 300 ms/interval $LAB_SITE_BFD ms/" \
		-e "s/hold time 9/hold time $((LAB_SITE_BFD > 1000 ? 90 : 9))/" \
		-e "s|/usr/bin/relayctl|$LAB_BIN/relayctl -s $LAB_CONTROL|; /enable_script_security/d" "$LAB_ROOT/scripts/packaging/site/$1"
}

lab_site_configure() {
	local own=LAB_SITE_LINES_$LAB_SITE_NUMBER lines n
	lab_configure
	lines=$(printf '%s\n' '[address]' "listen = $ENTRANCE4 entrance" "listen = $ENTRANCE6 entrance" "listen = $HOME4 home" \
		"listen = $HOME6 home" "entrance-delay = $LAB_SITE_DELAY" "${LAB_SITE_LINES:-}" "${!own:-}")
	[[ ${LAB_REGISTRATION_LINES:-}$lines = *keepalive* ]] || lines+=$'\n[registration]\nkeepalive = 3'
	for ((n = 1; n <= LAB_SITE; n++)); do
		lines+=$'\n[address]\n'"machine = 11.0.8.$n 2a00:b10c:8::$n"
	done
	lines=${lines//@N@/$LAB_SITE_NUMBER}
	echo "${lines//@DIR@/$LAB_DIR}" >>"$LAB_CONFIG"
	lab_site_sample bird.conf >"$LAB_DIR/bird.conf"
	lab_site_sample keepalived.conf >"$LAB_DIR/keepalived.conf"
	[ "$LAB_SITE_NUMBER" = 1 ] || cp -p "$LAB_SITE_DIR/state/node.key" "$LAB_DIR/state/"
	[ -n "${LAB_SITE_OSDS:-}" ] || return 0
	printf '%s\n' '[store]' "rados = $LAB_SITE_DIR/ceph.conf site" >>"$LAB_CONFIG"
	[ "$LAB_SITE_NUMBER" = 1 ] ||
		lab_in "$LAB_RELAY_SPACE" "$LAB_BIN/relayctl" store join - --file "$LAB_CONFIG" <"$LAB_SITE_DIR/state-store/chain" >/dev/null
}

# Starts FRR, on a machine whose BIRD has been stopped. Its user needs a folder outside of the lab's closed one.
lab_site_frr() {
	lab_site_sample frr.conf >"$LAB_DIR/frr.conf"
	# shellcheck disable=SC2016  # the inner shell expands them
	lab_spawn frr "$LAB_RELAY_SPACE" unshare --mount sh -ec '
		for folder in /run /var/tmp /etc/frr; do mount -t tmpfs tmpfs $folder; done
		install -d -o frr -g frr /run/frr
		touch /etc/frr/vtysh.conf
		for daemon in zebra bfdd bgpd; do /usr/lib/frr/$daemon --daemon --config_file /dev/null; done
		vtysh --inputfile "$0"' "$LAB_DIR/frr.conf"
}

lab_site_keepalived() {
	rm -f "$LAB_DIR"/{keepalived,vrrp}.own-pid
	lab_spawn keepalived "$LAB_RELAY_SPACE" keepalived --dont-fork --log-console --no-syslog --vrrp -f "$LAB_DIR/keepalived.conf" \
		--pid "$LAB_DIR/keepalived.own-pid" --vrrp_pid "$LAB_DIR/vrrp.own-pid"
}

# Starts a machine, also after lab_site_kill.
lab_site_boot() {
	lab_ip "$LAB_RELAY_SPACE" "link set r1 up"
	lab_ip router "link set to-$LAB_RELAY_SPACE master b0"
	lab_site_bird bird "$LAB_RELAY_SPACE"
	lab_relay_start
	[ "${LAB_SITE_KEEPALIVED:-}" = no ] || lab_site_keepalived
}

# Cuts a machine's power. It falls silent before its programs end, so none of them says goodbye.
lab_site_kill() {
	local pid
	lab_ip router "link set to-$LAB_RELAY_SPACE nomaster"
	lab_ip "$LAB_RELAY_SPACE" "link set r1 down"
	rm -f "$LAB_DIR"/{dataplane,controlplane,front,services,bird,keepalived}.pid
	for pid in $(ip netns pids "$LAB_NAME-$LAB_RELAY_SPACE"); do
		kill -KILL "$pid" 2>/dev/null || true
	done
	lab_wait 10 "the machine's programs to end" lab_site_is_empty
	rm -f "$LAB_DIR"/run/*.sock
	printf '%s\n' "link delete entrance"{0,-rank{0..3}} "address delete $HOME4/32 dev r0" "address delete $HOME6/128 dev r0" |
		ip -n "$LAB_NAME-$LAB_RELAY_SPACE" -force -batch - 2>/dev/null || true
}

lab_site_is_empty() { [ -z "$(ip netns pids "$LAB_NAME-$LAB_RELAY_SPACE")" ]; }

lab_site_is_announced() {
	[ "$({ lab_in router ip route show $ENTRANCE4 && lab_in router ip -6 route show $ENTRANCE6; } | grep -c via)" = $((2 * LAB_SITE)) ]
}

lab_site_ceph() {
	hash ceph ceph-mon ceph-osd || lab_die "this site needs Ceph: make site-dependencies"
	lab_namespace ceph
	lab_site_attach ceph e0 10.0.7.100/24
	lab_spawn ceph ceph env "TMPDIR=$LAB_DIR" /usr/bin/python3 "$LAB_ROOT/tests/system/fixtures/ceph.py" 10.0.7.100 "$LAB_SITE_OSDS" "$LAB_DIR/ceph.conf"
	lab_wait 180 Ceph lab_site_has_ceph && lab_alive ceph || lab_die "Ceph did not start: $(tail -n 3 "$LAB_DIR/ceph.log")"
}

lab_site_has_ceph() { [ -e "$LAB_DIR/ceph.conf" ] || lab_gone "$(<"$LAB_DIR/ceph.pid")"; }

lab_site_start() {
	local n pids=()
	[ -z "${LAB_SITE_OSDS:-}" ] || lab_site_ceph
	lab_site_configure
	lab_site_boot
	[ -z "${LAB_SITE_OSDS:-}" ] || lab_wait 60 "the store in Ceph" test -s "$LAB_DIR/state-store/member" ||
		lab_die "the first relay does not reach Ceph"
	for ((n = 2; n <= LAB_SITE; n++)); do
		(trap - EXIT && lab_site_relay "$n" && lab_site_configure && lab_site_boot) &
		pids+=($!)
	done
	for n in "${pids[@]}"; do
		wait "$n" || exit 1
	done
	lab_wait 30 "the router to learn the entrances" lab_site_is_announced || lab_die "the site did not come up"
	[ "${LAB_SITE_KEEPALIVED:-}" = no ] ||
		lab_wait 30 "a holder of the home address" lab_in client ping -c 1 -W 0.2 $HOME4 || lab_die "the site did not come up"
}

# lab_site_far LINES: starts a relay with a key of its own outside of the site, at 11.0.2.2. LINES are those of its [federation].
lab_site_far() {
	lab_site_host far r0 2
	LAB_DIR=$LAB_SITE_DIR/relay9 LAB_RELAY_SPACE=far RELAY4=11.0.2.2 RELAY6=2a00:b10c:3::2
	LAB_FEDERATION_LINES=$1
	lab_files
	lab_configure
	lab_relay_start
}

# Stands in for systemd on a machine of the site. It knows `restart UNIT...` and `--quiet is-active UNIT`.
lab_site_systemctl() {
	local unit
	[ "$2" != is-failed ] || return
	[ "$1" = restart ] || { lab_alive "${3#relay-}" && return; } || return
	for unit in "${@:2}"; do
		lab_stop "${unit#relay-}"
	done
	lab_site_relay "$LAB_SITE_NUMBER"
	for unit in "${@:2}"; do
		"lab_${unit#relay-}_start" || return
	done
}
