/// `tx.select` (AMQP 0-9-1 §1.9).
package struct TxSelect: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 10.
    package static let id = MethodID(classID: 90, methodID: 10)

    /// The method has no arguments.
    package init() {}
}

/// `tx.select-ok` (AMQP 0-9-1 §1.9).
package struct TxSelectOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 11.
    package static let id = MethodID(classID: 90, methodID: 11)

    /// The method has no arguments.
    package init() {}
}

/// `tx.commit` (AMQP 0-9-1 §1.9).
package struct TxCommit: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 20.
    package static let id = MethodID(classID: 90, methodID: 20)

    /// The method has no arguments.
    package init() {}
}

/// `tx.commit-ok` (AMQP 0-9-1 §1.9).
package struct TxCommitOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 21.
    package static let id = MethodID(classID: 90, methodID: 21)

    /// The method has no arguments.
    package init() {}
}

/// `tx.rollback` (AMQP 0-9-1 §1.9).
package struct TxRollback: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 30.
    package static let id = MethodID(classID: 90, methodID: 30)

    /// The method has no arguments.
    package init() {}
}

/// `tx.rollback-ok` (AMQP 0-9-1 §1.9).
package struct TxRollbackOK: EmptyMethod, Hashable, Sendable {
    /// Class 90, method 31.
    package static let id = MethodID(classID: 90, methodID: 31)

    /// The method has no arguments.
    package init() {}
}
