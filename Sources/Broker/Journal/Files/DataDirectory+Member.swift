/// Stores the incarnation of a cluster member, and checks whether a directory belongs to a member or to a single node.
extension DataDirectory {
    private static func incarnationName(_ path: String) -> String { path + "/incarnation" }

    /// Increases this node's incarnation, a number that identifies its current run, and returns it once it is on disk.
    /// Other nodes use the incarnation to tell one run of this node from the next.
    ///
    /// - Parameter floor: A number that the new incarnation must exceed. Pass the current time in seconds, so that no
    ///   incarnation is reused even if the file was lost or restored from an old copy.
    /// - Throws: `StorageError` if the previous incarnation cannot be read or the new one cannot be written.
    package func raiseIncarnation(above floor: UInt64 = 0) throws(StorageError) -> UInt64 {
        let name = Self.incarnationName(path)
        var previousIncarnation: UInt64 = 0
        if SystemCall.exists(name) {
            let text = String(decoding: try SystemCall.read(name), as: UTF8.self)
            // Incarnations start at 1, and there must be room for the next one.
            guard let number = UInt64(text.filter { !$0.isWhitespace }), number > 0, number < .max else {
                throw StorageError(
                    "\(name) does not hold the number of this node's starts. Restore \(path) from a copy, or choose another "
                        + "directory with --data.")
            }
            previousIncarnation = number
        }
        let incarnation = max(previousIncarnation, floor) + 1
        try SystemCall.replace(name, with: "\(incarnation)\n", in: path)
        return incarnation
    }

    /// Throws if the directory has a journal but no incarnation file, because it then does not belong to a cluster
    /// member.
    static func checkIsMember(_ path: String) throws(StorageError) {
        guard SystemCall.exists(path) else { return }
        if SystemCall.exists(incarnationName(path)) { return }
        if try segments(in: path).isEmpty { return }
        throw StorageError(
            "\(path) holds the journal of a node, and not how often it has started as a member of a cluster. Restore it from "
                + "a copy, or choose another directory with --data.")
    }

    /// Throws if the directory belongs to a cluster or to one of its members.
    static func checkIsAlone(_ path: String) throws(StorageError) {
        if let nodes = try ClusterDirectory.contents(path)?.nodes {
            throw StorageError(
                "\(path) holds a cluster of \(nodes) nodes. Start it with --nodes \(nodes), or choose another directory with "
                    + "--data.")
        }
        guard SystemCall.exists(incarnationName(path)) else { return }
        throw StorageError(
            "\(path) belongs to one node of a cluster. Name the directory above it and start the whole cluster with --nodes, "
                + "or choose another directory with --data.")
    }
}
