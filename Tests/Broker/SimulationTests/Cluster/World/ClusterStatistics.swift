/// Counts of a run, so that a test can check that every kind of event has occurred.
struct ClusterStatistics {
    var published = 0
    var confirms = 0
    var refusals = 0
    var deliveries = 0
    var redeliveries = 0
    var acked = 0
    var certainAcks = 0
    var deadLetters = 0
    var gets = 0
    var commits = 0
    var rollbacks = 0
    var declared = 0
    var deleted = 0
    var purged = 0
    var channelErrors = 0
    var disconnects = 0
    var crashes = 0
    var endings = 0
    var powerLosses = 0
    var losses = 0
    var elections = 0
    var burials = 0
    var successions = 0
    var keptDeadLetters = 0
    var overflowed = 0
    var copied = 0
    var replies = 0
    var takeovers = 0
    var policies = 0
    var imports = 0
    // Faults and other trouble.
    var lost = 0
    var late = 0
    var doubled = 0
    var isolations = 0
    var halves = 0
    var rings = 0
    var blackHoles = 0
    var pauses = 0
    var slowDisks = 0
    var restarts = 0
    var skewedClocks = 0
    var clockJumps = 0
    var ambushes = 0
    var coups = 0
}
