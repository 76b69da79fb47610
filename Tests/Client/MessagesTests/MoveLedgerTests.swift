import Testing
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages

@Suite("What has become of each message of a move")
struct MoveLedgerTests {
    private typealias Ack = MoveLedger.Acknowledgement

    /// Holds a ledger in a class, because `#expect` cannot call a struct's mutating methods.
    private final class Book {
        var ledger: MoveLedger
        init(keeps: Bool, allowance: Int?) { ledger = MoveLedger(keeps: keeps, allowance: allowance) }
        var tally: MoveTally { ledger.tally }
        func answer(_ number: UInt64, multiple: Bool, isAck: Bool) -> [Ack] {
            ledger.recordConfirm(number, multiple: multiple, isAck: isAck)
        }
        func comeBack(_ fingerprint: Int) -> Bool { ledger.recordReturn(fingerprint: fingerprint) }
        func releaseAcknowledgements() -> [Ack] { ledger.releaseAcknowledgements() }
    }

    @Test("a message is acknowledged in its queue only once its new place has confirmed it")
    func inOrder() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...5 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        #expect(book.answer(2, multiple: false, isAck: true).isEmpty)
        #expect(book.tally.moved == 0 && book.ledger.unanswered == 4)
        #expect(book.answer(1, multiple: false, isAck: true) == [Ack(tag: 2, multiple: true)])
        #expect(book.answer(5, multiple: true, isAck: true) == [Ack(tag: 5, multiple: true)])
        #expect(book.tally.moved == 5 && book.ledger.unanswered == 0 && !book.ledger.holdsAny)
        #expect(book.answer(9, multiple: true, isAck: true).isEmpty, "a number that was never given")
    }

    @Test("what is held is not acknowledged with the others")
    func held() {
        let book = Book(keeps: false, allowance: nil)
        book.ledger.publish(1, fingerprint: 1)
        book.ledger.hold(2, .unselected)
        book.ledger.publish(3, fingerprint: 3)
        #expect(
            book.answer(2, multiple: true, isAck: true)
                == [Ack(tag: 1, multiple: true), Ack(tag: 3, multiple: false)])
        #expect(book.ledger.holdsAny && book.tally.staying[.unselected] == 1 && book.tally.seen == 3)
    }

    @Test("a message that came back stays, although the broker confirms it")
    func returned() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...3 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        #expect(book.comeBack(2))
        #expect(
            book.answer(3, multiple: true, isAck: true)
                == [Ack(tag: 1, multiple: true), Ack(tag: 3, multiple: false)])
        #expect(
            book.tally.moved == 2 && book.tally.staying[.unroutable] == 1 && book.ledger.holdsAny
                && book.ledger.taken == 2)
    }

    @Test("when it is not known which one came back, all that wait stay and are counted as perhaps twice there")
    func unknown() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...3 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        _ = book.answer(1, multiple: false, isAck: true)
        #expect(!book.comeBack(9))
        book.ledger.markUnconfirmedAsUnsure()
        #expect(book.answer(3, multiple: true, isAck: true).isEmpty)
        #expect(book.tally.moved == 1 && book.tally.unsure == 2)
    }

    @Test("a refused message stays")
    func refused() {
        let book = Book(keeps: false, allowance: nil)
        book.ledger.publish(1, fingerprint: 1)
        #expect(book.answer(1, multiple: false, isAck: false).isEmpty)
        #expect(book.ledger.isRefused && book.ledger.holdsAny && book.tally.moved == 0)
    }

    @Test("when the queue is told to stop, acknowledgements wait and become one")
    func together() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...3 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        book.ledger.holdAcknowledgements()
        for number in 1...3 { #expect(book.answer(UInt64(number), multiple: false, isAck: true).isEmpty) }
        #expect(book.ledger.unanswered == 0 && book.tally.moved == 0)
        #expect(book.releaseAcknowledgements() == [Ack(tag: 3, multiple: true)])
        #expect(book.tally.moved == 3)
    }

    @Test("no more is acknowledged than lets the queue deliver what was asked for, until it has ended")
    func allowance() {
        let book = Book(keeps: false, allowance: 2)
        for tag in 1...4 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        #expect(book.answer(4, multiple: true, isAck: true) == [Ack(tag: 2, multiple: true)])
        #expect(book.releaseAcknowledgements() == [Ack(tag: 4, multiple: true)])
        #expect(book.tally.moved == 4)
    }

    @Test("one message without an answer keeps none of those behind it at both places")
    func behindUnanswered() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...4 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        for tag in 2...3 { #expect(book.answer(UInt64(tag), multiple: false, isAck: true).isEmpty) }
        #expect(book.ledger.unsettled == 4)
        #expect(book.releaseAcknowledgements() == [Ack(tag: 2, multiple: false), Ack(tag: 3, multiple: false)])
        // The late confirm arrives.
        #expect(book.answer(1, multiple: false, isAck: true) == [Ack(tag: 1, multiple: true)])
        book.ledger.abandon()
        #expect(book.tally.moved == 3 && book.tally.unsure == 1)
    }

    @Test("copied messages are never acknowledged")
    func copies() {
        let book = Book(keeps: true, allowance: nil)
        book.ledger.publish(1, fingerprint: 1)
        #expect(book.answer(1, multiple: false, isAck: true).isEmpty)
        #expect(book.tally.moved == 1 && book.ledger.holdsAny)
    }

    @Test("what had no answer when the connection ended may be at both places")
    func abandoned() {
        let book = Book(keeps: false, allowance: nil)
        for tag in 1...3 { book.ledger.publish(UInt64(tag), fingerprint: tag) }
        _ = book.answer(1, multiple: false, isAck: true)
        _ = book.comeBack(3)
        book.ledger.abandon()
        #expect(book.tally.moved == 1 && book.tally.unsure == 1)
    }
}

extension MoveLedger {
    fileprivate var holdsAny: Bool { lowestHeldTag != nil }
}
