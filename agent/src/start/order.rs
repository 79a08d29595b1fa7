//! Compares the order of text in this image with the one that the indexes need. With another one, queries would miss rows.

use anyhow::Result;
use multigres_agent::facts::{Facts, ICU, LIBC, Order};

use crate::paths::{LAST_LIBC, OTHER_ORDER, VOLUME};
use crate::postgres::initdb;
use crate::system::files::Files;
use crate::system::outcome::Stop;
use crate::system::programs::{Run, program};

/// Fails on a difference, or closes the instance if the user accepts it.
pub fn check(facts: &Facts) -> Result<()> {
    let own = of_image(&facts.order)?;
    let differs = |(name, needed): (&String, &String)| {
        let version = own.get(name).filter(|version| *version != needed)?;
        Some(format!("it sorts text by version {version} of {name}, but the indexes have {needed}"))
    };
    let difference = facts.order.iter().find_map(differs);
    if let Some(why) = difference.clone().filter(|_| !facts.accepts_other_order) {
        return Err(Stop { code: multigres_agent::OTHER_ORDER, why }.into());
    }
    // The facts know nothing about a retained volume, and have the new order before the indexes do.
    let (last, libc) = (LAST_LIBC.text()?, libc().unwrap_or_default());
    if difference.is_some() || (!last.is_empty() && last != libc) {
        OTHER_ORDER.touch().and_then(|()| OTHER_ORDER.sync())?;
    }
    if last == libc { Ok(()) } else { LAST_LIBC.put(libc) }
}

fn libc() -> Result<String> {
    Ok(program("getconf").arg("GNU_LIBC_VERSION").answer()?.trim().trim_start_matches("glibc ").to_owned())
}

/// The versions that the image has of these collations.
fn of_image(needed: &Order) -> Result<Order> {
    let locales: Vec<&str> = needed.keys().filter_map(|name| name.strip_prefix(ICU)).collect();
    let mut own = if locales.is_empty() { Order::new() } else { of_icu(&locales)? };
    if needed.contains_key(LIBC) {
        own.insert(LIBC.to_owned(), libc()?);
    }
    Ok(own)
}

/// Only a server knows these, so an empty one is made. A locale that it refuses cannot give a wrong answer either.
fn of_icu(locales: &[&str]) -> Result<Order> {
    let trial = VOLUME.join("collation-trial");
    trial.remove()?;
    initdb(&["--no-sync", "--auth=reject", "--locale=C", "--encoding=UTF8"])?
        .arg("--pgdata")
        .arg(&trial)
        .answer()?;
    // A line is a statement, and an owner has chosen the locale.
    let probe = |(at, locale): (usize, &&str)| {
        format!(
            "do $$ begin execute format('create collation probe{at} (provider = icu, locale = %L)', convert_from('\\x{}', 'UTF8')); \
             execute format('copy (select collversion from pg_collation where collname = %L) to %L', 'probe{at}', \
             current_setting('data_directory') || '/probe{at}'); end $$\n",
            hex::encode(locale)
        )
    };
    let mut server = program("postgres");
    server.args(["--single", "-D"]).arg(&trial).arg("postgres");
    server.fed(locales.iter().enumerate().map(probe).collect::<String>())?.answer()?;
    let mut own = Order::new();
    for (at, locale) in locales.iter().enumerate() {
        let version = trial.join(format!("probe{at}")).text()?;
        own.extend(version.lines().next().map(|version| (format!("{ICU}{locale}"), version.to_owned())));
    }
    trial.remove().map(|()| own)
}
