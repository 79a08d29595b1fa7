//! Links between the files of the repository.

use std::path::Path;

use super::markdown::{Page, pages, read, repository};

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
