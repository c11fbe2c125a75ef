#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# A configuration as people type it: what the programs say about it. Needs no network.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. scripts/lab.d/wait.sh
bin=$PWD/${LAB_BIN:-build/bin}
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill $pid 2>/dev/null; rm -rf "$dir"' EXIT
umask 077
failed=0

wrong() {
	echo "$*"
	failed=1
}

# configure FILE LINES-OF-[turn]
configure() {
	printf '[node]\nrun = %s\nstate = %s\n[dataplane]\nport = af_xdp:eth0\n[address]\nlisten = 192.0.2.1\n[turn]\n%b\n' \
		"$dir" "$dir" "$2" >"$1"
}

said() { grep -q "$1" "$dir/log"; }
waits_or_ended() { said "waiting for the dataplane" || ! kill -0 "$pid"; }

# What `config check` warns of is in the log, too, as soon as the control plane starts. No user is named there.
test_the_log_has_the_warnings() {
	configure "$dir/short.conf" 'auth = static\nuser = wilhelmina:short'
	"$bin/relay-controlplane" -c "$dir/short.conf" 2>"$dir/log" &
	pid=$!
	lab_wait 20 "the control plane to wait for the dataplane" waits_or_ended || wrong "$(cat "$dir/log")"
	kill $pid
	wait $pid
	pid=
	said "warning: \[turn\] user number 1 has a password" || wrong "no warning in the log: $(cat "$dir/log")"
	! said wilhelmina || wrong "the log names a user"
}

test_show_tells_what_was_understood() {
	configure "$dir/typed.conf" 'Auth = rest\nsecret = "a secret of 25 characters";\nmax_lifetime = 20m'
	"$bin/relayctl" config show "$dir/typed.conf" >"$dir/log" 2>&1 || wrong "config show fails"
	said "^max-lifetime = 1200$" && said "^# secret = (not shown, 25 bytes)$" || wrong "config show: $(cat "$dir/log")"
	"$bin/relayctl" -j config show "$dir/typed.conf" >"$dir/log" 2>&1
	/usr/bin/python3 -c 'import json, sys; sys.exit(json.load(sys.stdin)["turn"]["secret"] != [{"bytes": 25}])' <"$dir/log" ||
		wrong "config show -j: $(cat "$dir/log")"
}

test_a_file_from_windows_is_read() {
	configure "$dir/plain.conf" 'auth = static\nuser = b\xc3\xb6b:a password'
	iconv -f UTF-8 -t UTF-16 "$dir/plain.conf" >"$dir/utf16.conf"
	"$bin/relayctl" config show "$dir/utf16.conf" >"$dir/log" 2>&1
	said "^# user = böb:(not shown, 10 bytes)$" || wrong "a file in UTF-16: $(cat "$dir/log")"
}

test_the_log_has_the_warnings
test_show_tells_what_was_understood
test_a_file_from_windows_is_read
exit $failed
