//! Decides which password of a database is right, from its Secrets, its claims and PostgreSQL itself. Without a
//! primary, the password in PostgreSQL cannot be changed, so the data must be opened with the right one.

use k8s_openapi::api::core::v1::Secret;

/// Content of the password Secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredPassword {
    /// It does not exist.
    Nothing,
    /// It exists without a readable password.
    Unreadable,
    /// A password.
    Password(String),
}

impl StoredPassword {
    /// Reads a Secret.
    pub fn of(secret: Option<&Secret>, key: &str) -> Self {
        match secret {
            None => Self::Nothing,
            Some(secret) => text(secret, key).map_or(Self::Unreadable, Self::Password),
        }
    }

    /// The password, if there is one.
    pub fn into_password(self) -> Option<String> {
        match self {
            Self::Password(password) => Some(password),
            Self::Nothing | Self::Unreadable => None,
        }
    }
}

/// Decision about a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordVerdict {
    /// Create a password, because no data exists yet.
    Create,
    /// Recreate the password Secret with this password.
    Restore(String),
    /// The password Secret is right.
    Right(String),
    /// The password Secret was changed. Clients keep this previous password, if it is known, until PostgreSQL has
    /// the new one.
    Changed(Option<String>),
    /// The password is lost.
    Missing,
    /// The Secret has no readable password.
    Unreadable,
}

/// Decides from the password Secret (`stored`), the connection Secret (`published`) and PostgreSQL. `has_data` is
/// true if data was initialized with a password. `is_accepted` is true if PostgreSQL accepts the password of the
/// password Secret, or that of the connection Secret if the password Secret does not exist. If PostgreSQL was not
/// asked, the connection Secret decides.
pub fn judge(
    stored: StoredPassword,
    published: Option<String>,
    has_data: bool,
    is_accepted: Option<bool>,
) -> PasswordVerdict {
    match (stored, published) {
        (StoredPassword::Nothing, _) if !has_data => PasswordVerdict::Create,
        (StoredPassword::Nothing, Some(published)) if is_accepted != Some(false) => {
            PasswordVerdict::Restore(published)
        }
        (StoredPassword::Nothing, _) => PasswordVerdict::Missing,
        (StoredPassword::Unreadable, _) => PasswordVerdict::Unreadable,
        (StoredPassword::Password(stored), published) => {
            let is_published = published.as_ref().is_none_or(|published| *published == stored);
            if has_data && !is_accepted.unwrap_or(is_published) {
                PasswordVerdict::Changed(published)
            } else {
                PasswordVerdict::Right(stored)
            }
        }
    }
}

/// The text of a key, without line breaks at its end, which Multigres ignores too. None if nothing is left, because
/// PostgreSQL would remove the password of a role instead of setting an empty one.
fn text(secret: &Secret, key: &str) -> Option<String> {
    let value = secret.data.as_ref()?.get(key)?;
    let text = std::str::from_utf8(&value.0).ok()?.trim_end_matches(['\r', '\n']);
    (!text.is_empty()).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;

    use super::*;

    #[test]
    fn the_password_of_existing_data_is_never_guessed() {
        let password = |text: &str| StoredPassword::Password(text.to_owned());
        let (old, new) = (|| "old".to_owned(), || "new".to_owned());
        let published = || Some(old());
        let (some, none) = (true, false);
        for (what, stored, published, has_data, is_accepted, expected) in [
            ("the first time", StoredPassword::Nothing, None, none, None, PasswordVerdict::Create),
            ("lost", StoredPassword::Nothing, published(), some, None, PasswordVerdict::Restore(old())),
            (
                "lost and accepted",
                StoredPassword::Nothing,
                published(),
                some,
                Some(true),
                PasswordVerdict::Restore(old()),
            ),
            (
                "lost and refused",
                StoredPassword::Nothing,
                published(),
                some,
                Some(false),
                PasswordVerdict::Missing,
            ),
            ("lost by all", StoredPassword::Nothing, None, some, None, PasswordVerdict::Missing),
            (
                "lost before anything ran",
                StoredPassword::Nothing,
                published(),
                none,
                None,
                PasswordVerdict::Create,
            ),
            (
                "without its key",
                StoredPassword::Unreadable,
                published(),
                some,
                None,
                PasswordVerdict::Unreadable,
            ),
            ("as before", password("old"), published(), some, None, PasswordVerdict::Right(old())),
            ("no client was told", password("old"), None, some, None, PasswordVerdict::Right(old())),
            ("changed", password("new"), published(), some, None, PasswordVerdict::Changed(published())),
            (
                "refused",
                password("new"),
                published(),
                some,
                Some(false),
                PasswordVerdict::Changed(published()),
            ),
            ("accepted", password("new"), published(), some, Some(true), PasswordVerdict::Right(new())),
            ("changed before data", password("new"), published(), none, None, PasswordVerdict::Right(new())),
            // Somebody has deleted the connection Secret, or another shard of the database was faster.
            ("changed unseen", password("new"), None, some, Some(false), PasswordVerdict::Changed(None)),
            (
                "changed elsewhere",
                password("old"),
                published(),
                some,
                Some(false),
                PasswordVerdict::Changed(published()),
            ),
        ] {
            assert_eq!(judge(stored, published, has_data, is_accepted), expected, "{what}");
        }
    }

    #[test]
    fn line_breaks_at_the_end_of_a_password_are_ignored() {
        let stored = |value: &[u8]| {
            let data =
                [("key".to_owned(), ByteString(value.to_vec())), ("other".to_owned(), ByteString::default())];
            StoredPassword::of(Some(&Secret { data: Some(data.into()), ..Secret::default() }), "key")
        };
        for value in ["secret", "secret\n", "secret\r\n", "secret\n\n"] {
            assert_eq!(stored(value.as_bytes()), StoredPassword::Password("secret".to_owned()), "{value:?}");
        }
        assert_eq!(stored(b" a b "), StoredPassword::Password(" a b ".to_owned()));
        for unreadable in [&b""[..], b"\n", b"\xff"] {
            assert_eq!(stored(unreadable), StoredPassword::Unreadable, "{unreadable:?}");
        }
        assert_eq!(StoredPassword::of(Some(&Secret::default()), "key"), StoredPassword::Unreadable);
        assert_eq!(StoredPassword::of(None, "key"), StoredPassword::Nothing);
    }
}
