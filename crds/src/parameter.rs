//! Reads the names and numbers of parameters as PostgreSQL does.

use std::borrow::Cow;

use crate::resolve::listed_name;
use crate::v1alpha1::StringMap;

/// Number of characters after which a fraction is not read further.
const LONGEST_NUMBER: usize = 64;

/// The name of a parameter as PostgreSQL lists it, because it ignores the case. That of an extension stays as it is,
/// since another spelling in the configuration would restart the instances.
pub fn canonical(name: &str) -> Cow<'_, str> {
    if name.contains('.') || !name.contains(|c: char| c.is_ascii_uppercase()) {
        return listed_name(name).into();
    }
    listed_name(&name.to_ascii_lowercase()).to_owned().into()
}

/// The written name and the value of a parameter, in any case.
pub fn find<'p>(parameters: &'p StringMap, name: &str) -> Option<(&'p String, &'p String)> {
    parameters.iter().rfind(|(written, _)| written.eq_ignore_ascii_case(name))
}

/// The number with which a value begins, and the rest. Whole numbers may be hexadecimal, are octal if they begin with
/// 0, and may still have a fraction or an exponent.
pub fn leading_number(value: &str, is_whole: bool) -> Option<(f64, &str)> {
    let signed = value.trim_ascii_start();
    let text = signed.strip_prefix(['+', '-']).unwrap_or(signed);
    let sign = if signed.starts_with('-') { -1.0 } else { 1.0 };
    let (radix, digits) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(digits) => (16, digits),
        None => (if is_whole && text.starts_with('0') { 8 } else { 10 }, text),
    };
    let (digits, rest) = digits.split_at(digits.find(|c: char| !c.is_digit(radix)).unwrap_or(digits.len()));
    if digits.is_empty() && !(if is_whole { value } else { text }).starts_with('.') {
        return None;
    }
    if radix == 16 || (is_whole && !rest.starts_with(['.', 'e', 'E'])) {
        let digits = digits.chars().filter_map(|c| c.to_digit(radix));
        return Some((
            sign * digits.fold(0.0, |number, digit| number * f64::from(radix) + f64::from(digit)),
            rest,
        ));
    }
    let is_of_number = |c: &u8| c.is_ascii_digit() || b".eE+-".contains(c);
    let longest = text.bytes().take(LONGEST_NUMBER).take_while(is_of_number).count();
    (1..=longest).rev().find_map(|end| Some((sign * text[..end].parse::<f64>().ok()?, &text[end..])))
}

/// The value of a parameter that is a whole number without a unit.
#[expect(clippy::cast_possible_truncation, reason = "the number is rounded, and in the range")]
pub fn integer(value: &str) -> Option<i32> {
    let (number, rest) = leading_number(value, true)?;
    (rest.trim_ascii().is_empty() && number.abs() <= f64::from(i32::MAX))
        .then(|| number.round_ties_even() as i32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_postgresql_itself_get_its_spelling() {
        for (name, expected) in
            [("Work_Mem", "work_mem"), ("TIMEZONE", "TimeZone"), ("App.Tenant", "App.Tenant")]
        {
            assert_eq!(canonical(name), expected);
        }
    }

    #[test]
    fn whole_numbers_have_several_forms() {
        for value in ["200", " +200 ", "0xC8", "0310", "2e2", "199.5", "200.5"] {
            assert_eq!(integer(value), Some(200), "{value}");
        }
        for value in ["", "-", "+-1", "08", "0x", "1e", "2 00", "200MB", "1e10", "é"] {
            assert_eq!(integer(value), None, "{value}");
        }
    }
}
