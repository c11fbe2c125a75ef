#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# relaycall as a person without a network meets it: usage errors say what is wrong and exit 2, the
# identity file is made once, kept to its owner, and refused when it is damaged. Needs no namespaces.
# shellcheck disable=SC2154 # person.sh sets program, dir and failed
. "$(dirname "$0")/person.sh" relaycall

expect 0 "usage: relaycall" --help
expect 0 "relaycall " --version
expect 2 "no verb given"
expect 2 "unknown verb: cal" cal
expect 2 "option not understood: --colour" --colour id
expect 2 "option not understood: --json=1" id --json=1
expect 2 "If it is the name of a file, put ./ before it" send X -photo.jpg
expect 2 "the value of this option is missing: --text" send X --text
expect 2 "unexpected word: now" id now
expect 2 "unexpected word: now" listen now
expect 2 "--dir is an option that this command does not take: id" id --dir /tmp
expect 2 "--relay is an option that this command does not take: send" send X --relay 192.0.2.1 --text x
expect 2 "--verbose is an option that this command does not take: mail" mail --timeout 5 -v
expect 2 "does not take: listen" listen --text x
expect 2 "send needs CONTACT" send
expect 2 "either --text TEXT or a FILE" send X
expect 2 "either --text TEXT or a FILE" send X file --text line
expect 2 "only a text message can be sent by address" send X file --by-address
expect 2 "--timeout needs" send X file --timeout 0
expect 2 "--limit needs" listen --limit 1M
expect 2 "--epoch needs" listen --epoch 1
expect 2 "call needs a CONTACT" call
expect 2 "unexpected word: now" call X now
expect 2 "unexpected word: now" answer now
expect 2 "does not take: call" call X --auto
expect 2 "does not take: call" call X --relay 192.0.2.1
expect 2 "does not take: send" send X file --in a.wav
expect 2 "does not take: answer" answer --timeout 5
expect 2 "--relay-after needs" call X --relay-after 1s
expect 2 "--duration needs" call X --duration 0
expect 2 "a name is empty" call X --in ""
expect 2 "leave --relay-after out" call X --relay-only --relay-after 5
expect 2 "leave --relay-after out" call X --hidden --relay-after 5
expect 2 "does not take: answer" answer --hidden
expect 2 "a microphone has no end" call X --hangup-at-end
expect 2 "--device is for" call X --in tone --out none --device hw:0
expect 2 "either --auto or --ask" answer --auto --ask
expect 2 "no terminal for asking" answer
expect 2 "relaycall: " call X --in tone --out none
expect 2 "netcheck needs a RELAY" netcheck
expect 2 "unexpected word: now" netcheck 192.0.2.1 now
expect 2 "does not take: send" send X file --long
for relay in "" 192.0.2.1:0 192.0.2.256 "[::1" a_b:1; do
	expect 2 "--relay needs an address" id --relay "$relay"
	expect 2 "netcheck needs a relay's address" netcheck "$relay"
done
expect 2 "--relay needs an address" id --relay -x
expect 2 "at which other users can reach the relay: 0.0.0.0" id --relay 0.0.0.0
expect 2 "at which other users can reach the relay: [::]:3478" id --relay "[::]:3478"
expect 2 "a relay can have at most four addresses" id --relay a --relay b --relay c --relay d --relay e
expect 2 "--relay-key needs 32 bytes" id --relay-key AAAA
for contact in blindrelay: blindrelay:AQ "blindrelay:AgAAAAAA"; do
	expect 2 "this is not a contact card" send "$contact" --text hello
done
expect 2 'there is no contact "X"' send X --text hello
expect 2 'there is no contact "https://example.org"' send https://example.org --text hello
expect 0 "no letter was sent" sent
[ ! -e "$dir/home" ] || wrong "wrong usage, or a verb that only reads, has made something"

# ---- the identity ----

expect 1 "names no relay yet: relaycall id --relay" id
identity=$dir/home/.config/blindrelay/identity
[ "$(stat -c %a "$identity")" = 600 ] || wrong "the identity has mode $(stat -c %a "$identity")"
[ "$(stat -c %a "$dir/home/.config/blindrelay")" = 700 ] || wrong "the identity's folder is open to others"
expect 2 "no relay is known" listen
seeds=$(grep seed "$identity")
contact=$("$program" id --relay 192.0.2.1 --relay '[2001:db8::1]:5000')
[ "$seeds" = "$(grep seed "$identity")" ] || wrong "noting a relay has changed the identity"
[ "$(stat -c %a "$identity")" = 600 ] || wrong "the identity has mode $(stat -c %a "$identity") after a change"
[ "$("$program" id)" = "$contact" ] || wrong "the contact changes by itself"
[[ $("$program" -j id) == *"\"contact\":\"$contact\""*"\"relays\":[{\"addresses\":[\"192.0.2.1:3478\",\"[2001:db8::1]:5000\"]}]"* ]] || wrong "id -j: $("$program" -j id)"
XDG_CONFIG_HOME=$dir/xdg "$program" id --relay 192.0.2.1 >/dev/null 2>&1
[ -e "$dir/xdg/blindrelay/identity" ] || wrong "XDG_CONFIG_HOME is not looked at"
expect 0 "blindrelay:" --identity "$dir/other" id --relay relay.example.org
[ "$("$program" --identity "$dir/other" id)" != "$contact" ] || wrong "two identities are one"
chmod 640 "$identity"
expect 1 "can be read by others: chmod 600" id
chmod 600 "$identity"
for line in "identity-seed = AAAA" "colour = red" "relay = 1.2.3.4.5" "[section]"; do
	{ cat "$identity"; echo "$line"; } >"$dir/damaged"
	chmod 600 "$dir/damaged"
	# A section alone is no error of its own; what is in it would be.
	[ "$line" != "[section]" ] || echo "relay = a" >>"$dir/damaged"
	expect 1 "not understood" --identity "$dir/damaged" id
done
iconv -t UTF-16 "$identity" >"$dir/damaged"
expect 1 "is not plain text: save it as UTF-8" --identity "$dir/damaged" id
grep -v delivery-seed "$identity" >"$dir/damaged"
expect 1 "lacks its delivery-seed" --identity "$dir/damaged" id
expect 1 "cannot read" --identity "$dir/damaged/below" id
expect 1 "cannot write" --identity /proc/identity id
expect 1 "is not a file" --identity "$dir" id

# One wrong character, anywhere.
wrong_contact=${contact:0:40}$([ "${contact:40:1}" = A ] && echo B || echo A)${contact:41}
expect 2 "this is not a contact card, or the card is incomplete" send "$wrong_contact" --text hello
expect 2 "this is not a contact card, or the card is incomplete" send "${contact%?}" --text hello

# ---- files ----

expect 1 "cannot read $dir/nothing" send "$contact" "$dir/nothing"
expect 1 "is not a file" send "$contact" /dev/null
expect 1 "is the root folder" send "$contact" /
expect 1 "is not a folder" listen --dir "$dir/nothing"
expect 1 "is not a folder" listen --dir "$identity"
expect 2 "cannot be sent with --by-address" send "$contact" --by-address --text "$(head -c 2000 /dev/zero | tr '\0' x)"
# Names are looked up where there is no network.
if [ "$(id -u)" = 0 ] && unshare -n true 2>/dev/null; then
	nowhere=$("$program" --identity "$dir/other" id --relay no-such-host.invalid)
	output=$(unshare -n timeout 20 "$program" --identity "$dir/other" send "$nowhere" --text x 2>&1)
	[ $? = 3 ] && [[ $output == *"cannot be found: no-such-host.invalid"* ]] || wrong "an unknown name: $output"
	[[ $output == *"this card is your own"* ]] || wrong "send to the own card: $output"
	output=$(unshare -n timeout 20 "$program" --identity "$dir/other" send "$contact" --text x 2>&1)
	[ $? = 3 ] && [[ $output == *"there is no route to it from here"* ]] || wrong "send without a network: $output"
	[[ $output != *"your own"* ]] || wrong "send to another card: $output"
	output=$(unshare -n timeout 20 "$program" --identity "$dir/other" call "$nowhere" --in tone --out none 2>&1)
	[[ $output == *"this card is your own"* ]] || wrong "call to the own card: $output"
	output=$(unshare -n timeout 20 "$program" netcheck no-such-host.invalid 2>&1)
	[ $? = 3 ] && [[ $output == *"cannot be found: no-such-host.invalid"* ]] || wrong "netcheck, an unknown name: $output"
	output=$(unshare -n timeout 20 "$program" netcheck 192.0.2.1 2>&1)
	[ $? = 3 ] && [[ $output == *"IPv4            none"*"the relay does not answer"* ]] || wrong "netcheck without a network: $output"
fi

# ---- sound ----

for in in "$dir/nothing.wav" "$identity" "$dir"; do
	expect 1 "$in" call "$contact" --in "$in" --out none
done
expect 1 "$dir/nowhere/out.wav" call "$contact" --in tone --out "$dir/nowhere/out.wav"
expect 1 "cannot write $dir/nowhere/stats" call "$contact" --in tone --out none --stats "$dir/nowhere/stats"
echo "my notes" >"$dir/notes"
for verb in "call $contact" "answer --auto"; do
	expect 1 "$dir/notes holds something other than call statistics" $verb --in tone --out none --stats "$dir/notes"
done
[ "$(cat "$dir/notes")" = "my notes" ] || wrong "--stats has changed a file of somebody else"
expect 1 "$dir/nothing.wav" answer --auto --in "$dir/nothing.wav" --out none

# ---- names that command a terminal ----

# A file name can be somebody else's: an escape sequence, one in a single character (U+009B), and a turned direction.
odd=$'\e[31m\xc2\x9b2J\xe2\x80\xaeä'
expect 1 "cannot read ?[31m??2J???ä: No such file" send "$contact" "$odd"
expect 2 "unexpected word: ?[31m??2J???ä" send "$contact" file "$odd"
expect 0 '/\u001B[31m\u009B2J\u202E\u00E4"' -j --identity "$dir/$odd" id --relay 192.0.2.1
expect 0 '/ä"' -j --identity "$dir/ä" id --relay 192.0.2.1

# ---- tokens ----

expect 2 "token request COUNT FILE" token
expect 2 "token request COUNT FILE" token take a b
expect 2 "needs a number from 1 to 64" token request 65 "$dir/request"
expect 0 "relayctl token issue" token request 3 "$dir/request"
[ "$(stat -c %a "$dir/request.pending")" = 600 ] || wrong "what is kept of a request is open to others"
expect 1 "was not answered yet" token request 3 "$dir/request"
expect 1 "cannot read" token take "$dir/request" "$dir/answer" "$dir/tokens"
echo nonsense >"$dir/answer"
expect 1 "is not the answer to this request" token take "$dir/request" "$dir/answer" "$dir/tokens"
[ -e "$dir/request.pending" ] || wrong "a wrong answer has taken the request away"
expect 1 "cannot read" token count "$dir/tokens"
expect 1 "is not a token file" token count "$dir/answer"

# ---- output that cannot be written ----

"$program" id >/dev/full 2>"$dir/log"
[ $? = 1 ] && grep -q "cannot write the answer" "$dir/log" || wrong "a full disk: $(cat "$dir/log")"
"$program" -j id >/dev/full 2>"$dir/log"
grep -q "No space left on device" "$dir/log" || wrong "the reason of a full disk: $(cat "$dir/log")"
exit $failed
