internal import WarrenAMQP

extension Method {
    /// The method without carriage returns and line feeds in the names that it declares, deletes, binds or unbinds.
    /// RabbitMQ strips them from these names only (`rabbit_channel`).
    var withoutLineFeeds: Method {
        switch self {
        case .queueDeclare(let method): .queueDeclare(stripped(method, \.queue))
        case .queueDelete(let method): .queueDelete(stripped(method, \.queue))
        case .queueBind(let method): .queueBind(stripped(method, \.queue, \.exchange))
        case .queueUnbind(let method): .queueUnbind(stripped(method, \.queue, \.exchange))
        case .exchangeDeclare(let method): .exchangeDeclare(stripped(method, \.exchange))
        case .exchangeDelete(let method): .exchangeDelete(stripped(method, \.exchange))
        case .exchangeBind(let method): .exchangeBind(stripped(method, \.source, \.destination))
        case .exchangeUnbind(let method): .exchangeUnbind(stripped(method, \.source, \.destination))
        default: self
        }
    }

    /// Returns a copy of `method` without carriage returns and line feeds in the given name fields.
    private func stripped<Payload>(_ method: Payload, _ names: WritableKeyPath<Payload, String>...) -> Payload {
        var method = method
        for name in names { method[keyPath: name] = method[keyPath: name].withoutLineFeeds }
        return method
    }
}

extension String {
    /// The string without carriage returns and line feeds, which a declaration strips from a name.
    var withoutLineFeeds: String {
        String(decoding: utf8.filter { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }, as: UTF8.self)
    }
}
