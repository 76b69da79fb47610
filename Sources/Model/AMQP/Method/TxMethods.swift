/// `tx.select` (AMQP 0-9-1 §1.9).
package struct TxSelect: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 10)

    package init() {}
}

/// `tx.select-ok` (AMQP 0-9-1 §1.9).
package struct TxSelectOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 11)

    package init() {}
}

/// `tx.commit` (AMQP 0-9-1 §1.9).
package struct TxCommit: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 20)

    package init() {}
}

/// `tx.commit-ok` (AMQP 0-9-1 §1.9).
package struct TxCommitOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 21)

    package init() {}
}

/// `tx.rollback` (AMQP 0-9-1 §1.9).
package struct TxRollback: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 30)

    package init() {}
}

/// `tx.rollback-ok` (AMQP 0-9-1 §1.9).
package struct TxRollbackOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 90, methodID: 31)

    package init() {}
}
