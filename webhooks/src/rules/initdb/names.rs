//! Reads the names of encodings and locales as initdb does. `tests/differential/` asks the real one.

/// The encodings in which PostgreSQL can store text for clients that use UTF-8, each with its other names.
const ENCODINGS: &str = "\
    UTF8=UNICODE SQL_ASCII EUC_CN EUC_JP EUC_JIS_2004 EUC_KR EUC_TW ISO_8859_5 ISO_8859_6 ISO_8859_7 ISO_8859_8 \
    KOI8R=KOI8 KOI8U LATIN1=ISO_8859_1 LATIN2=ISO_8859_2 LATIN3=ISO_8859_3 LATIN4=ISO_8859_4 LATIN5=ISO_8859_9 \
    LATIN6=ISO_8859_10 LATIN7=ISO_8859_13 LATIN8=ISO_8859_14 LATIN9=ISO_8859_15 LATIN10=ISO_8859_16 WIN866=ALT \
    WIN874 WIN1250 WIN1251=WIN WIN1252 WIN1253 WIN1254 WIN1255 WIN1256 WIN1257 WIN1258=ABC=TCVN=TCVN5712=VSCII";
/// The encodings that ICU cannot read.
pub(super) const WITHOUT_ICU: [&str; 4] = ["SQL_ASCII", "EUC_JIS_2004", "LATIN10", "WIN874"];
/// The locale that the official images of PostgreSQL use by default.
pub(super) const DEFAULT_LOCALE: &str = "en_US.UTF-8";
/// All locales of these images.
pub(super) const USUAL_LOCALES: [&str; 4] = ["C", "POSIX", "C.UTF-8", DEFAULT_LOCALE];
/// The languages of ICU 78 that have two letters.
const LANGUAGES: &str = "\
    af ak am ar as az ba be bg bm bn bo br bs ca ce cs cv cy da de dz ee el en eo es et eu fa ff fi fo fr fy ga gd \
    gl gu gv ha he hi hr hu hy ia id ie ig ii is it ja jv ka ki kk kl km kn ko ks ku kw ky lb lg ln lo lt lu lv mg \
    mi mk ml mn mr ms mt my nb nd ne nl nn no oc om or os pa pl ps pt qu rm rn ro ru rw sa sc sd se sg si sk sl sn \
    so sq sr st su sv sw ta te tg th ti tk tn to tr tt ug uk ur uz vi wo xh yi yo za zh zu";

/// A name without case and punctuation.
pub(super) fn plain(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// PostgreSQL's own name of an encoding.
pub(super) fn encoding(name: &str) -> Option<&'static str> {
    let name = plain(name);
    let name = if name == "windows" { name } else { name.replace("windows", "win") };
    ENCODINGS.split(' ').find(|names| names.split('=').any(|known| plain(known) == name))?.split('=').next()
}

/// The same for a name of the C library, such as `CP1252`.
pub(super) fn character_set(name: &str) -> Option<&'static str> {
    encoding(&plain(name).replace("cp", "win"))
}

/// The encoding that the name of a locale shows.
pub(super) fn encoding_of(locale: &str) -> Option<&'static str> {
    let locale = locale.split('@').next()?;
    if plain(locale).ends_with("utf8") { Some("UTF8") } else { character_set(locale.split_once('.')?.1) }
}

/// One spelling for all names of a locale. The C library is lenient only about the encoding.
pub(super) fn locale(name: &str) -> String {
    match name.split_once('.') {
        Some((place, set)) => format!("{place}.{}", set.to_ascii_lowercase().replace("utf-8", "utf8")),
        None if name == "POSIX" => "C".to_owned(),
        None => name.to_owned(),
    }
}

/// False if a locale of ICU begins with no language that it knows. Any three letters may be one.
pub(super) fn has_language(locale: &str) -> bool {
    let language = locale.split(['-', '_', '.', '@']).next().unwrap_or_default().to_ascii_lowercase();
    match language.len() {
        0 | 3 => language.bytes().all(|c| c.is_ascii_lowercase()),
        _ => language == "root" || LANGUAGES.split(' ').any(|known| known == language),
    }
}
