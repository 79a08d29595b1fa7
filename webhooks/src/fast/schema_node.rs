//! A schema in a form that allows a fast check: without hash maps, and without keywords that are not checked.

use serde_json::Value;

use crate::document::schema::normalize;
use crate::document::schema::openapi::{OpenApi, is_date_time};

/// The schema of one value.
#[derive(Debug)]
pub(crate) struct SchemaNode {
    type_: Type,
    /// True if null is allowed. Otherwise null counts as absent.
    pub nullable: bool,
    /// True if unlisted fields are allowed.
    pub open: bool,
    /// The fields, by name.
    properties: Box<[Property]>,
    /// The required fields, as a bit set.
    pub required: u64,
    /// Schema of a map's values.
    values: Option<Box<SchemaNode>>,
    /// Schema of a list's items.
    pub items: Option<Box<SchemaNode>>,
    /// The key by which list items are identified.
    pub key: Option<Box<str>>,
    /// Maximum number of items or fields.
    most: usize,
    lengths: (usize, usize),
    /// True if only the length of a string is limited.
    takes_any_text: bool,
    bounds: (f64, f64),
    format: Option<NumberFormat>,
    options: Option<Box<[Value]>>,
}

/// A field.
#[derive(Debug)]
pub(crate) struct Property {
    name: Box<str>,
    /// The field's bit in `required`, or 0.
    pub required: u64,
    pub node: SchemaNode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Any,
    Object,
    List,
    Text,
    Integer,
    Boolean,
    IntegerOrText,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NumberFormat {
    DateTime,
    Int32,
}

impl SchemaNode {
    pub fn of(schema: &OpenApi) -> Self {
        let bit = |name: &String| {
            schema.required.iter().position(|required| required == name).map_or(0, |index| 1 << index)
        };
        let property = |name: &String, schema: &OpenApi| Property {
            name: name.as_str().into(),
            required: bit(name),
            node: Self::of(schema),
        };
        let properties: Box<[_]> =
            schema.properties.iter().map(|(name, schema)| property(name, schema)).collect();
        let type_ = Type::of(schema);
        let is_free = schema.options.is_none() && schema.format.is_none();
        let takes_text = matches!(type_, Type::Text | Type::IntegerOrText);
        Self {
            type_,
            nullable: schema.nullable,
            open: schema.preserves_unknown_fields,
            required: properties.iter().fold(0, |all, property| all | property.required),
            properties,
            values: schema.values.as_deref().map(|values| Box::new(Self::of(values))),
            items: schema.items.as_deref().map(|items| Box::new(Self::of(items))),
            key: schema.list_key().map(Into::into),
            most: schema.max_items.or(schema.max_properties).unwrap_or(usize::MAX),
            lengths: (schema.min_length.unwrap_or(0), schema.max_length.unwrap_or(usize::MAX)),
            takes_any_text: takes_text && is_free && schema.min_length.is_none_or(|least| least <= 1),
            bounds: (schema.minimum.unwrap_or(f64::MIN), schema.maximum.unwrap_or(f64::MAX)),
            format: match schema.format.as_deref() {
                Some("date-time") => Some(NumberFormat::DateTime),
                Some("int32") => Some(NumberFormat::Int32),
                _ => None,
            },
            options: schema.options.as_deref().map(Into::into),
        }
    }

    /// True if every value is valid.
    pub fn takes_anything(&self) -> bool {
        self.type_ == Type::Any
    }

    pub fn is(&self, type_: Type) -> bool {
        match self.type_ {
            Type::Any => true,
            Type::IntegerOrText => matches!(type_, Type::Integer | Type::Text),
            expected => expected == type_,
        }
    }

    /// Finds a field by name. API servers write fields in the order of the schema, so it is probably at `next` or
    /// soon after.
    pub fn property(&self, name: &str, next: &mut usize) -> Option<&Property> {
        let is_named = |property: &Property| *property.name == *name;
        let (before, after) = self.properties.split_at_checked(*next)?;
        let index = after.iter().position(is_named).map(|position| *next + position);
        let index = index.or_else(|| before.iter().position(is_named))?;
        *next = index + 1;
        self.properties.get(index)
    }

    /// Schema of unlisted fields.
    pub fn values(&self) -> Option<&Self> {
        self.values.as_deref()
    }

    pub fn has_options(&self) -> bool {
        self.options.is_some()
    }

    /// True if a list or map may have this length.
    pub fn has_room_for(&self, length: usize) -> bool {
        length <= self.most
    }

    fn is_option(&self, is: impl Fn(&Value) -> bool) -> bool {
        self.options.as_ref().is_none_or(|options| options.iter().any(is))
    }

    #[inline]
    pub fn is_text(&self, text: &str) -> bool {
        let (least, most) = self.lengths;
        // A string has at most as many characters as bytes, so most strings need not be counted.
        self.takes_any_text && (least..=most).contains(&text.len()) || self.is_text_of_its_kind(text)
    }

    #[inline(never)]
    fn is_text_of_its_kind(&self, text: &str) -> bool {
        let (least, most) = self.lengths;
        self.is(Type::Text)
            && (least..=most).contains(&text.chars().count())
            && (self.format != Some(NumberFormat::DateTime) || is_date_time(text))
            && self.is_option(|option| option.as_str() == Some(text))
    }

    #[expect(clippy::cast_precision_loss, reason = "bounds are small")]
    pub fn is_integer(&self, number: i64) -> bool {
        let (least, most) = self.bounds;
        self.is(Type::Integer)
            && (self.format != Some(NumberFormat::Int32) || i32::try_from(number).is_ok())
            && (least..=most).contains(&(number as f64))
            && self.is_option(|option| option.as_i64() == Some(number))
    }

    pub fn is_number(&self, number: f64) -> bool {
        normalize::integer(number).is_some_and(|number| self.is_integer(number))
    }
}

impl Type {
    /// Converts a schema. Unsupported types are ignored; a test checks that there are none.
    fn of(schema: &OpenApi) -> Self {
        match schema.type_.as_deref() {
            Some("object") => Self::Object,
            Some("array") => Self::List,
            Some("string") => Self::Text,
            Some("integer") => Self::Integer,
            Some("boolean") => Self::Boolean,
            _ if schema.int_or_string => Self::IntegerOrText,
            _ => Self::Any,
        }
    }
}
