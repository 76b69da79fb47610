/// `tx.select` (AMQP 0-9-1 §1.9).
public struct TxSelect: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 10.
    public static let id = MethodID(classID: 90, methodID: 10)

    /// The method has no arguments.
    public init() {}
}

/// `tx.select-ok` (AMQP 0-9-1 §1.9).
public struct TxSelectOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 11.
    public static let id = MethodID(classID: 90, methodID: 11)

    /// The method has no arguments.
    public init() {}
}

/// `tx.commit` (AMQP 0-9-1 §1.9).
public struct TxCommit: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 20.
    public static let id = MethodID(classID: 90, methodID: 20)

    /// The method has no arguments.
    public init() {}
}

/// `tx.commit-ok` (AMQP 0-9-1 §1.9).
public struct TxCommitOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 21.
    public static let id = MethodID(classID: 90, methodID: 21)

    /// The method has no arguments.
    public init() {}
}

/// `tx.rollback` (AMQP 0-9-1 §1.9).
public struct TxRollback: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 30.
    public static let id = MethodID(classID: 90, methodID: 30)

    /// The method has no arguments.
    public init() {}
}

/// `tx.rollback-ok` (AMQP 0-9-1 §1.9).
public struct TxRollbackOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 31.
    public static let id = MethodID(classID: 90, methodID: 31)

    /// The method has no arguments.
    public init() {}
}
