/// The arguments of a command that takes the addresses of a broker first, and then arguments of its own.
struct Operands {
    /// The command's broker options, plus the addresses that were found among the arguments.
    let remote: EndpointOptions
    /// The arguments that follow the addresses, such as a queue and a file.
    let values: [String]

    /// Splits a command's plain arguments into the broker's addresses and the command's own arguments.
    ///
    /// - Parameters:
    ///   - words: The arguments that are not options, such as `["localhost", "orders", "dead.jsonl"]`.
    ///   - names: The names of the required arguments, such as `["QUEUE", "FILE"]`.
    ///   - more: How many optional arguments may follow the required ones.
    /// - Throws: A usage error that names the first missing argument.
    init(
        _ words: [String], _ names: [String], more: Int = 0, at remote: EndpointOptions, for use: EndpointOptions.Use
    ) throws {
        // A command that changes a broker has no default address, so a surplus first word must be the address.
        let hasSpareWord = use == .changing && words.count > names.count
        let hasClearAddress = words.prefix(1).contains(where: Self.isAddress)
        let mayBeginWithAddress = hasSpareWord || hasClearAddress
        let beginsWithAddress = !remote.namesBroker && mayBeginWithAddress
        // Any words beyond the maximum number of the command's own arguments must be addresses.
        let addressCount = max(words.count - names.count - more, beginsWithAddress ? 1 : 0)
        self.remote = try remote.adding(Array(words.prefix(addressCount)), for: use)
        values = Array(words.dropFirst(addressCount))
        if let missing = names.dropFirst(values.count).first {
            let address = use == .changing ? "ADDRESS" : "[ADDRESS]"
            let usage = ([address] + names).joined(separator: " ")
            let fileHint = missing == "FILE" ? ", where - is standard input or output" : ""
            throw Failure("\(missing) is missing; the arguments are \(usage)\(fileHint)", .usage)
        }
    }

    /// Whether a word is clearly an address. A host name with dots is not: files and queues have such names too.
    static func isAddress(_ word: String) -> Bool {
        word.lowercased() == "localhost" || word.contains("://") || word.contains(/:[0-9]+$/)
            || word.contains(/^[0-9]+(\.[0-9]+){3}$/)
    }
}
