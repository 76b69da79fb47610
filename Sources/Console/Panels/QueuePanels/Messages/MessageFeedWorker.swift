import Foundation
import Synchronization
import WarrenBasics
import WarrenChanges
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTopology

/// A request from the console to the ``MessageFeedWorker``. The ticket identifies the reading.
package enum ReadCommand: PanelRequest {
    /// End the previous reading and begin to read a stream. Tailing an exchange has no such command: it declares a
    /// queue, so it is started by a ``ConsoleOrder``.
    case begin(Ticket, QueueID, StreamStart)
    /// End the previous reading and begin to search a file.
    case search(Ticket, ReadOrder)
    /// Send one more batch as soon as messages are available.
    case more(Ticket)
    /// End this reading and all before it.
    case stop(Ticket)
    case findFirstOffset(QueueID)

    package func send(_ context: BrokerServices) {
        context.worker(MessageFeedWorker.self).execute(self, at: context.endpoint)
    }
}

extension PanelEffect {
    package static func read(_ command: ReadCommand) -> PanelEffect { .request(command) }

    package static func news(_ news: ReadNews) -> PanelEffect { MessagesPanel.update { $0.receive(news, $1) } }
}

/// An event that the ``MessageFeedWorker`` reports to the console.
package enum ReadNews: Sendable {
    /// Messages have arrived, or the state of the tail has changed. The first such event means that the reading has
    /// begun.
    case arrived(Ticket, [ReadMessage], TailStatus?)
    /// The status of the messages that are held from a queue has changed.
    case holds(Ticket, HoldStatus)
    /// The search of a file has made progress.
    case searched(Ticket, SearchStatus)
    /// A queue was read through the management API, because AMQP has failed for this reason.
    case fetched(Ticket, [ReadMessage], reason: String)
    /// The reading has ended by itself, or could not begin.
    case ended(Ticket, reason: String)
    /// The first offset of a stream; nil if the stream sent no message.
    case firstOffset(QueueID, Result<Int?, EndpointError>)
}

/// Reads from a queue, a tail or a stream in the background. Only one reading runs at a time, and ``close()`` ends it.
///
/// Messages are posted only after ``ReadCommand/more(_:)``, so they cannot pile up behind a blocked terminal.
final class MessageFeedWorker: Worker {
    private struct Running {
        var ticket: Ticket
        var source: any MessageSource
        /// Ends when the source is closed.
        var task: Task<Void, Never>
    }

    private struct Contents {
        var opening: (ticket: Ticket, task: Task<Result<any MessageSource, EndpointError>, Never>)?
        var running: Running?
        var openTails = 0
        /// Readings with tickets up to this number must not begin any more.
        var stoppedUpTo = 0
        /// The reading for which the console has requested another batch.
        var batchRequestedFor: Ticket?
    }

    /// The interval at which messages are posted to the console.
    private static let pace: Duration = .milliseconds(100)
    /// The maximum number of messages in one post from a tail, a stream or a file.
    private static let batch = 200
    /// The maximum number of messages in one post from a queue.
    private static let queueBatch = 2_000
    /// The maximum number of messages to fetch through the management API.
    private static let maxFetched = 100
    /// How many times, at intervals of ``pace``, the worker checks for the first message of a stream.
    private static let firstMessageAttempts = 50

    private let reader: (any MessageReading)?
    private let post: @Sendable ([PanelEffect]) -> Void
    private let contents = Mutex(Contents())

    /// Creates a worker that reads messages through `context.mover`, which knows the AMQP addresses. If the mover does
    /// not conform to ``MessageReading``, every attempt to read over AMQP fails.
    init(_ context: BrokerServices) {
        reader = context.mover as? any MessageReading
        post = context.post
    }

    /// Ends the running reading, and prevents any other from beginning.
    func close() { stop(upTo: .max) }

    /// Whether a tail is still open. Its temporary queue must be deleted before the process exits.
    var isBusy: Bool { contents.withLock { $0.openTails > 0 } }

    func execute(_ command: ReadCommand, at endpoint: any Inspecting) {
        func read(_ order: ReadOrder, _ ticket: Ticket) {
            Task {
                do throws(EndpointError) { try await begin(order, ticket, at: endpoint) } catch {
                    post([.news(.ended(ticket, reason: error.message))])
                }
            }
        }
        switch command {
        case .begin(let ticket, let stream, let start): read(.stream(stream, from: start), ticket)
        case .search(let ticket, let order): read(order, ticket)
        case .more(let ticket): contents.withLock { $0.batchRequestedFor = ticket }
        case .stop(let ticket): stop(upTo: ticket.number)
        case .findFirstOffset(let stream):
            Task { post([.news(.firstOffset(stream, await firstOffset(of: stream, at: endpoint)))]) }
        }
    }

    /// Stops all earlier readings and begins this one, which continues in the background.
    /// - Returns: False if a stop cancelled the opening. True if the source was opened, even if a stop then closed it.
    /// - Throws: If it did not begin for another reason.
    @discardableResult
    func begin(_ order: ReadOrder, _ ticket: Ticket, at endpoint: any Inspecting) async throws(EndpointError) -> Bool {
        stop(upTo: ticket.number - 1)
        // Messages that were held must be back before their queue is read again.
        if let previousReading = contents.withLock({ $0.running }), previousReading.ticket.number < ticket.number {
            await previousReading.task.value
        }
        let openingTask = startOpening(order, ticket, at: endpoint)
        let openResult = await openingTask.value
        if case .failure = openResult, openingTask.isCancelled { return false }
        let source = try openResult.get()
        let isWanted = startRunning(source, ticket)
        if !isWanted { await source.close() }
        return true
    }

    /// Opens the source in a task that ``stop(upTo:)`` can cancel, because a tail may need seconds to create its
    /// bindings. The task is cancelled at once if the reading has already been stopped.
    private func startOpening(_ order: ReadOrder, _ ticket: Ticket, at endpoint: any Inspecting) -> Task<
        Result<any MessageSource, EndpointError>, Never
    > {
        let openingTask = Task { () -> Result<any MessageSource, EndpointError> in
            do throws(EndpointError) { return .success(try await open(order, at: endpoint)) } catch {
                return .failure(error)
            }
        }
        contents.withLock { contents in
            let isStopped = ticket.number <= contents.stoppedUpTo
            if isStopped { openingTask.cancel() } else { contents.opening = (ticket, openingTask) }
        }
        return openingTask
    }

    /// Starts the task that posts the source's messages. Returns false, and starts nothing, if the reading was stopped
    /// while its source was being opened.
    private func startRunning(_ source: any MessageSource, _ ticket: Ticket) -> Bool {
        contents.withLock { contents in
            guard ticket.number > contents.stoppedUpTo else { return false }
            if source.tail != nil { contents.openTails += 1 }
            contents.running = Running(ticket: ticket, source: source, task: Task { await run(source, ticket) })
            return true
        }
    }

    /// Reads a queue, and returns once its messages have gone back to it. If reading over AMQP cannot begin and
    /// `mayUseManagement` is true, the messages are fetched through the management API instead.
    func browse(
        _ lookOrder: MoveOrder, _ ticket: Ticket, mayUseManagement: Bool, at endpoint: PollingClient.Endpoint
    ) async throws(EndpointError) -> OrderResult {
        do throws(EndpointError) {
            try await begin(ReadOrder(lookOrder), ticket, at: endpoint)
        } catch .notBegun(let what, let reason) where mayUseManagement {
            // Fall back to the management API. It requeues the messages at once, and its JSON is too inexact for a
            // safety copy, so refuse if that could remove a message.
            let sourceQueue = try await MovePlan.read(lookOrder, at: endpoint).source
            let isRequeueSafe = sourceQueue?.hazards(heldSince: nil) == []
            guard isRequeueSafe || lookOrder.accepted.contains(.lostMessages) else {
                throw .notBegun(what, reason: "\(reason); browsing via the management API could drop messages")
            }
            return try await fetchViaManagement(lookOrder, ticket, because: reason, at: endpoint)
        }
        let running = running(ticket)
        await running?.task.value
        let hold = running?.source.hold ?? HoldStatus()
        return .returned(hold.held, atRisk: hold.atRisk, hold.returning)
    }

    /// Fetches messages for viewing only. The broker requeues them at once. `reason` says why AMQP could not be used.
    private func fetchViaManagement(
        _ lookOrder: MoveOrder, _ ticket: Ticket, because reason: String, at endpoint: PollingClient.Endpoint
    ) async throws(EndpointError) -> OrderResult {
        let id = lookOrder.from
        let messages = try await endpoint.getMessages(
            vhost: id.vhost, queue: id.name, count: min(lookOrder.count, Self.maxFetched), mode: .requeue,
            truncate: ReadMessage.keptBytes)
        let now = Int(Date().timeIntervalSince1970 * 1_000)
        post([.news(.fetched(ticket, messages.map { ReadMessage($0, receivedAt: now) }, reason: reason))])
        return .returned(messages.count)
    }

    /// The source of the reading `ticket`, which can move the messages that it holds unacked. Nil if another reading
    /// has begun since.
    func mover(of ticket: Ticket) -> (any MessageMoving)? { running(ticket)?.source as? any MessageMoving }

    private func running(_ ticket: Ticket) -> Running? {
        contents.withLock { $0.running?.ticket == ticket ? $0.running : nil }
    }

    private func open(_ order: ReadOrder, at endpoint: any Inspecting) async throws(EndpointError) -> any MessageSource
    {
        guard let reader else { throw .notBegun("reading", reason: "no AMQP address is known") }
        return try await reader.begin(order, at: endpoint)
    }

    /// Cancels every reading whose ticket number is at most `number`, and prevents such readings from beginning later.
    private func stop(upTo number: Int) {
        contents.withLock { contents in
            contents.stoppedUpTo = max(contents.stoppedUpTo, number)
            if let opening = contents.opening, opening.ticket.number <= number { opening.task.cancel() }
            if let running = contents.running, running.ticket.number <= number { running.task.cancel() }
        }
    }

    /// Polls the source until the task is cancelled or the source fails, and then closes it. Messages are posted only
    /// when the console has requested a batch, and each status is posted whenever it changes.
    private func run(_ source: any MessageSource, _ ticket: Ticket) async {
        var tailStatus = source.tail
        var hold: HoldStatus?
        var search: SearchStatus?
        // Only a source that reads a queue holds messages.
        let isQueue = source.hold != nil
        let batch = isQueue ? Self.queueBatch : Self.batch
        // This first, empty arrival tells the console that the reading has begun.
        post([.news(.arrived(ticket, [], tailStatus))])
        do throws(EndpointError) {
            while (try? await Task.sleep(for: Self.pace)) != nil {
                // Dequeue even if no batch was requested, because that is how the source reports a failure.
                let isBatchRequested = contents.withLock { $0.batchRequestedFor == ticket }
                let messages = try source.dequeue(atMost: isBatchRequested ? batch : 0)
                // Deferred, so that the statuses follow the messages that they count, and are posted after `continue`
                // too.
                defer {
                    if let latest = source.hold, latest != hold {
                        hold = latest
                        post([.news(.holds(ticket, latest))])
                    }
                    if let latest = source.search, latest != search {
                        search = latest
                        post([.news(.searched(ticket, latest))])
                    }
                }
                guard !messages.isEmpty || source.tail != tailStatus else { continue }
                if !messages.isEmpty {
                    contents.withLock { if $0.batchRequestedFor == ticket { $0.batchRequestedFor = nil } }
                }
                tailStatus = source.tail
                post([.news(.arrived(ticket, messages, tailStatus))])
            }
        } catch .unreachable(_, let reason, _) {
            post([.news(.ended(ticket, reason: reason.description))])
        } catch {
            post([.news(.ended(ticket, reason: error.message))])
        }
        await source.close()
        let isTail = source.tail != nil
        if isTail { contents.withLock { $0.openTails -= 1 } }
        // Post an empty event to wake the console, which checks `isBusy` only after an event.
        post([])
    }

    /// Reads the first message of a stream to learn its offset. The offset is nil if no message arrives within
    /// ``firstMessageAttempts``.
    private func firstOffset(of stream: QueueID, at endpoint: any Inspecting) async -> Result<Int?, EndpointError> {
        var source: (any MessageSource)?
        var result: Result<Int?, EndpointError> = .success(nil)
        do throws(EndpointError) {
            source = try await open(.stream(stream, from: .first), at: endpoint)
            for _ in 0..<Self.firstMessageAttempts {
                guard (try? await Task.sleep(for: Self.pace)) != nil else { break }
                if let offset = try source?.dequeue(atMost: 1).first?.offset {
                    result = .success(offset)
                    break
                }
            }
        } catch {
            result = .failure(error)
        }
        await source?.close()
        return result
    }
}
