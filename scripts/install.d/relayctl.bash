# SPDX-License-Identifier: BSD-3-Clause
# bash completion for relayctl(8).

_relayctl() {
	local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} verb='' i
	local verbs='status stats top ports workers tenants drain undrain site reload guard peers mesh circuits names queue push store token service setup credential certificate probe report image config version'
	COMPREPLY=()

	# Words that are the value of an option.
	case $previous in
	-s | --socket)
		compopt -o filenames 2>/dev/null
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
		return
		;;
	--file)
		compopt -o filenames 2>/dev/null
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
		return
		;;
	-n | --count | -d | --delay | --deadline | --retire | --external | --lifetime | --user | --password) return ;;
	esac

	for ((i = 1; i < COMP_CWORD; i++)); do
		case ${COMP_WORDS[i]} in
		-s | --socket | -n | --count | -d | --delay | --deadline | --retire | --external | --lifetime | --file | --user | --password)
			((i++))
			;;
		-*) ;;
		*)
			verb=${COMP_WORDS[i]}
			break
			;;
		esac
	done

	local options='-s --socket -j --json -h --help -V --version'
	case $verb in
	'') options+=" $verbs" ;;
	stats) options+=' -a --all' ;;
	top) options+=' -d --delay -n --count' ;;
	drain) options+=' --deadline --wait' ;;
	reload) options+=' --check' ;;
	site)
		[[ $previous != site ]] || options='tolerate withdraw'
		;;
	guard)
		[[ $previous != guard ]] || options='block allow remove users'
		;;
	token)
		case $previous in
		token) options='keys public issue rotate' ;;
		rotate) options+=' --retire' ;;
		issue)
			compopt -o filenames 2>/dev/null
			mapfile -t COMPREPLY < <(compgen -f -- "$word")
			return
			;;
		esac
		;;
	store)
		case $previous in
		store) options='check backup restore move join' ;;
		backup | restore)
			compopt -o filenames 2>/dev/null
			mapfile -t COMPREPLY < <(compgen -d -- "$word")
			return
			;;
		join)
			compopt -o filenames 2>/dev/null
			mapfile -t COMPREPLY < <(compgen -f -- "$word")
			return
			;;
		*) options+=' --file --replace' ;;
		esac
		;;
	setup)
		options+=' --cards --native --external --write --replace --file'
		[[ $word == -* ]] || options=$(cd /sys/class/net && echo *)
		;;
	credential) options+=' --tenant --lifetime --file' ;;
	certificate)
		options+=' --file'
		[[ $previous != certificate ]] || options=renew
		;;
	probe) options+=' --user --password' ;;
	report)
		options+=' --file'
		compopt -o filenames 2>/dev/null
		mapfile -t COMPREPLY < <(compgen -f -- "$word")
		[[ $word == -* ]] || return
		;;
	image)
		case $previous in
		image) options='install previous encrypt' ;;
		install)
			compopt -o filenames 2>/dev/null
			mapfile -t COMPREPLY < <(compgen -f -- "$word")
			return
			;;
		*) options+=' --no-restart' ;;
		esac
		;;
	config)
		if [[ $previous =~ ^(check|show|import|reserve|release|--file)$ ]]; then
			compopt -o filenames 2>/dev/null
			mapfile -t COMPREPLY < <(compgen -f -- "$word")
			return
		fi
		[[ $previous != config ]] || options='check show import reserve release'
		[[ " ${COMP_WORDS[*]} " != *' import '* ]] || options+=' --write --replace --cards --native --external --file'
		;;
	esac
	# Options are offered when asked for; otherwise they would hide the verbs.
	[[ $word == -* || -n $verb ]] || options=$verbs
	mapfile -t COMPREPLY < <(compgen -W "$options" -- "$word")
}
complete -F _relayctl relayctl
