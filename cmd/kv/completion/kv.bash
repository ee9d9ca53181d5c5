# Completion of kv in bash. Install it with this command (on a Mac, with ~/.bash_profile), and open a new shell:
#   kv completion bash > ~/.kv-completion.bash && echo 'source ~/.kv-completion.bash' >> ~/.bashrc
_kv() {
    local kv=${COMP_WORDS[0]} kind= reply
    case $kv in
    '~/'* | '$HOME/'*) kv=$HOME/${kv#*/} ;;
    esac
    # The first line is "files" or "words". kv has cut and quoted the words, because bash inserts them as they are.
    COMPREPLY=()
    {
        read -r kind
        while IFS= read -r reply; do
            COMPREPLY+=("$reply")
        done
    } < <("$kv" completion readline -- "${COMP_LINE:0:COMP_POINT}" "$COMP_WORDBREAKS" 2>/dev/null)

    # These bytes are one character in UTF-8, and three in the C locale. They are two in an encoding such as GBK, where
    # the last byte of a key's character would swallow the backslash that quotes the next character.
    local character=$'\xe6\x97\xa5'
    if [[ ${#character} == 2 && ${COMPREPLY[*]} == *[![:ascii:]]* ]]; then
        COMPREPLY=()
    fi

    # The bash 3.2 of macOS has no compopt. There, a second reply has the same effect: bash then inserts only the
    # common start of both replies, adds no space, and looks for no files.
    if [[ $kind == files ]]; then
        return 0 # without replies, bash completes files
    elif [[ ${#COMPREPLY[@]} == 0 ]]; then
        compopt +o default +o bashdefault 2>/dev/null || COMPREPLY=("$2" "$2 ") # $2 is the typed word
    elif [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == */ ]]; then # no space after a folder
        compopt -o nospace 2>/dev/null || COMPREPLY+=("${COMPREPLY[0]} ")
    fi
}
complete -o default -o bashdefault -o nosort -F _kv kv 2>/dev/null ||
    complete -o default -o bashdefault -F _kv kv # before bash 4.4
