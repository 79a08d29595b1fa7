# Prints "PHASE PROGRAM TEST" for each line "PROGRAM TEST" of the input: awk -f sort.awk tiers.txt -
# Fails if a line of the table decides about no test, so that a renamed test does not leave its tier unnoticed.
NR == FNR {
    if (/^\[/) {
        section = substr($1, 2, length($1) - 2)
    } else if (/^[^#]/) {
        phases[$1 " " $2] = phases[$1 " " $2] " " section
    }
    next
}

{
    line = $0
    while (line != "" && !(line in phases)) line = substr(line, 1, length(line) - 1)
    used[line] = 1
    count = split(line != "" ? phases[line] : $1 == "e2e" ? "e2e" : "api", chosen, " ")
    for (at = 1; at <= count; at++) print chosen[at], $0
}

END {
    for (line in phases) {
        if (line in used) continue
        print "no test matches \"" line "\": correct that line of tests/tiers.txt" >"/dev/stderr"
        failed = 1
    }
    exit failed
}
