//! Compares how the same texts are read here and by kubectl.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use super::*;

/// Texts that different parsers read differently.
const CORPUS: &[&str] = &[
    "a: yes\nb: No\nc: on\nd: OFF\ne: y\nf: n\ng: yEs\nh: TRUE\n",
    "a: 012\nb: 0o12\nc: 0x1F\nd: 1_000\ne: 0b11\nf: -0b1\ng: 089\nh: 00\ni: +1\nj: 0X1f\n",
    "a: 1e3\nb: 1.0\nc: 1.\nd: .5\ne: +.5\nf: 6.02E+23\ng: 1.5e300\nh: 12e03\ni: 0.1e-2\n",
    "a: 12:30:45\nb: 2026-01-02\nc: 2026-01-02T03:04:05Z\nd: =\ne: _1\nf: 1_\n",
    "a: ~\nb: Null\nc:\nd: ''\ne: \"\"\n",
    "a: !!str 1\nb: !!str yes\nc: !!int \"1\"\nd: !!float 1\ne: !!bool yes\nf: !foo x\n",
    "a: 'yes'\nb: \"012\"\nc: |\n  yes\nd: >-\n  012\ne: |-\n  1.0\nf: yes\n  and no\n",
    "a: [yes, 012, 'no', 1.0,\n  off]\nb: {c: on, \"d\": on}\n",
    "y: a\n012: b\n1e3: c\n\"n\": d\n1.5: e\n",
    "b: &b {r: 1, s: 2}\nc:\n  r: 5\n  <<: *b\n",
    "b: &b {r: 1, s: 2}\nc:\n  <<: *b\n  r: 5\n",
    "b: &b {r: 1, s: 2}\nd: &d {r: 7, t: 8}\nc:\n  <<: [*b, *d]\n  r: 5\n",
    "b: &b {r: 1, s: 2}\nd: &d {r: 7, t: 8}\nc:\n  <<: *b\n  <<: *d\n",
    "b: &b {r: 1, s: 2}\nc:\n  \"<<\": *b\n",
    "c:\n  <<: {<<: {x: 1, z: 1}, x: 2}\n",
    "c:\n  !!merge <<: {x: 1}\n",
    "b: &b {l: [1, 2], m: {n: 1}}\nc:\n  <<: *b\n  l: [3]\n  m: {o: 2}\n",
    "a: &a 5\nb: *a\nc: &c yes\nd: [*c, *a]\n",
    "a: \"\\u00e9\\x41\\n\"\nb: 'it''s'\nc: # nothing\n  x\n",
    "a: 9223372036854775807\nb: -9223372036854775808\n",
    "c:\n  <<: null\n",
    "c:\n  <<: x\n",
    "~: a\n",
    "? [a]\n: b\n",
    "a: [a, , b]\n",
    "a: &a [*a]\n",
    "a: {b:1}",
    "a: [b:c]",
    "a: {\"b\":1}",
    "a: {b: c:d}",
    "a: [a,b]",
    "a: http://x:80/y",
    "a: -x",
    "a: ?x",
    "a: :x",
    "a: x:y",
    "a: @x",
    "a: `x`",
    "a: %x",
    "a: x %y",
    "a: &b",
    "a: !!str",
    "a: | # c\n  x",
    "a: |2\n    x\n",
    "a: >\n  x\n\n  y\n",
    "a: |+\n  x\n\n",
    "a: 'x\n  y'",
    "a: \"x\\\n  y\"",
    "a: \"\\U0001F600\"",
    "a: \"\\ud83d\\ude00\"",
    "a: !!binary aGk=",
    "a: !!null ''",
    "a: !!set {x, y}",
    "a: [1,]",
    "a: {x: 1,}",
    "a: {x}",
    "a: [x: 1]",
    "a: {? x : 1}",
    "? a\n: b",
    "a: 1 #x",
    "a: 1#x",
    "a: '#x'",
    "a: 0x",
    "a: 0x1g",
    "a: 1__0",
    "a: 0b12",
    "a: 0o18",
    "a: -0o12",
    "a: 1e",
    "a: 1e+",
    "a: +",
    "a: 1.e3",
    "a: 1.5.6",
    "a: 0.0",
    "a: -0.0",
    "a: 1E5",
    "a: 123456789012345678901234567890",
    "a: 0.1e1",
    "a: 1e-1",
    "a: .Inf",
    "a: -.INF",
    "a: .NaN",
    "a: Infinity",
    "a: nan",
    "a: +0x10",
    "a: 0777",
    "a: 08",
    "a: 0_8",
    "a: 0.",
    "a: 00.5",
    "a: 1_000.5",
    "a: 0x_1",
    "a: 2026-1-2",
    "a: 2026-01-02 03:04:05",
    "a: 2026-01-02T03:04:05.5+01:00",
    "a: !!int 0x10",
    "a: !!float 1e3",
    "a: !!int x",
    "a: !!bool on",
    "a: !!str 012",
    "a: ! 12",
    "a: &x {b: 1}\nc: {<<: *x, b: 2}",
    "a: &x {b: 1}\nc: {b: 2, <<: *x}",
    "a: &x [1]\nc: {<<: *x}",
    "a:\n- 1\n-  - 2\n   - 3\n",
    "a:\n  - x\nb:\n- y",
    "a: \"tab\\there\"",
    "a: x\ty",
    "a:\tx",
    "a: [\tx]",
    "a:\n  b: c\n  \n  d: e",
    "a: 'x'y",
    "a: \"x\" y",
    "a: *b\n",
    "a: 'é'\n",
    "é: 1",
    "a b: 1",
    "a: >-\n  x\n    y\n  z",
    "a: |\n  x\n   # y\n",
    "\"a\": 1\n'b': 2",
    "a: null\nb: NULL\nc: nUll\nd: ~x",
    "a: ,",
    "a: ]",
    "a: }",
    "a: [,]",
    "a: x, y",
    "a: {x: [1, {y: 2}]}",
    "a: 1 2",
    "a: yes no",
    "a: 'a\\nb'",
    "a: \"\\x41\\101\"",
    "a: \"\\/\"",
    "a: \"\\e\"",
    "a: \"\\N\"",
    "a: 18446744073709551616",
    "a: -9223372036854775809",
    "a: 0x1ffffffffffffffff\nb: -0x1ffffffffffffffff\nc: 18_446_744_073_709_551_616",
    "a: 9007199254740993",
    "a: 9007199254740993.0",
    "a: 4.9e-325",
    "a: 12e-1",
    "a: 0.30000000000000004",
    "a: <<",
    "a: [<<]",
    "<<: {a: 1}",
    "a: =",
    "a: !x",
    "a: !!timestamp 2026-01-02",
    "a: !<tag:yaml.org,2002:str> 1",
    "a: !!omap [x: 1]",
    "a: \u{2028}x",
    "a: x\u{85}y",
    "a: \u{7f}",
    "a: \"\u{7}\"",
];

/// Texts that are refused here, although kubectl accepts them. Their authors probably mean something other than
/// what kubectl reads.
const REFUSED: &[&str] = &[
    "a: 1\na: 2\n",
    "a: {b: 1, \"b\": 2}\n",
    "a: 1.7976931348623157e309",
    "a: \u{feff}x",
    "a: \"x\u{85}y\"",
];

/// A manifest with the text as the value of a field.
fn within(field: &str, text: &str) -> String {
    format!("{field}:\n  {}\n", text.replace('\n', "\n  "))
}

/// The content of each text as printed by kubectl, without an API server. Refused texts are missing.
fn read_by_kubectl(texts: &[&str]) -> BTreeMap<usize, Value> {
    let directory = tempfile::tempdir().unwrap();
    for (index, text) in texts.iter().enumerate() {
        let object =
            format!("apiVersion: v1\nkind: X\nmetadata: {{name: x{index}}}\n{}", within("spec", text));
        fs::write(directory.path().join(format!("{index}.yaml")), object).unwrap();
    }
    let output = Command::new(testbed::binaries::KUBECTL.path().unwrap())
        .args(["label", "--local", "x=y", "-o", "json", "-f"])
        .arg(directory.path())
        .output()
        .unwrap();
    let printed = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    printed
        .map(|object| {
            let mut object = object.unwrap();
            let name = object["metadata"]["name"].as_str().unwrap();
            (name[1..].parse().unwrap(), object["spec"].take())
        })
        .collect()
}

#[test]
fn json_allows_escapes_that_yaml_does_not() {
    for text in ["{\"a\": \"\\ud83d\\ude00\"}", "{\"a\": \"\\/\"}", "{\"a\": \"\u{2028}\"}"] {
        assert_eq!(read(text).unwrap()[0].value(), serde_json::from_str::<Value>(text).unwrap());
        assert!(read(&format!("x: {text}\n")).is_err(), "{text}");
    }
    assert!(read("a: \"\\\\/ \\\\ud83d \\ud7ff\"\n").is_ok());
}

#[test]
fn values_equal_those_of_a_real_kubectl() {
    let theirs = read_by_kubectl(CORPUS);
    assert!(theirs.len() > 100 && theirs.len() < CORPUS.len() - 20, "{}", theirs.len());
    let mut differences = Vec::new();
    for (index, text) in CORPUS.iter().enumerate() {
        let ours = read(&within("x", text)).map(|read| read[0].value()["x"].take());
        if ours.as_ref().ok() != theirs.get(&index) {
            differences.push(format!("{text:?}\n  here: {ours:?}\n  kubectl: {:?}", theirs.get(&index)));
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
    assert_eq!(read_by_kubectl(REFUSED).len(), REFUSED.len());
    for text in REFUSED {
        assert!(read(text).is_err(), "{text:?}");
    }
}
