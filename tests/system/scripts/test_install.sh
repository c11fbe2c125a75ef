#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
# `make install` into an empty folder: every file is in its place and usable, an edited configuration
# survives the next install, and what is written about the configuration is complete. Needs no
# namespaces; the last part uses a mount namespace of its own.
set -u
cd "$(dirname "$0")/../../.." || exit 1
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
failed=0

wrong() {
	echo "$*"
	failed=1
}

# -o: after a commit make would link the programs again, while other tests run them.
env -u MAKEFLAGS make -s -o programs install DESTDIR="$dir" PREFIX=/usr >"$dir/log" 2>&1 || {
	cat "$dir/log"
	exit 1
}

# ---- places and modes ----

while read -r mode path; do
	[ -f "$dir$path" ] || { wrong "$path was not installed"; continue; }
	[ "$(stat -Lc %a "$dir$path")" = "$mode" ] || wrong "$path has mode $(stat -Lc %a "$dir$path"), expected $mode"
	[ -s "$dir$path" ] || wrong "$path is empty"
done <<-FILES
	755 /usr/sbin/relay-dataplane
	755 /usr/sbin/relay-controlplane
	755 /usr/sbin/relay-front
	755 /usr/sbin/relay-services
	755 /usr/bin/relayctl
	755 /usr/bin/relaycall
	755 /usr/bin/relayload
	644 /usr/share/man/man1/relayload.1
	644 /usr/lib/libendpoint.so
	644 /usr/lib/pkgconfig/endpoint.pc
	644 /usr/include/blindrelay/endpoint/endpoint.h
	644 /usr/include/blindrelay/endpoint/contact.h
	644 /usr/include/blindrelay/endpoint/driver.h
	644 /usr/include/blindrelay/endpoint/tokens.h
	644 /usr/include/blindrelay/endpoint/phone/phone.h
	644 /usr/include/blindrelay/endpoint/phone/phone_driver.h
	644 /usr/include/blindrelay/endpoint/phone/phone_contact.h
	644 /usr/include/blindrelay/endpoint/phone/phone_network.h
	644 /usr/include/blindrelay/endpoint/phone/phone_quality.h
	644 /usr/include/blindrelay/endpoint/resolve.h
	644 /usr/include/blindrelay/endpoint/transfer.h
	644 /usr/include/blindrelay/endpoint/voice/voice.h
	644 /usr/share/doc/blindrelay/examples/hello.c
	644 /usr/share/man/man3/endpoint.3
	644 /usr/share/man/man1/relaycall.1
	644 /usr/share/bash-completion/completions/relaycall
	644 /usr/lib/systemd/system/keepalived.service.d/blindrelay.conf
	644 /usr/lib/systemd/system/relay-dataplane.service
	644 /usr/lib/systemd/system/relay-controlplane.service
	644 /usr/lib/systemd/system/relay-front.service
	644 /usr/lib/systemd/system/relay-services.service
	644 /usr/lib/systemd/system/relay-acme.timer
	644 /usr/lib/systemd/system/relay-acme.service
	644 /usr/lib/systemd/system/relay-acme-challenge.service
	755 /usr/share/blindrelay/acme-certificate
	755 /usr/share/blindrelay/acme-challenge
	755 /usr/share/blindrelay/as-text
	644 /usr/lib/sysusers.d/blindrelay.conf
	644 /usr/share/man/man8/relay-dataplane.8
	644 /usr/share/man/man8/relay-controlplane.8
	644 /usr/share/man/man8/relay-front.8
	644 /usr/share/man/man8/relay-services.8
	644 /usr/share/man/man8/relayctl.8
	644 /usr/share/man/man5/blindrelay.conf.5
	644 /usr/share/bash-completion/completions/relayctl
	644 /usr/lib/sysctl.d/60-blindrelay.conf
	644 /usr/share/doc/blindrelay/blindrelay.conf.sample
	644 /usr/share/blindrelay/monitoring/alerts.yml
	644 /usr/share/blindrelay/monitoring/dashboard.json
	755 /etc/needrestart/restart.d/relay-dataplane.service
	755 /etc/needrestart/restart.d/relay-controlplane.service
	755 /etc/needrestart/restart.d/relay-front.service
	755 /etc/needrestart/restart.d/relay-services.service
	640 /etc/blindrelay/blindrelay.conf
FILES
[ "$(stat -c %a "$dir/etc/blindrelay")" = 750 ] || wrong "/etc/blindrelay is open to everybody"
grep -rlE '@(PREFIX|VERSION)@' "$dir/usr/lib" "$dir/usr/share" "$dir/etc" && wrong "a file still holds @PREFIX@"
[ -z "$(find "$dir/etc" -name '.blindrelay*')" ] || wrong "a temporary configuration was left behind"

relayctl=$dir/usr/bin/relayctl
config=$dir/etc/blindrelay/blindrelay.conf
# A package has the sample's secret, which everybody knows: the relay does not serve with it.
"$relayctl" config check "$config" >"$dir/log" 2>&1 && wrong "a relay would serve with the sample's secret"
grep -q "blindrelay.conf:[0-9]*: \[turn\] secret: still " "$dir/log" || wrong "the sample's secret: $(cat "$dir/log")"
sed -i "s/^secret = .*/secret = $(openssl rand -hex 32)/" "$config"
"$relayctl" config check "$config" >"$dir/log" || { wrong "the sample is refused:"; cat "$dir/log"; }
for program in sbin/relay-dataplane sbin/relay-controlplane sbin/relay-front sbin/relay-services bin/relayctl bin/relaycall bin/relayload; do
	"$dir/usr/$program" --help >/dev/null || wrong "$program --help fails"
done

# ---- a second install ----

echo "# mine" >>"$config"
second=$(DESTDIR=$dir PREFIX=/usr scripts/install-files 2>&1) || wrong "the second install failed"
[[ $second != *"is removed"* ]] || wrong "the second install says that it removes something"
grep -q '^# mine$' "$config" || wrong "the second install replaced an edited configuration"
DESTDIR=$dir PREFIX=usr scripts/install-files >/dev/null 2>&1 && wrong "a relative PREFIX was accepted"
DESTDIR=$dir/local PREFIX=/usr/local scripts/install-files >/dev/null || wrong "PREFIX=/usr/local fails"
grep -q '^ExecStart=/usr/local/sbin/relay-dataplane ' "$dir/local/usr/local/lib/systemd/system/relay-dataplane.service" ||
	wrong "the unit does not follow PREFIX"

# ---- units ----

if command -v systemd-analyze >/dev/null; then
	for unit in "$dir"/usr/lib/systemd/system/relay-*; do
		# Its programs are below DESTDIR.
		sed -E "s,^(Exec(Start|Condition|Reload)=[+]?)/usr,\1$dir/usr," "$unit" >"$dir/${unit##*/}"
	done
	systemd-analyze verify --man=no "$dir"/relay-*.{service,timer} >"$dir/log" 2>&1 || wrong "systemd-analyze verify fails:"
	grep -E '^(/|relay-)' "$dir/log" && failed=1
fi
for unit in "$dir"/usr/lib/systemd/system/relay-{dataplane,controlplane,front,services}.service; do
	for line in Type=notify LimitCORE=0 LimitMEMLOCK=infinity MemorySwapMax=0 NoNewPrivileges=yes ProtectSystem=strict \
		RuntimeDirectory=blindrelay RuntimeDirectoryPreserve=yes; do
		# The folder is root's, and relay-services locks no memory.
		[[ $unit != *-@(front|services).service || $line != RuntimeDirectory* ]] || continue
		[[ $unit != *-services.service || $line != LimitMEMLOCK* ]] || continue
		grep -qx "$line" "$unit" || wrong "$(basename "$unit") lacks $line"
	done
done

# ---- manuals ----

if command -v groff >/dev/null; then
	for page in "$dir"/usr/share/man/man?/*; do
		[ ! -L "$page" ] || { [ -f "$page" ] || wrong "${page##*/} links to no page"; continue; }
		text=$(groff -mandoc -ww -Tutf8 -P-cbou "$page" 2>"$dir/log")
		[ ! -s "$dir/log" ] || wrong "$(basename "$page"): $(cat "$dir/log")"
		[[ $text == *NAME*DESCRIPTION*"SEE ALSO"* ]] || wrong "$(basename "$page") lacks a section"
	done
fi

# The program itself tells which keys there are: an unknown one is answered with the known ones.
for section in node dataplane address turn peers guard registration tokens relays federation front services store letters; do
	printf '[%s]\nno-such-key = 1\n' $section >"$dir/keys.conf"
	keys=$("$relayctl" config check "$dir/keys.conf" 2>&1 | sed -n 's/.*; expected //p' | sed 's/,/ /g; s/ or / /')
	[ -n "$keys" ] || wrong "no keys are told for [$section]"
	sample=$'\n'$(sed -n "/^\[$section\]/,/^\[/p" "$config")
	page=$'\n'$(sed -n "/^.Ss Section $section/,/^.S[sh] /p" "$dir/usr/share/man/man5/blindrelay.conf.5")$'\n'
	for key in $keys; do
		[[ $sample == *$'\n'"$key = "* || $sample == *$'\n'"#$key = "* ]] || wrong "the sample lacks [$section] $key"
		[[ $page == *$'\n'".It Cm $key"$'\n'* ]] || wrong "blindrelay.conf(5) lacks [$section] $key"
	done
done

# Values that the sample shows as defaults are: switching one on changes nothing but its own line.
sed -E 's/^#([a-z-]+ = )/\1/; /^(cores|realm|user|api-key|deny|allow|relay = 192|listen = (10|2001))/d' "$config" >"$dir/defaults.conf"
chmod 600 "$dir/defaults.conf"
"$relayctl" config check "$dir/defaults.conf" >/dev/null || wrong "the sample's defaults are refused"

# ---- completion ----

# complete_of PROGRAM WORD...: what is offered for the last one.
complete_of() {
	local program=$1
	shift
	PATH=$dir/usr/bin:$PATH bash --norc -c '
		. "$1"; program=$2; shift 2
		COMP_WORDS=("$program" "$@") COMP_CWORD=$#
		"_$program" 2>/dev/null
		printf "%s " "${COMPREPLY[@]}"
	' completion "$dir/usr/share/bash-completion/completions/$program" "$program" "$@"
}
complete_words() { complete_of relayctl "$@"; }
verbs=$("$relayctl" --help | sed -n 's/^  \([a-z]\+\).*/\1/p')
[ "$(echo "$verbs" | wc -w)" -ge 9 ] || wrong "relayctl --help lists too few verbs: $verbs"
for verb in $verbs; do
	[[ " $(complete_words "") " == *" $verb "* ]] || wrong "completion does not offer $verb"
done
[ "$(complete_words -s /run/x.sock sta)" = "status stats " ] || wrong "completion of sta: $(complete_words -s /run/x.sock sta)"
[[ $(complete_words drain --) == *--deadline*--wait* ]] || wrong "completion of drain --: $(complete_words drain --)"
[[ $(complete_words setup --) == *--external*--write* ]] || wrong "completion of setup --: $(complete_words setup --)"
[[ $(complete_words setup "") == *lo* ]] || wrong "completion of setup offers no interfaces"
[[ $(complete_words credential alice --) == *--lifetime* ]] || wrong "completion of credential"
[ "$(complete_words config "")" = "check show import reserve release " ] || wrong "completion of config: $(complete_words config "")"
[ "$(complete_words config check "$dir/etc/bli")" = "$dir/etc/blindrelay " ] || wrong "completion of config check"

[ "$(complete_of relaycall "")" = "id contacts name devices call answer room listen send mail sent wake lan token netcheck " ] || wrong "completion of relaycall: $(complete_of relaycall "")"
[[ $(complete_of relaycall -j listen --) == *--dir*--ask* ]] || wrong "completion of relaycall listen --"
[[ $(complete_of relaycall contacts "") == "list add accept show remove privacy hide unhide cover uncover block unblock blocked " ]] || wrong "completion of relaycall contacts: $(complete_of relaycall contacts "")"
[ "$(complete_of relaycall send CONTACT "$dir/etc/bli")" = "$dir/etc/blindrelay " ] || wrong "completion of relaycall send"
# Every option that one of the three tells is known to the other two.
page=$dir/usr/share/man/man1/relaycall.1
for option in $("$dir/usr/bin/relaycall" --help | grep -oE -- '--[a-z-]+' | sort -u); do
	grep -q "Fl ${option#-}" "$page" || wrong "relaycall(1) lacks $option"
	grep -q -- "$option" "$dir/usr/share/bash-completion/completions/relaycall" || wrong "completion lacks $option"
done
for option in $(grep -oE 'Fl -[a-z-]+' "$page" | sed 's/Fl /-/' | sort -u); do
	"$dir/usr/bin/relaycall" --help | grep -q -- "$option" || wrong "relaycall --help lacks $option"
done

# ---- the library, as somebody who knows pkg-config alone ----

flags=$(PKG_CONFIG_PATH=$dir/usr/lib/pkgconfig pkg-config --define-variable=prefix="$dir/usr" --cflags --libs endpoint)
[ "$(PKG_CONFIG_PATH=$dir/usr/lib/pkgconfig pkg-config --modversion endpoint)" = "$("$dir/usr/bin/relaycall" --version | sed 's/.* //; s/+.*//')" ] ||
	wrong "endpoint.pc tells another version than relaycall"
grep -q "^#define ENDPOINT_VERSION *\"$("$dir/usr/bin/relaycall" --version | sed 's/.* //; s/+.*//')\"$" "$dir/usr/include/blindrelay/endpoint/endpoint.h" ||
	wrong "endpoint.h tells another version than relaycall"
for example in endpoint/example/*.c; do
	# shellcheck disable=SC2086
	${CC:-gcc} -std=gnu17 -Wall -Wextra -Werror -o "$dir/example" "$example" $flags -lm || wrong "$example does not build"
	LD_LIBRARY_PATH=$dir/usr/lib "$dir/example" >"$dir/log" 2>&1
	[ $? = 2 ] || wrong "$example without arguments: $(cat "$dir/log")"
done
told=$'\n'$(find "$dir/usr/share/man/man3" -type f -exec cat {} + | sed -n 's/^\.Fo //p' | sort | uniq -u)$'\n'
for name in $(nm -D --defined-only "$dir/usr/lib/libendpoint.so" | awk '$2 == "T" { sub("@.*", "", $3); print $3 }'); do
	[[ $told == *$'\n'"$name"$'\n'* ]] || wrong "no manual has $name, or two have it"
	grep -qsx "\.Fo $name" "$dir/usr/share/man/man3/$name.3" || wrong "man $name finds nothing"
done
# The first page names each member of the configuration, and each event with its members.
header=$dir/usr/include/blindrelay/endpoint/endpoint.h
for word in $(sed -n '/^struct endpoint_config {/,/^};/{s,//.*,,;s/.*(\*\(\w*\)).*/\1/p;s/.*[ *]\(\w*\)\(\[.*\)\?;.*/\1/p}' "$header") \
	$(sed -n '/^enum endpoint_event_type {/,/^};/s/^\t\(ENDPOINT_\w*\).*/\1/p' "$header") \
	$(sed -n '/^struct endpoint_event {/,/^};/{s,//.*,,;p}' "$header" | tac |
		sed -n 's/^\t\t} \(\w*\);/=\1/p;s/^\t\t\t.*[ *]\(\w*\);.*/\1/p' | awk '/^=/ { of = substr($0, 2); next } { print of "." $0 }'); do
	grep -qwF "$word" "$dir/usr/share/man/man3/endpoint.3" || wrong "endpoint(3) lacks $word"
done
# The client's page names each constant and each setting.
while read -r word; do
	grep -qw -- "$word" "$dir/usr/share/man/man3/endpoint_client.3" || wrong "endpoint_client(3) lacks $word"
done < <(grep -o 'BR_[A-Z_]*' endpoint/client.h | sort -u; sed -n 's/^\t{"\([a-z-]*\)", .*/\1/p' endpoint/client/base/settings.c)
exported=$(nm -D --defined-only "$dir/usr/lib/libendpoint.so" | awk '{print $3}' | grep -vE '^(br|endpoint|phone|voice|LIBENDPOINT)_')
[ -z "$exported" ] || wrong "libendpoint.so shows what is nobody else's: $exported"
if command -v g++ >/dev/null; then
	for header in "$dir"/usr/include/blindrelay/endpoint/{,phone/,voice/}*.h; do
		g++ -fsyntax-only -Wall -Werror -I"$dir/usr/include/blindrelay" -include "$header" -x c++ /dev/null ||
			wrong "$(basename "$header") is no C++"
	done
fi

# ---- an install on a machine, not for a package: the secret is made there ----

machine_links() { find /usr/lib -name '*.so.*' -type l | sort; }
if [ "$(id -u)" = 0 ] && unshare -m true 2>/dev/null; then
	links=$(machine_links)
	for i in 1 2; do
		# shellcheck disable=SC2016
		unshare -mn bash -c '
			reserved=/proc/sys/net/ipv4/ip_local_reserved_ports
			echo 8080,50000-50009 >$reserved
			mount -t tmpfs none /var/lib && mount -t tmpfs none /etc && PREFIX=$1/machine scripts/install-files >/dev/null &&
				cat /etc/blindrelay/blindrelay.conf >"$1/machine.conf.$2" || exit 1
			[ "$(cat $reserved)" = 3480-3495,8080,49152-65535 ] || { echo "reserved: $(cat $reserved)"; exit 1; }
			grep -qx 1 /proc/sys/net/ipv4/tcp_no_metrics_save || { echo "the kernel still lists TCP clients"; exit 1; }
			# The next one finds a configuration, and reserves what that has instead. The operator keeps what was there before.
			sed -i "s/^#relay-ports = .*/relay-ports = 20000-29999/" /etc/blindrelay/blindrelay.conf
			PREFIX=$1/machine scripts/install-files >/dev/null
			[ "$(cat $reserved)" = 3480-3495,8080,20000-29999,50000-50009 ] || { echo "reserved: $(cat $reserved)"; exit 1; }
		' machine "$dir" $i || wrong "an install without DESTDIR fails"
		chmod 600 "$dir/machine.conf.$i"
		"$relayctl" config check "$dir/machine.conf.$i" | grep -q "warning: .*secret" && wrong "the secret made at install is weak"
	done
	cmp -s "$dir/machine.conf.1" "$dir/machine.conf.2" && wrong "two installs made the same secret"
	[ "$(machine_links)" = "$links" ] || wrong "an install changed links to the machine's own libraries"
	[ ! -e "$dir/machine/etc" ] || wrong "an install without DESTDIR wrote below PREFIX"
fi

# ---- uninstall: what the installs wrote goes, also that of an earlier version; everything else stays ----

touch "$dir/usr/lib/libendpoint.so.0.0.1" "$dir/usr/sbin/relay-former" "$dir/usr/share/man/man8/other.8"
echo /usr/sbin/relay-former >>"$dir/usr/share/blindrelay/installed"
DESTDIR=$dir PREFIX=/usr scripts/install-files >/dev/null || wrong "an install over an earlier version fails"
[ ! -e "$dir/usr/sbin/relay-former" ] || wrong "a program that this version no longer has was left"
env -u MAKEFLAGS make -s uninstall DESTDIR="$dir" PREFIX=/usr >"$dir/log" 2>&1 || wrong "make uninstall: $(cat "$dir/log")"
left=$(cd "$dir" && find usr etc ! -type d | sort | tr '\n' ' ')
[ "$left" = "etc/blindrelay/blindrelay.conf usr/lib/libendpoint.so.0.0.1 usr/share/man/man8/other.8 " ] || wrong "after uninstall there is: $left"
left=$(cd "$dir" && find usr -type d | sort | tr '\n' ' ')
[ "$left" = "usr usr/lib usr/share usr/share/man usr/share/man/man8 " ] || wrong "after uninstall there are the folders: $left"
DESTDIR=$dir PREFIX=/usr scripts/uninstall-files >/dev/null 2>&1 && wrong "a second uninstall finds something"
exit $failed
