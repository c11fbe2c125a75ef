#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# relayctl as a person without a running relay meets it: usage errors say what is wrong and exit 2,
# an unreachable control plane says what to do and exits 3, `config check` names file and line. Needs
# no namespaces.
# shellcheck disable=SC2154 # person.sh sets program, dir and failed
. "$(dirname "$0")/../relaycall/person.sh" relayctl
umask 077

expect 0 "usage: relayctl" --help
expect 0 "relayctl " --version
expect 2 "no verb given"
expect 2 "unknown verb: stat" stat
expect 2 "option not understood" --colour status
expect 2 "option not understood" status -s
expect 2 "unexpected word: now" status now
expect 2 "not valid for this command: status" status --wait
expect 2 "not valid for this command: drain" drain -n 3
expect 2 "not valid for this command: drain" drain --check
expect 2 "unexpected word: now" reload now
expect 2 "--deadline needs a number of seconds" drain --deadline soon
expect 2 "--deadline needs a number of seconds" drain --deadline -1
expect 2 "--deadline needs a number of seconds" drain --deadline 4294968
expect 2 "-n needs" top -n x
expect 2 "-d needs" top -d 0
expect 2 "-d needs" top -d nan
expect 2 "expected: relayctl guard block PREFIX" guard block
expect 2 "expected: relayctl guard allow PREFIX" guard 192.0.2.0/24
expect 2 "expected: relayctl guard allow PREFIX" guard forbid 192.0.2.0/24
expect 2 "unexpected word: 192.0.2.2" guard block 192.0.2.1 192.0.2.2
expect 2 "the name of the user or the tenant is empty" guard block user "" tenant acme
expect 2 "the name of the user or the tenant is empty" guard block user alice tenant ""
expect 2 "a number from 0 to 9" site tolerate 10
expect 2 "--password is missing" probe localhost --user alice
expect 2 "a word is missing after: turn" service turn
expect 2 "not valid for this command: guard" guard --wait
for prefix in 192.0.2.1/24 192.0.2.0/33 192.0.2 2001:db8::1/64 example.org 192.0.2.0-192.0.2.9 ""; do
	expect 2 "\"$prefix\" is not a prefix; expected" -s "$dir/control.sock" guard block "$prefix"
done
expect 2 "store backup FOLDER" store backup
expect 2 "expected: relayctl store check" store check now
mkfifo "$dir/pipe"
for verb in "setup --replace --external none" "store restore $dir --replace"; do
	expect 1 "$dir/pipe is not a regular file: name another file with --file" $verb --file "$dir/pipe"
	[ -p "$dir/pipe" ] || wrong "relayctl $verb has replaced a pipe"
done
expect 2 "--replace is not valid for this command: store backup" store backup "$dir/x" --replace
expect 1 "cannot open $dir/x" store restore "$dir/x"
expect 2 "expected: relayctl credential NAME" credential
expect 2 "expected: relayctl credential NAME" credential alice bob
expect 2 "--lifetime needs a number of seconds" credential alice --lifetime 0
expect 2 "expected: relayctl report" report one two
expect 1 "File exists; name another file" report "$dir"
expect 2 "expected: relayctl image install FILE" image install
expect 2 "expected: relayctl image install FILE" image update FILE
expect 2 "--no-restart is not valid for this command: image" image --no-restart
expect 1 "does not run from the appliance's disk image" image install /dev/null
expect 2 "not valid for this command: setup" setup --lifetime 60
expect 2 "not valid for this command: status" status --file "$dir/x"
expect 2 "--external can be given twice" setup --external 1 --external 2 --external 3
expect 1 "--external 1.2.3 is not an address" setup --external 1.2.3
expect 1 "there is no interface nowhere0" setup nowhere0 --external none
expect 2 "config check [FILE]" config
expect 2 "config import COTURN-FILE" config import
expect 2 "config check [FILE]" config test "$dir/x"
expect 2 "config check [FILE]" config check a b
# Without a file, it checks the installed one, which this machine may or may not have.
[ "$("$program" config check 2>&1)" = "$("$program" config check /etc/blindrelay/blindrelay.conf 2>&1)" ] ||
	wrong "config check without a file does not check the installed one"

expect 3 "is relay-controlplane running" -s "$dir/control.sock" status
for verb in stats top ports workers drain undrain reload guard "guard block 192.0.2.0/24"; do
	expect 3 "no socket at $dir/control.sock" -s "$dir/control.sock" $verb
done
expect 3 "is too long for a socket" -s "$(printf '/%0120d' 0)" status
touch "$dir/file"
expect 3 "no program listens at" -s "$dir/file" status
expect 0 "relay-controlplane  not reachable" -s "$dir/control.sock" version
expect 0 '"relayctl":' -s "$dir/control.sock" version -j

good=$dir/good.conf
printf '%s\n' '[dataplane]' 'port = af_xdp:eth0' '[address]' 'listen = 192.0.2.1' \
	'[turn]' 'auth = static' 'user = alice:wonderland' >"$good"
expect 0 "$good: ok: relay, 1 port, 1 worker, 1 address, auth static" config check "$good"
expect 0 '"ok": true' -j config check "$good"
{ cat "$good"; printf '%s\n' '[front]' 'enabled = yes' "certificate = $dir/none.pem $dir/none.key"; } >"$dir/front.conf"
expect 0 "warning: [front] certificate: cannot read $dir/none.pem: No such file" config check "$dir/front.conf"
expect 0 "\"[front] certificate: cannot read $dir/none.pem" -j config check "$dir/front.conf"
expect 1 "users log in with their own passwords" credential alice --file "$good"
sed 's/^auth = .*/auth = rest/; s/^user = .*/secret = 0123456789abcdef/' "$good" >"$dir/rest.conf"
expect 0 ":alice -w " credential alice --file "$dir/rest.conf"
expect 0 ":Anna O'\\''Hara' -w " credential "Anna O'Hara" --file "$dir/rest.conf"
expect 1 "cannot open" credential alice --file "$dir/none.conf"

sed 's/^port = .*/&\ncolour = red/' "$good" >"$dir/unknown.conf"
expect 1 "$dir/unknown.conf:3: [dataplane] colour: unknown key; expected port, workers" \
	config check "$dir/unknown.conf"
expect 1 '"ok": false' -j config check "$dir/unknown.conf"
sed 's/192.0.2.1/192.0.2.256/' "$good" >"$dir/address.conf"
expect 1 "$dir/address.conf:4: [address] listen: \"192.0.2.256\" is not an IP address" config check "$dir/address.conf"
printf '%s\n' '[peers]' 'allow = 10.0.0.0/33' >>"$good"
expect 1 "$good:9: [peers] allow: \"10.0.0.0/33\" is not a valid range" config check "$good"
sed -i 's/33/8/' "$good"
expect 0 "warning: [peers] allow opens 10.0.0.0-10.255.255.255" config check "$good"
chmod 644 "$good"
expect 1 "$good: holds a secret and everybody may read it" config check "$good"
expect 1 "$dir/none.conf: cannot open: No such file" config check "$dir/none.conf"

# The manual has an entry for each usage of the help, and no other. Only the appliance runs `image keep`.
plain() { tr -d '[].' | tr '|[:upper:]' ' [:lower:]' | tr -s ' ' | sed 's/ $//' | sort; }
diff <({ "$program" --help | sed -z 's/\n \{8\}\[/ [/g' | sed -n 's/^  \([a-z]\)/\1/p' | sed 's/  .*//'; echo image keep; } | plain) \
	<(sed -n 's/^\.It Cm //p' man/relayctl.8 | sed -E 's/Fl /-/g; s/\<(Cm|Ar|Op|Oo|Oc)\>//g' | plain) ||
	wrong "the verbs of --help (<) and of relayctl.8 (>) differ"

# An answer that could not be written is not success.
for verb in --help version; do
	"$program" -s "$dir/control.sock" $verb >/dev/full 2>/dev/null && {
		echo "relayctl $verb >/dev/full: expected a failure"
		failed=1
	}
done
exit $failed
