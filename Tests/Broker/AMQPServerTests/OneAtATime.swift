import Testing

/// Suites that measure time or load the machine: they must not run in parallel.
@Suite("One after another", .serialized)
enum OneAtATime {}
