/// Keeps the incarnation of a cluster member, and checks which kind of node a directory belongs to.
extension DataDirectory {
    private static func incarnationName(_ path: String) -> String { path + "/incarnation" }

    /// Raises this node's incarnation, the number of its present start, and returns it once it is on disk. Other nodes
    /// use it to tell the starts apart.
    ///
    /// - Parameter floor: The time in seconds. The new incarnation is higher, so that none is reused even if the file
    ///   was lost or restored from an old copy.
    /// - Throws: `StorageError` if the previous incarnation cannot be read or the new one cannot be written.
    package func raiseIncarnation(above floor: UInt64 = 0) throws(StorageError) -> UInt64 {
        let name = Self.incarnationName(path)
        var last: UInt64 = 0
        if SystemCall.exists(name) {
            let text = String(decoding: try SystemCall.read(name), as: UTF8.self)
            guard let number = UInt64(text.filter { !$0.isWhitespace }), number > 0, number < .max else {
                throw StorageError(
                    "\(name) does not hold the number of this node's starts. Restore \(path) from a copy, or choose another "
                        + "directory with --data.")
            }
            last = number
        }
        let next = max(last, floor) + 1
        try SystemCall.replace(name, with: "\(next)\n", in: path)
        return next
    }

    /// Refuses a directory that has a journal but no incarnation: it is not a cluster member's. Changes nothing.
    static func checkIsMember(_ path: String) throws(StorageError) {
        guard SystemCall.exists(path), !SystemCall.exists(incarnationName(path)), try !segments(in: path).isEmpty else {
            return
        }
        throw StorageError(
            "\(path) holds the journal of a node, and not how often it has started as a member of a cluster. Restore it from "
                + "a copy, or choose another directory with --data.")
    }

    /// Refuses the directories of clusters and of their members. Changes nothing.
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
