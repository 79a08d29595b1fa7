//! Links between the files of the repository.

use std::path::Path;

use multigres_webhooks::rules::{GUARDS, RULES, WARNINGS};

use super::markdown::{Page, pages, product_files, read, repository};

/// True if a relative link of a page leads to a file, and to an anchor in it if it names one.
fn works(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').map_or((link, None), |(file, anchor)| (file, Some(anchor)));
    let target = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    target.is_relative()
        && repository().join(&target).exists()
        && anchor.is_none_or(|anchor| Page::parse(&read(&target)).has_anchor(anchor))
}

#[test]
fn every_relative_link_and_anchor_works() {
    let (mut checked, mut broken) = (0, Vec::new());
    for page in pages() {
        for link in Page::parse(&read(&page)).links().filter(|link| !link.contains("://")) {
            checked += 1;
            if !works(&page, link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(checked > 0 && broken.is_empty(), "of {checked} links, these are broken: {broken:#?}");
}

#[test]
fn the_readme_links_every_page_of_the_manual() {
    let readme = Page::parse(&read("README.md"));
    let mut missing = pages();
    missing.retain(|page| page.starts_with("docs") && !readme.links().any(|link| Path::new(link) == page));
    assert!(missing.is_empty(), "add these to a table of README.md: {missing:#?}");
}

/// The links to the manual in a text: `docs/PAGE.md`, with or without an anchor.
fn links_to_the_manual(text: &str) -> Vec<String> {
    let text = text.replace("{MANUAL}", "docs/");
    let is_end = |letter: char| !(letter.is_ascii_alphanumeric() || "/-_.#".contains(letter));
    let paths = text.split("docs/").skip(1).filter_map(|rest| rest.split(is_end).next());
    let paths = paths.map(|path| path.trim_end_matches(['.', '#'])).filter(|path| path.contains(".md"));
    paths.map(|path| format!("docs/{path}")).collect()
}

/// These links are in messages, descriptions of fields, alerts and reports.
#[test]
fn the_links_of_the_program_and_the_chart_work() {
    let mut links = Vec::new();
    for file in ["rs", "sh", "pl", "sql", "yaml", "json", "txt"].into_iter().flat_map(product_files) {
        let found = links_to_the_manual(&read(&file));
        links.extend(found.into_iter().map(|link| (file.display().to_string(), link)));
    }
    assert!(links.iter().any(|(_, link)| link.starts_with("docs/runbooks.md#")));
    let rules = RULES.iter().chain(WARNINGS).map(|rule| rule.id).chain(GUARDS.iter().map(|guard| guard.id));
    links.extend(rules.map(|id| (id.to_owned(), format!("docs/admission.md#{}", id.to_lowercase()))));
    links.retain(|(_, link)| !works(Path::new("README.md"), link));
    assert!(links.is_empty(), "these links are broken: {links:#?}");
}
