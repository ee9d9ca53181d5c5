# Completion of kv in bash. Install it with:
#   kv completion bash > ~/.local/share/bash-completion/completions/kv
_kv() {
    local part word tail strip
    COMPREPLY=()
    {
        IFS= read -r part
        # bash completes only what follows the last of these characters.
        tail=${part##*["$COMP_WORDBREAKS"]}
        strip=${part%"$tail"}
        while IFS= read -r word; do
            word=${word#"$strip"}
            [[ $word == */ ]] && compopt -o nospace 2>/dev/null # a directory
            printf -v word '%q' "$word"
            COMPREPLY+=("$word")
        done
    } < <("${COMP_WORDS[0]}" completion line -- "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
}
complete -o nosort -F _kv kv 2>/dev/null || complete -F _kv kv # the bash 3.2 of macOS lacks nosort
