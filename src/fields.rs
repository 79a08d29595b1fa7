//! Reads the fields that scripts print (`src/pod/README.md`).

/// The values of all lines that begin with a key and with `=` or a space.
pub fn values<'a>(output: &'a str, key: &str) -> impl DoubleEndedIterator<Item = &'a str> {
    output.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix(['=', ' ']))
}
