# shellcheck shell=sh disable=SC2154 # The script that includes this file sets $said.
# Prints the error in $said, the output of pgBackRest, and the code of the bucket's answer.
cause() {
    printf '%s\n' "$said" | sed -n 's/:$//; s/.*ERROR: \[[0-9]*\]: //p; s|.*<Code>\([A-Za-z]*\)</Code>.*|\1|p' | uniq | paste -sd ' ' -
}

# True if $said, the names at the top of a repository, has those of pgBackRest.
has_backups() {
    while read -r name; do
        case $name in archive | backup) return 0 ;; esac
    done <<END
$said
END
    return 1
}
