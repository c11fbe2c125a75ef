#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# relay-upgrade with packages and images, on two played hosts: what it copies, in which order it acts, and when it stops.
# test_site.py runs it on real relays.
set -euo pipefail
upgrade=$(dirname "$0")/../../../scripts/relay-upgrade
dir=$(mktemp -d)
export dir
trap 'rm -rf "$dir"' EXIT
echo first >"$dir/one.deb"
echo second >"$dir/the other.deb"
echo image >"$dir/new.update"

# Runs the command with stand-ins for the host's programs. They note what changes the host.
cat >"$dir/ssh" <<-'END'
	#!/bin/bash
	host=$1
	note() { echo "$host $*" >>"$dir/log"; }
	mktemp() { command mktemp -d "$dir/copy.XXXXXX"; }
	sleep() { :; }
	apt-get() { note "$1" $(command cat "${@:3:2}"); [ -z "${BROKEN:-}" ]; }
	systemctl() { [ "$*" != '--quiet is-active keepalived' ] || has_lost keepalived || return 0
		[ "$1" = restart ] || [ "$1" = reboot ] || return 1; note "$1"; touch "$dir/$host.restarted"; }
	has_lost() { [[ ${LACKS:-} = "$host $1" || ${LOSES:-} = "$1" && -e $dir/$host.restarted ]]; }
	ss() { has_lost bgp || echo "0 0 [2001:db8::11]:179 [2001:db8::1]:$BASHPID  "; }
	cat() {
		case ${1:-} in
		*/boot_id) ls "$dir/$host.restarted" 2>&1 || true ;;
		*/cmdline) [ -n "${BROKEN:-}" ] || cat /boot_id ;;
		*) command cat ;;
		esac
	}
	relayctl() {
		case $* in
		'-j site') probes='"working": "turn tls"'
			! has_lost tls || probes='"working": "turn"'
			! has_lost certainty || probes+=', "pending": "letters"'
			! has_lost letters && [[ ${SICK:-} != *$host* ]]
			echo "{\"fit\": true, \"usable\": true, $probes, \"faults\": $?, \"announced\": true}" ;;
		--version) echo relayctl 1 ;;
		image*) note image $(command cat "$3") ;;
		drain* | undrain | site*) note "$*" ;;
		esac
	}
	eval "$2"
END

# expect EXIT-CODE "ACTION,ACTION..." ARGUMENT...
expect() {
	local code=0 seen
	rm -f "$dir"/*.restarted
	: >"$dir/log"
	"$upgrade" --ssh "bash $dir/ssh" "${@:3}" >"$dir/said" 2>&1 || code=$?
	seen=$(paste -sd, "$dir/log")
	[[ $code = "$1" && $seen = "$2" && -z $(compgen -G "$dir/copy.*") ]] && return
	echo "relay-upgrade ${*:3}: expected exit $1 after '$2' and no copy left; saw exit $code after '$seen'"
	cat "$dir/said"
	exit 1
}

by_packages() { echo "$1 site withdraw,$1 drain --wait --deadline 9,$1 install first second"; }
by_image() { echo "$1 image image,$1 site withdraw,$1 drain --wait,$1 reboot"; }
packages=(--package "$dir/one.deb" --package="$dir/the other.deb" --deadline 9)

expect 0 "$(by_packages a),a restart,$(by_packages b),b restart" "${packages[@]}" a b
BROKEN=1 expect 1 "$(by_packages a),a undrain" "${packages[@]}" a b
expect 0 "$(by_image a),$(by_image b)" --image "$dir/new.update" a b
BROKEN=1 expect 1 "$(by_image a)" --image "$dir/new.update" a b
grep -q 'a runs its previous version again' "$dir/said"
for loss in 'tls:not pass: tls;' 'certainty:not pass: letters;' \
	'letters:letters, TLS' 'keepalived:lacks keepalived;' 'bgp:lacks BGP with [2001:db8::1];'; do
	LOSES=${loss%%:*} expect 1 "$(by_packages a),a restart" --patience 0 "${packages[@]}" a b
	grep -qF "${loss#*:}" "$dir/said"
done
for lack in 'keepalived:keepalived' 'bgp:BGP by IPv6'; do
	LACKS="b ${lack%:*}" expect 1 '' a b
	grep -qF "only a has ${lack#*:}," "$dir/said"
done
SICK=a expect 1 "$(by_packages a),a restart" --patience 0 "${packages[@]}" a b
SICK=ab expect 0 "$(by_packages a),a restart,$(by_packages b),b restart" "${packages[@]}" a b
expect 2 '' a a
expect 2 '' --package "$dir/one.deb" "$dir/the other.deb" a b
expect 2 '' --image "$dir/missing" a b
