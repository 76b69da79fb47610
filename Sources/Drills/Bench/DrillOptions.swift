/// How long drills run.
public struct DrillOptions: Sendable {
    /// How long `end-to-end` crashes nodes and clients.
    public var duration: Duration = .seconds(60)
    /// How long each rate is measured.
    public var measuring: Duration = .seconds(1)
    /// The seed of the random choices, such as which node crashes when.
    public var seed = UInt64.random(in: 1...999_999)

    /// The usual lengths, and a random seed.
    public init() {}
}

/// Random numbers that a seed repeats (SplitMix64).
struct SeededNumbers: RandomNumberGenerator {
    var state: UInt64

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = (state ^ state >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }
}
