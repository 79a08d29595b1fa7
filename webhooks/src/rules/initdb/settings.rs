//! The encoding and the locales that a database gets, whether they are written or defaults.

use multigres_crds::resolve::table_groups;
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, Initdb, MultiShardSpec, MultigresClusterSpec};

use super::names;
use crate::rules::images::PostgresImage;

/// The field `initdb` with its defaults, in one spelling.
#[derive(PartialEq, Eq)]
pub(crate) struct Settings {
    encoding: String,
    /// None for the default of an unknown image.
    locale: Option<String>,
    collation: Option<String>,
    icu_locale: Option<String>,
}

impl Settings {
    /// The result of `initdb` with the images of a database.
    pub(crate) fn of(
        initdb: Option<&Initdb>,
        spec: &MultigresClusterSpec,
        database: &DatabaseTemplateSpec,
    ) -> Self {
        let groups = table_groups(database);
        let mut pools = groups.iter().flat_map(|group| &group.pools);
        Self::with_defaults(initdb, pools.all(|pool| PostgresImage::of(spec, database, pool).is_official()))
    }

    /// The same with the images of a shard.
    pub(crate) fn in_shard(initdb: Option<&Initdb>, shard: &MultiShardSpec) -> Self {
        Self::with_defaults(
            initdb,
            shard.pools.iter().all(|pool| PostgresImage::named(&pool.postgres.image).is_official()),
        )
    }

    fn with_defaults(initdb: Option<&Initdb>, is_official: bool) -> Self {
        let Initdb { encoding, locale, collation, icu_locale } = initdb.cloned().unwrap_or_default();
        let locale = locale.as_deref().or(is_official.then_some(names::DEFAULT_LOCALE));
        let encoding = encoding.as_deref().unwrap_or("UTF8");
        Self {
            encoding: names::encoding(encoding).unwrap_or(encoding).to_owned(),
            locale: locale.map(names::locale),
            collation: collation.as_deref().or(locale).map(names::locale),
            icu_locale,
        }
    }

    /// The first field that is known to differ.
    pub(crate) fn difference(&self, other: &Self) -> Option<&'static str> {
        let differs = |field: fn(&Self) -> Option<&str>| {
            field(self)
                .zip(field(other))
                .is_some_and(|(ours, theirs)| names::plain(ours) != names::plain(theirs))
        };
        // PostgreSQL may rewrite a name that has more than a language and a country.
        let in_icu = self.icu_locale.is_some() != other.icu_locale.is_some()
            || differs(|of| of.icu_locale.as_deref().filter(|name| matches!(name.len(), 2 | 5)));
        let fields = [
            ("encoding", self.encoding != other.encoding),
            ("locale", differs(|of| of.locale.as_deref())),
            ("collation", differs(|of| of.collation.as_deref())),
            ("icuLocale", in_icu),
        ];
        fields.into_iter().find_map(|(field, is_other)| is_other.then_some(field))
    }
}
