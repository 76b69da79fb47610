/// Any method of AMQP 0-9-1 with RabbitMQ's extensions.
package enum Method: Hashable, Sendable {
    case connectionStart(ConnectionStart)
    case connectionStartOK(ConnectionStartOK)
    case connectionSecure(ConnectionSecure)
    case connectionSecureOK(ConnectionSecureOK)
    case connectionTune(ConnectionTune)
    case connectionTuneOK(ConnectionTuneOK)
    case connectionOpen(ConnectionOpen)
    case connectionOpenOK(ConnectionOpenOK)
    case connectionClose(ConnectionClose)
    case connectionCloseOK(ConnectionCloseOK)
    case connectionBlocked(ConnectionBlocked)
    case connectionUnblocked(ConnectionUnblocked)
    case connectionUpdateSecret(ConnectionUpdateSecret)
    case connectionUpdateSecretOK(ConnectionUpdateSecretOK)
    case channelOpen(ChannelOpen)
    case channelOpenOK(ChannelOpenOK)
    case channelFlow(ChannelFlow)
    case channelFlowOK(ChannelFlowOK)
    case channelClose(ChannelClose)
    case channelCloseOK(ChannelCloseOK)
    case exchangeDeclare(ExchangeDeclare)
    case exchangeDeclareOK(ExchangeDeclareOK)
    case exchangeDelete(ExchangeDelete)
    case exchangeDeleteOK(ExchangeDeleteOK)
    case exchangeBind(ExchangeBind)
    case exchangeBindOK(ExchangeBindOK)
    case exchangeUnbind(ExchangeUnbind)
    case exchangeUnbindOK(ExchangeUnbindOK)
    case queueDeclare(QueueDeclare)
    case queueDeclareOK(QueueDeclareOK)
    case queueBind(QueueBind)
    case queueBindOK(QueueBindOK)
    case queuePurge(QueuePurge)
    case queuePurgeOK(QueuePurgeOK)
    case queueDelete(QueueDelete)
    case queueDeleteOK(QueueDeleteOK)
    case queueUnbind(QueueUnbind)
    case queueUnbindOK(QueueUnbindOK)
    case basicQos(BasicQos)
    case basicQosOK(BasicQosOK)
    case basicConsume(BasicConsume)
    case basicConsumeOK(BasicConsumeOK)
    case basicCancel(BasicCancel)
    case basicCancelOK(BasicCancelOK)
    case basicPublish(BasicPublish)
    case basicReturn(BasicReturn)
    case basicDeliver(BasicDeliver)
    case basicGet(BasicGet)
    case basicGetOK(BasicGetOK)
    case basicGetEmpty(BasicGetEmpty)
    case basicAck(BasicAck)
    case basicReject(BasicReject)
    case basicRecoverAsync(BasicRecoverAsync)
    case basicRecover(BasicRecover)
    case basicRecoverOK(BasicRecoverOK)
    case basicNack(BasicNack)
    case confirmSelect(ConfirmSelect)
    case confirmSelectOK(ConfirmSelectOK)
    case txSelect(TxSelect)
    case txSelectOK(TxSelectOK)
    case txCommit(TxCommit)
    case txCommitOK(TxCommitOK)
    case txRollback(TxRollback)
    case txRollbackOK(TxRollbackOK)

    /// Decodes a method frame's payload. Extra bytes after the last argument are an error.
    /// - Throws: If the method is unknown, or its arguments are malformed.
    package static func decode(_ payload: UnsafeRawBufferPointer) throws(MethodError) -> Method {
        var reader = WireReader(payload)
        // A payload that is too short for a method id is reported with the id 0.
        guard let rawID = try? reader.readUInt32() else { throw .malformed(MethodID(rawValue: 0), .truncated) }
        let id = MethodID(rawValue: rawID)
        do throws(WireError) {
            let method: Method
            switch id {
            case ConnectionStart.id: method = .connectionStart(try ConnectionStart(decoding: &reader))
            case ConnectionStartOK.id: method = .connectionStartOK(try ConnectionStartOK(decoding: &reader))
            case ConnectionSecure.id: method = .connectionSecure(try ConnectionSecure(decoding: &reader))
            case ConnectionSecureOK.id: method = .connectionSecureOK(try ConnectionSecureOK(decoding: &reader))
            case ConnectionTune.id: method = .connectionTune(try ConnectionTune(decoding: &reader))
            case ConnectionTuneOK.id: method = .connectionTuneOK(try ConnectionTuneOK(decoding: &reader))
            case ConnectionOpen.id: method = .connectionOpen(try ConnectionOpen(decoding: &reader))
            case ConnectionOpenOK.id: method = .connectionOpenOK(try ConnectionOpenOK(decoding: &reader))
            case ConnectionClose.id: method = .connectionClose(try ConnectionClose(decoding: &reader))
            case ConnectionCloseOK.id: method = .connectionCloseOK(ConnectionCloseOK())
            case ConnectionBlocked.id: method = .connectionBlocked(try ConnectionBlocked(decoding: &reader))
            case ConnectionUnblocked.id: method = .connectionUnblocked(ConnectionUnblocked())
            case ConnectionUpdateSecret.id:
                method = .connectionUpdateSecret(try ConnectionUpdateSecret(decoding: &reader))
            case ConnectionUpdateSecretOK.id:
                method = .connectionUpdateSecretOK(ConnectionUpdateSecretOK())
            case ChannelOpen.id: method = .channelOpen(try ChannelOpen(decoding: &reader))
            case ChannelOpenOK.id: method = .channelOpenOK(try ChannelOpenOK(decoding: &reader))
            case ChannelFlow.id: method = .channelFlow(try ChannelFlow(decoding: &reader))
            case ChannelFlowOK.id: method = .channelFlowOK(try ChannelFlowOK(decoding: &reader))
            case ChannelClose.id: method = .channelClose(try ChannelClose(decoding: &reader))
            case ChannelCloseOK.id: method = .channelCloseOK(ChannelCloseOK())
            case ExchangeDeclare.id: method = .exchangeDeclare(try ExchangeDeclare(decoding: &reader))
            case ExchangeDeclareOK.id: method = .exchangeDeclareOK(ExchangeDeclareOK())
            case ExchangeDelete.id: method = .exchangeDelete(try ExchangeDelete(decoding: &reader))
            case ExchangeDeleteOK.id: method = .exchangeDeleteOK(ExchangeDeleteOK())
            case ExchangeBind.id: method = .exchangeBind(try ExchangeBind(decoding: &reader))
            case ExchangeBindOK.id: method = .exchangeBindOK(ExchangeBindOK())
            case ExchangeUnbind.id: method = .exchangeUnbind(try ExchangeUnbind(decoding: &reader))
            case ExchangeUnbindOK.id: method = .exchangeUnbindOK(ExchangeUnbindOK())
            case QueueDeclare.id: method = .queueDeclare(try QueueDeclare(decoding: &reader))
            case QueueDeclareOK.id: method = .queueDeclareOK(try QueueDeclareOK(decoding: &reader))
            case QueueBind.id: method = .queueBind(try QueueBind(decoding: &reader))
            case QueueBindOK.id: method = .queueBindOK(QueueBindOK())
            case QueuePurge.id: method = .queuePurge(try QueuePurge(decoding: &reader))
            case QueuePurgeOK.id: method = .queuePurgeOK(try QueuePurgeOK(decoding: &reader))
            case QueueDelete.id: method = .queueDelete(try QueueDelete(decoding: &reader))
            case QueueDeleteOK.id: method = .queueDeleteOK(try QueueDeleteOK(decoding: &reader))
            case QueueUnbind.id: method = .queueUnbind(try QueueUnbind(decoding: &reader))
            case QueueUnbindOK.id: method = .queueUnbindOK(QueueUnbindOK())
            case BasicQos.id: method = .basicQos(try BasicQos(decoding: &reader))
            case BasicQosOK.id: method = .basicQosOK(BasicQosOK())
            case BasicConsume.id: method = .basicConsume(try BasicConsume(decoding: &reader))
            case BasicConsumeOK.id: method = .basicConsumeOK(try BasicConsumeOK(decoding: &reader))
            case BasicCancel.id: method = .basicCancel(try BasicCancel(decoding: &reader))
            case BasicCancelOK.id: method = .basicCancelOK(try BasicCancelOK(decoding: &reader))
            case BasicPublish.id: method = .basicPublish(try BasicPublish(decoding: &reader))
            case BasicReturn.id: method = .basicReturn(try BasicReturn(decoding: &reader))
            case BasicDeliver.id: method = .basicDeliver(try BasicDeliver(decoding: &reader))
            case BasicGet.id: method = .basicGet(try BasicGet(decoding: &reader))
            case BasicGetOK.id: method = .basicGetOK(try BasicGetOK(decoding: &reader))
            case BasicGetEmpty.id: method = .basicGetEmpty(try BasicGetEmpty(decoding: &reader))
            case BasicAck.id: method = .basicAck(try BasicAck(decoding: &reader))
            case BasicReject.id: method = .basicReject(try BasicReject(decoding: &reader))
            case BasicRecoverAsync.id: method = .basicRecoverAsync(try BasicRecoverAsync(decoding: &reader))
            case BasicRecover.id: method = .basicRecover(try BasicRecover(decoding: &reader))
            case BasicRecoverOK.id: method = .basicRecoverOK(BasicRecoverOK())
            case BasicNack.id: method = .basicNack(try BasicNack(decoding: &reader))
            case ConfirmSelect.id: method = .confirmSelect(try ConfirmSelect(decoding: &reader))
            case ConfirmSelectOK.id: method = .confirmSelectOK(ConfirmSelectOK())
            case TxSelect.id: method = .txSelect(TxSelect())
            case TxSelectOK.id: method = .txSelectOK(TxSelectOK())
            case TxCommit.id: method = .txCommit(TxCommit())
            case TxCommitOK.id: method = .txCommitOK(TxCommitOK())
            case TxRollback.id: method = .txRollback(TxRollback())
            case TxRollbackOK.id: method = .txRollbackOK(TxRollbackOK())
            default: throw WireError.unknownMethod
            }
            guard reader.remaining == 0 else { throw WireError.malformed }
            return method
        } catch {
            throw error == .unknownMethod ? .unknown(id) : .malformed(id, error)
        }
    }

    /// The method's arguments, with their concrete type erased.
    package var payload: any MethodPayload {
        switch self {
        case .connectionStart(let payload): payload
        case .connectionStartOK(let payload): payload
        case .connectionSecure(let payload): payload
        case .connectionSecureOK(let payload): payload
        case .connectionTune(let payload): payload
        case .connectionTuneOK(let payload): payload
        case .connectionOpen(let payload): payload
        case .connectionOpenOK(let payload): payload
        case .connectionClose(let payload): payload
        case .connectionCloseOK(let payload): payload
        case .connectionBlocked(let payload): payload
        case .connectionUnblocked(let payload): payload
        case .connectionUpdateSecret(let payload): payload
        case .connectionUpdateSecretOK(let payload): payload
        case .channelOpen(let payload): payload
        case .channelOpenOK(let payload): payload
        case .channelFlow(let payload): payload
        case .channelFlowOK(let payload): payload
        case .channelClose(let payload): payload
        case .channelCloseOK(let payload): payload
        case .exchangeDeclare(let payload): payload
        case .exchangeDeclareOK(let payload): payload
        case .exchangeDelete(let payload): payload
        case .exchangeDeleteOK(let payload): payload
        case .exchangeBind(let payload): payload
        case .exchangeBindOK(let payload): payload
        case .exchangeUnbind(let payload): payload
        case .exchangeUnbindOK(let payload): payload
        case .queueDeclare(let payload): payload
        case .queueDeclareOK(let payload): payload
        case .queueBind(let payload): payload
        case .queueBindOK(let payload): payload
        case .queuePurge(let payload): payload
        case .queuePurgeOK(let payload): payload
        case .queueDelete(let payload): payload
        case .queueDeleteOK(let payload): payload
        case .queueUnbind(let payload): payload
        case .queueUnbindOK(let payload): payload
        case .basicQos(let payload): payload
        case .basicQosOK(let payload): payload
        case .basicConsume(let payload): payload
        case .basicConsumeOK(let payload): payload
        case .basicCancel(let payload): payload
        case .basicCancelOK(let payload): payload
        case .basicPublish(let payload): payload
        case .basicReturn(let payload): payload
        case .basicDeliver(let payload): payload
        case .basicGet(let payload): payload
        case .basicGetOK(let payload): payload
        case .basicGetEmpty(let payload): payload
        case .basicAck(let payload): payload
        case .basicReject(let payload): payload
        case .basicRecoverAsync(let payload): payload
        case .basicRecover(let payload): payload
        case .basicRecoverOK(let payload): payload
        case .basicNack(let payload): payload
        case .confirmSelect(let payload): payload
        case .confirmSelectOK(let payload): payload
        case .txSelect(let payload): payload
        case .txSelectOK(let payload): payload
        case .txCommit(let payload): payload
        case .txCommitOK(let payload): payload
        case .txRollback(let payload): payload
        case .txRollbackOK(let payload): payload
        }
    }

    package var id: MethodID { type(of: payload).id }

    /// Writes a method frame's payload: the class and method numbers, then the arguments.
    package func encode(into writer: inout WireWriter) { payload.encode(into: &writer) }
}
