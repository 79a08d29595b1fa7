//! What happens to a volume before its instance starts: the trial of the bucket, the copy of a backup, and the checks of its data.

pub mod bucket;
mod compare;
pub mod copy;
pub mod founding;
mod order;
pub mod peers;
pub mod single;
