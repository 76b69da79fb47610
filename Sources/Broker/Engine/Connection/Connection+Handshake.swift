internal import WarrenAMQP
internal import WarrenAuth

/// The handshake up to an open connection (AMQP 0-9-1 §2.2.4), and the methods on channel 0 after it.
extension Connection {
    /// The first byte that a TLS client sends (RFC 8446 §5.1).
    private static let tlsHandshakeRecordType: UInt8 = 22

    /// Reads the first bytes of a connection. Starts the handshake if they ask for AMQP 0-9-1, and otherwise closes the
    /// connection. Returns how many bytes were used, which is 0 while the header is incomplete.
    func receiveProtocolHeader(_ bytes: UnsafeRawBufferPointer) throws(ProtocolException) -> Int {
        switch ProtocolHeader.parse(bytes) {
        case .incomplete:
            return 0
        case .other:
            if bytes.first == Self.tlsHandshakeRecordType {
                reportClose("it speaks TLS to a plain port. Let it use amqp://, or the AMQPS port")
            }
            // The server answers with the version that it speaks and closes (AMQP 0-9-1 §2.2.4).
            ProtocolHeader.bytes.withUnsafeBytes { outbound.write($0) }
            close()
            return bytes.count
        case .amqp091:
            phase = .awaitingStartOK
            send(
                ConnectionStart(
                    versionMajor: 0, versionMinor: 9, serverProperties: node.serverProperties,
                    mechanisms: Array(mechanisms.utf8), locales: Array("en_US".utf8)),
                on: 0)
            return ProtocolHeader.bytes.count
        }
    }

    /// Handles a frame that arrives before `connection.open-ok` or after a `connection.close`, and returns its size.
    func receiveBeforeOpen(_ frame: ParsedFrame) throws(ProtocolException) -> Int {
        if phase == .closing || phase == .closed { return receiveWhileClosing(frame) }
        if frame.type == .heartbeat { return frame.byteCount }
        guard frame.channel == 0, frame.type == .method else {
            throw ProtocolException(.unexpectedFrame, "expected a method frame on channel 0 while connecting")
        }
        let method = try decode(frame.payload)
        switch (phase, method) {
        case (.awaitingStartOK, .connectionStartOK(let startOK)):
            try logIn(startOK)
        case (.awaitingTuneOK, .connectionTuneOK(let tuneOK)):
            try tune(tuneOK)
        case (.awaitingOpen, .connectionOpen(let open)):
            try openVirtualHost(open)
        case (_, .connectionClose):
            send(ConnectionCloseOK(), on: 0)
            close()
        default:
            throw ProtocolException(.commandInvalid, "unexpected method while connecting")
        }
        return frame.byteCount
    }

    /// Completes the handshake, if the vhost exists and the permissions and limits allow another connection.
    private func openVirtualHost(_ open: ConnectionOpen) throws(ProtocolException) {
        guard let host = node.topology.virtualHosts[open.virtualHost] else {
            failingMethod = ConnectionOpen.id
            throw ProtocolException(.notAllowed, "vhost \(open.virtualHost) not found")
        }
        if let limit = node.configuration.connectionLimit, node.openConnectionCount >= limit {
            failingMethod = ConnectionOpen.id
            throw ProtocolException(
                .notAllowed, "connection refused: node connection limit (\(limit)) is reached")
        }
        // `failingMethod` is the method that the `connection.close` names. Set it in advance, in case the check throws.
        failingMethod = ConnectionOpen.id
        try checkOpening(host)
        failingMethod = nil
        virtualHost = host
        phase = .open
        // The connection now counts towards the limits of its user and vhost, and its heartbeats begin.
        recount()
        node.watch(self)
        send(ConnectionOpenOK(), on: 0)
    }

    /// Ignores all frames except `connection.close` and `connection.close-ok`. Returns the size of the frame.
    private func receiveWhileClosing(_ frame: ParsedFrame) -> Int {
        guard frame.channel == 0, frame.type == .method, let method = try? Method.decode(frame.payload) else {
            return frame.byteCount
        }
        switch method {
        case .connectionCloseOK: close()
        case .connectionClose:
            send(ConnectionCloseOK(), on: 0)
            // Once this count is used up, the socket is no longer kept open for the client; see `awaitsHangUp`.
            repeatedClosesToAnswer -= 1
        default: break
        }
        return frame.byteCount
    }

    /// Handles a frame on channel 0 of an open connection, and returns its size.
    func receiveOnChannelZero(_ frame: ParsedFrame) throws(ProtocolException) -> Int {
        switch frame.type {
        case .heartbeat:
            return frame.byteCount
        case .header, .body:
            throw ProtocolException(.unexpectedFrame, "expected method frame, got non method frame instead")
        case .method:
            switch try decode(frame.payload) {
            case .connectionClose:
                closeWhenIdle()
            case .connectionCloseOK:
                close()
            case .connectionUpdateSecret:
                // Just acknowledge the method. It exists for authentication backends whose tokens expire (RabbitMQ,
                // "Access Control"), and passwords here do not.
                send(ConnectionUpdateSecretOK(), on: 0)
            default:
                throw ProtocolException(.channelError, "unexpected method on channel 0")
            }
            return frame.byteCount
        }
    }

    /// Checks the client's certificate or password, and then admits or refuses the user.
    /// - Throws: If the client has chosen an unknown mechanism.
    private func logIn(_ startOK: ConnectionStartOK) throws(ProtocolException) {
        clientProperties = startOK.clientProperties
        if startOK.mechanism == Self.external, let tls { return logIn(by: tls) }
        let parsedCredentials = try LoginCredentials(startOK)
        guard let credentials = parsedCredentials, node.accepts(credentials, isFromThisMachine: isFromThisMachine)
        else { return refuse(parsedCredentials?.user ?? "", mechanism: startOK.mechanism) }
        admit(credentials.user, mechanism: startOK.mechanism)
    }

    /// Continues the handshake after a successful login.
    func admit(_ name: String, mechanism: String) {
        user = name
        self.mechanism = mechanism
        phase = .awaitingTuneOK
        send(
            ConnectionTune(
                channelMax: Limits.channelMax, frameMax: Limits.frameMax, heartbeat: Limits.heartbeatSeconds),
            on: 0)
    }

    /// Refuses a login. `checkTime` sends the error after a delay that grows with each failure.
    func refuse(_ name: String, mechanism: String) {
        let nowMilliseconds = node.now.nanoseconds / 1_000_000
        let delayMilliseconds = node.failedLogins.recordFailure(of: name, from: address, at: nowMilliseconds)
        let exception = ProtocolException(
            .accessRefused,
            "Login was refused using authentication mechanism \(mechanism). For details see the broker logfile.")
        node.report(.loginRefused(user: name, address: address))
        reportRefusal("\(mechanism) login refused: user '\(name.prefix(Int(UInt8.max)))' - invalid credentials")
        refusal = (exception, node.now.advanced(milliseconds: delayMilliseconds))
        node.watch(self)
    }

    /// Applies the client's limits. A client may lower a limit but not raise it, and 0 (no limit) counts as raising it
    /// (RabbitMQ, `rabbit_reader`).
    private func tune(_ tuneOK: ConnectionTuneOK) throws(ProtocolException) {
        try checkLimits(of: tuneOK)
        frameMax = tuneOK.frameMax
        channelMax = tuneOK.channelMax
        heartbeatSeconds = tuneOK.heartbeat
        phase = .awaitingOpen
    }

    /// Throws if a limit is outside the allowed range. A limit of 0 means "no limit", and so counts as too high.
    private func checkLimits(of tuneOK: ConnectionTuneOK) throws(ProtocolException) {
        if tuneOK.frameMax != 0, tuneOK.frameMax < Limits.frameMin {
            throw ProtocolException(
                .notAllowed,
                "negotiated frame_max = \(tuneOK.frameMax) is lower than the minimum allowed value "
                    + "(\(Limits.frameMin))")
        }
        if tuneOK.frameMax == 0 || tuneOK.frameMax > Limits.frameMax {
            throw ProtocolException(
                .notAllowed,
                "negotiated frame_max = \(tuneOK.frameMax) is higher than the maximum allowed value "
                    + "(\(Limits.frameMax))")
        }
        if tuneOK.channelMax == 0 || tuneOK.channelMax > Limits.channelMax {
            throw ProtocolException(
                .notAllowed,
                "negotiated channel_max = \(tuneOK.channelMax) is higher than the maximum allowed value "
                    + "(\(Limits.channelMax))")
        }
    }

    // MARK: Failing

    /// Ends the connection, and tells the client why if the handshake has got far enough for that. `method` is the
    /// method that caused the error, if any.
    func fail(_ exception: ProtocolException, method: MethodID? = nil) {
        // After an error, the socket is not kept open to answer repeats of the client's `connection.close`.
        repeatedClosesToAnswer = 0
        // A refused login has been logged already.
        let isRefusedLogin = refusal != nil
        if !isRefusedLogin {
            reportClose(exception.text)
            reportRefusal(exception, of: method)
        }
        let reason = ConnectionClose(
            replyCode: exception.code.rawValue, replyText: exception.text,
            classID: method?.classID ?? 0, methodID: method?.methodID ?? 0)
        switch phase {
        case .awaitingProtocolHeader, .closing, .closed:
            close()
        case .awaitingStartOK:
            // Clients without this capability expect a closed socket instead (RabbitMQ, "Authentication Failure
            // Notifications").
            if hasCapability("authentication_failure_close") { send(reason, on: 0) }
            close()
        case .awaitingTuneOK, .awaitingOpen, .open:
            closeChannels()
            send(reason, on: 0)
            phase = .closing
            // The time limit for the client's `connection.close-ok` is measured from here.
            lastReceived = node.now
        }
        node.watch(self)
    }

    /// Whether the client announced a capability, such as "connection.blocked", in its `connection.start-ok`.
    func hasCapability(_ name: String) -> Bool {
        guard case .table(let capabilities)? = clientProperties["capabilities"] else { return false }
        return capabilities[name] == .boolean(true)
    }

    /// The exception for a frame that cannot be parsed. `bytes` begins with that frame, whose first byte is its type.
    func frameException(_ error: FrameError, _ bytes: UnsafeRawBufferPointer) -> ProtocolException {
        switch error {
        case .tooLarge(let size):
            // Each frame has a 7-byte header and a 1-byte end marker around its payload.
            let maxPayloadBytes = max(Int(frameMax) - 8, 0)
            return ProtocolException(
                .frameError, "type \(bytes[0]), all octets = <<>>: {frame_too_large,\(size),\(maxPayloadBytes)}")
        case .unknownType(let type):
            return ProtocolException(.frameError, "type \(type), unknown frame type")
        case .badEnd(let marker):
            return ProtocolException(.frameError, "type \(bytes[0]), invalid frame end marker \(marker)")
        }
    }

    func methodException(_ error: MethodError, _ payload: UnsafeRawBufferPointer) -> ProtocolException {
        switch error {
        case .unknown(let id):
            return ProtocolException(.notImplemented, "method \(id.classID).\(id.methodID) is not known")
        case .malformed:
            // RabbitMQ reports unreadable arguments as a frame error.
            return ProtocolException(.frameError, "method with arguments that cannot be read")
        }
    }

    // MARK: Heartbeats

    /// Does what is due by now: sends the delayed refusal of a login, enforces the time limits for opening and closing,
    /// and checks the heartbeats. Returns when to check again, or nil if there is no need.
    func checkTime() -> Instant? {
        let now = node.now
        if let refusal, phase == .awaitingStartOK {
            guard now >= refusal.time else { return refusal.time }
            fail(refusal.exception)
            return nil
        }
        if phase != .open {
            return checkHandshakeTimeout(at: now)
        }
        // If the client has asked to close and `closeDeadline` has passed, complete the close now.
        finishCloseIfIdle()
        guard phase == .open else { return nil }
        var pendingCloseDeadline: Instant?
        if let closeDeadline, closeDeadline > now { pendingCloseDeadline = closeDeadline }
        guard heartbeatSeconds > 0 else { return pendingCloseDeadline }
        guard let nextHeartbeatCheck = checkHeartbeats(at: now) else { return nil }
        return min(nextHeartbeatCheck, pendingCloseDeadline ?? nextHeartbeatCheck)
    }

    /// Closes a connection that takes too long to open or to close. Returns when to check again; nil if closed.
    private func checkHandshakeTimeout(at now: Instant) -> Instant? {
        // `fail` sets `lastReceived` when it sends `connection.close`, so the time limit for closing starts there.
        let waitingSince = phase == .closing ? max(connectedAt, lastReceived) : connectedAt
        let deadline = waitingSince.advanced(milliseconds: Limits.handshakeSeconds * 1000)
        if now >= deadline {
            reportClose("it has not finished the handshake within \(Limits.handshakeSeconds) s")
            close()
            return nil
        }
        return deadline
    }

    /// Closes the connection after two intervals of silence from the client, and sends a heartbeat after half an
    /// interval without sending (AMQP 0-9-1 §4.2.7). Returns when to check again; nil if closed.
    private func checkHeartbeats(at now: Instant) -> Instant? {
        let intervalMilliseconds = UInt64(heartbeatSeconds) * 1000
        // While reading is paused the client does not count as silent.
        if isReadingPaused { lastReceived = now }
        if now.milliseconds(since: lastReceived) >= intervalMilliseconds * 2 {
            reportClose("it has said nothing for \(2 * UInt64(heartbeatSeconds)) s")
            reportRefusal("missed heartbeats from client, timeout: \(heartbeatSeconds)s")
            close()
            return nil
        }
        if now.milliseconds(since: lastSent) >= intervalMilliseconds / 2 {
            outbound.writeHeartbeat()
            lastSent = now
            node.noteDirty(self)
        }
        return min(
            lastSent.advanced(milliseconds: max(intervalMilliseconds / 2, 1)),
            lastReceived.advanced(milliseconds: intervalMilliseconds * 2))
    }
}

struct LoginCredentials {
    let user: String
    let password: [UInt8]

    /// Reads `PLAIN` (RFC 4616) or `AMQPLAIN` (RabbitMQ, "Access Control"); nil if the response is malformed.
    /// - Throws: `COMMAND_INVALID` for any other mechanism.
    init?(_ startOK: ConnectionStartOK) throws(ProtocolException) {
        switch startOK.mechanism {
        case "PLAIN":
            // Zero bytes separate the three parts: an authorization identity, the user and the password.
            let parts = startOK.response.split(separator: 0, maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3 else { return nil }
            user = String(decoding: parts[1], as: UTF8.self)
            password = Array(parts[2])
        case "AMQPLAIN":
            let table = startOK.response.withUnsafeBytes { bytes in
                var reader = WireReader(bytes)
                return try? FieldTable(decodingPairs: &reader)
            }
            guard let user = table?["LOGIN"]?.text, let password = table?["PASSWORD"]?.text else { return nil }
            self.user = user
            self.password = Array(password.utf8)
        default:
            throw ProtocolException(.commandInvalid, "unknown authentication mechanism '\(startOK.mechanism)'")
        }
    }
}
