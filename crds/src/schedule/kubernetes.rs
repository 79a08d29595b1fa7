//! Reads fields of cron expressions as the CronJobs of Kubernetes do, which accept more forms than `croner`.

use std::collections::BTreeSet;

/// The lowest and the highest value of each field, and the names of its values.
const FIELDS: [(usize, usize, &str); 5] = [
    (0, 59, ""),
    (0, 23, ""),
    (1, 31, ""),
    (1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"),
    (0, 6, "sun mon tue wed thu fri sat"),
];

/// The field with this index as `*`, or as a list of numbers. None if Kubernetes refuses it.
pub(super) fn as_list(field: &str, index: usize) -> Option<String> {
    let (lowest, highest, names) = FIELDS[index];
    let number = |text: &str| {
        let position = names.split_whitespace().position(|name| name.eq_ignore_ascii_case(text));
        position.map(|position| lowest + position).or_else(|| text.parse().ok())
    };
    let (mut values, mut is_any) = (BTreeSet::new(), false);
    for item in field.split(',').filter(|item| !item.is_empty()) {
        let (range, step) = match item.split_once('/') {
            Some((range, step)) => (range, Some(step.parse::<usize>().ok().filter(|step| *step > 0)?)),
            None => (item, None),
        };
        let is_wildcard = matches!(range, "*" | "?");
        let (first, last) = match range.split_once('-') {
            _ if is_wildcard => (lowest, highest),
            Some((first, last)) => (number(first)?, number(last)?),
            None => (number(range)?, if step.is_some() { highest } else { number(range)? }),
        };
        if first < lowest || first > last || last > highest {
            return None;
        }
        is_any |= is_wildcard && step.is_none_or(|step| step == 1);
        values.extend((first..=last).step_by(step.unwrap_or(1)));
    }
    let list: Vec<String> = values.iter().map(usize::to_string).collect();
    (!list.is_empty()).then(|| if is_any { "*".to_owned() } else { list.join(",") })
}
