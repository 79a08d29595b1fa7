# shellcheck shell=sh
# shellcheck disable=SC2154 # The task sets $slot.
# Proves that the copy equals its source. Each end prints facts into a file, whose last line is `end`.

# Writes the lines that only one of the files `source.$1` and `target.$1` has into `differing`. Those of the target begin
# with a tab.
contrast() {
    for side in source target; do
        [ "$(tail -n 1 "$STATE/$side.$1")" = end ] || fail "the facts about the $side are incomplete"
        LC_ALL=C sort -u "$STATE/$side.$1" >"$STATE/$side.sorted"
    done
    LC_ALL=C comm -3 "$STATE/source.sorted" "$STATE/target.sorted" >"$STATE/differing"
}

# Refuses if the file $1 has facts. $2 describes them, and $3 is the advice.
must_be_empty() {
    { [ -f "$STATE/$1" ] && [ ! -s "$STATE/$1" ]; } ||
        refuse "$2: $(sed 's/^\t*//; s/|[^|]*|[^|]*$//' "$STATE/$1" | LC_ALL=C sort -ru | head -n 10 | paste -s -d ,). $3"
}

how_to_repeat() {
    if [ -n "$slot" ]; then
        line "To copy again, run in the source: DROP PUBLICATION $slot"
    else
        line 'Stop migrations, and update the stored values of generated columns'
    fi
}

describe() {
    line "$SQL_PRELUDE$SQL_DEFINITIONS" | "at_$1" >"$STATE/$1.schema"
}

# Each object that was described in the source must be in the copy. $1 is the advice. An image may bring further objects, except
# those that match $2.
compare_structures() {
    describe target
    contrast schema
    LC_ALL=C sed "/|text|[^|]*\$/d; /^\t${2:-end}/b; /^\t/d" "$STATE/differing" >"$STATE/missing"
    must_be_empty missing 'these objects are missing or different in the copy' "$1"
}

# Notes how the schemas differ after the rehearsal: in the spelling of expressions, and in what is suspended.
accept_differences() {
    describe target
    contrast schema
    line end >>"$STATE/differing"
    tell target differing "comment on schema multigres_import_notes is :'found'"
}

# The schemas must differ exactly as after the rehearsal. So a change passes only if it was made at both ends.
compare_schemas() {
    describe source
    is_rehearsed=$(recorded suspended)
    if [ "$is_rehearsed" = true ]; then
        describe target
        contrast schema
        { cat "$STATE/differing" && line end; } >"$STATE/source.changes"
        at_target --command="select pg_catalog.obj_description('multigres_import_notes'::pg_catalog.regnamespace, 'pg_namespace')" \
            >"$STATE/target.changes"
        contrast changes
        must_be_empty differing 'the schema of the source has changed' "Undo that, or repeat it in the copy. $(how_to_repeat)"
    else
        # An earlier release has begun this import, without a rehearsal.
        compare_structures "$(how_to_repeat)" '\(column\|sequence\) '
    fi
}

# Sums up the rows of the tables in the file $2 at the end $1. Sets a flag as soon as it has its snapshot.
sum_rows() {
    tell "$1" "$2" "\\if :{?snapshot} \\else
begin isolation level repeatable read read only;
\\endif
select 1 as one \\gset
\\! touch $STATE/$1.flag
$SQL_SUMS" >"$STATE/$1.sums"
}

compare_sums() {
    contrast sums
    must_be_empty differing 'these tables have other rows than in the source' "$(how_to_repeat)"
}

# Copies the tables that meet the condition $1, and compares them. Nobody may write to them, or there must be a snapshot.
copy_separately() {
    fetch_rows "$1"
    insist load_rows
    sum_rows source separate
    sum_rows target separate
    compare_sums
}

note_differences() {
    versions=$(at_target --command='select pg_catalog.jsonb_object_agg(extname, extversion) from pg_catalog.pg_extension')
    ask differences "$SQL_DIFFERENCES" --set=versions="$versions"
    differences=$(tell target differences "select pg_catalog.to_json(array(select pg_catalog.json_array_elements_text(:'found')))")
    note "\"differences\": $differences"
}
