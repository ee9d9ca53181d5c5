#compdef kv
# Completion of kv in zsh. Install it with this command, and open a new shell:
#   echo 'source <(kv completion zsh)' >> ~/.zshrc
_kv() {
    local kv=${(Q)words[1]} before=$compstate[nmatches]
    case $kv in
    '~/'* | '$HOME/'*) kv=$HOME/${kv#*/} ;;
    esac
    # The unfinished word gets the quotes that are open, so that (Q) reads it as zsh does.
    local part=$compstate[quote]$PREFIX${compstate[quote]#\$}
    # The first line is "files" or "words".
    local -a found
    found=(${(f)"$("$kv" completion tab -- "${(@Q)words[2,CURRENT-1]}" "${(Q)part}" 2>/dev/null)"})
    if [[ -n $compstate[quote] ]]; then # zsh would write $'\303' for an accent in the C locale, even within quotes
        found=(${found:#*[^[:print:]]*})
    fi
    if [[ $found[1] == files ]]; then
        compset -P 1 '-*='
        _files
    else
        compadd -S '' -- ${(M)found[2,-1]:#*/} # no space after a folder
        compadd -- ${found[2,-1]:#*/}
    fi
    (( compstate[nmatches] > before ))
}
if [[ ${funcstack[1]-} == _kv ]]; then # zsh has loaded this file from $fpath
    _kv "$@"
else
    (( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
    compdef _kv kv
fi
