#compdef kv
# Completion of kv in zsh. Install it with this command, and open a new shell:
#   echo 'source <(kv completion zsh)' >> ~/.zshrc

# _kv_may_be_in_backquotes fails only if each backquote before the current word is escaped or closed. $compstate does
# not show backquotes around a word that has quotes of its own.
_kv_may_be_in_backquotes() {
    emulate -L zsh -o extended_glob
    local line=$PREBUFFER$LBUFFER newline=$'\n' in_word=${PREFIX//[^\`]}
    if [[ $RBUFFER != *\`* ]]; then # $PREFIX may reach beyond the cursor
        repeat $#in_word; do # the backquotes of the current word are text
            line=${line%\`*}
        done
    fi
    line=${line//\\[\\\`]}
    # If a ' or a newline is between two backquotes, the first may be text in quotes, a comment or a here-document.
    line=${line//\`[^\`\'$newline]#\`}
    [[ $line == *\`* ]]
}
_kv() {
    local kv=${(Q)words[1]} before=$compstate[nmatches]
    case $kv in
    '~/'* | '$HOME/'*) kv=$HOME/${kv#*/} ;;
    esac
    # The unfinished word gets the quotes that are open, so that (Q) reads it as zsh does.
    local quote=${compstate[quote]#\`}
    local part=$quote$PREFIX${quote#\$}
    # The first line is "files" or "words".
    local -a found
    found=(${(f)"$("$kv" completion tab -- "${(@Q)words[2,CURRENT-1]}" "${(Q)part}" 2>/dev/null)"})
    if [[ -n $compstate[quote] ]]; then # zsh would write $'\303' for an accent in the C locale, even within quotes
        found=(${found:#*[^[:print:]]*})
    fi
    if _kv_may_be_in_backquotes; then # they remove zsh's backslashes, so offer only names that need none
        found=(${found:#(\=*|*[^[:alnum:]_@%+=:,./-]*)})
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
