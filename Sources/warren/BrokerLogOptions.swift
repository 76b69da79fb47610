import ArgumentParser
import Foundation
import WarrenFiles
import WarrenRemote

/// The option that names a broker's log, from which Warren learns which clients are refused.
struct BrokerLogOptions: ParsableArguments {
    @Option(
        name: .customLong("broker-log"),
        help: ArgumentHelp("A node's log, to see which clients are refused.", valueName: "file"), completion: .file())
    var files: [String] = []

    func validate() throws {
        for file in files {
            let path = URL(filePath: file).resolvingSymlinksInPath().path(percentEncoded: false)
            do {
                guard
                    try FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType == .typeRegular
                else { throw ValidationError("--broker-log \(file): this is not a file; for a pipe, use log_command") }
                try FileHandle(forReadingFrom: URL(filePath: path)).close()
            } catch let error as CocoaError {
                throw ValidationError("--broker-log \(file): \(error.systemReason)")
            }
        }
    }

    func added(to target: RemoteTarget) -> RemoteTarget {
        var target = target
        target.logFiles = files
        return target
    }
}
