//! The allocator of the binary, and of the benchmarks that run its code in their own process.

use tikv_jemallocator::Jemalloc;

/// jemalloc reuses the memory of large reviews without asking the kernel each time, and returns it soon (see
/// `.cargo/config.toml`). The allocator of the platform causes more page faults, and mimalloc keeps far more memory.
#[global_allocator]
static ALLOCATOR: Jemalloc = Jemalloc;
