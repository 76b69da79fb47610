import WarrenManagementModel
import WarrenTopology

extension PolicyInfo {
    /// The one queue to which the policy can apply; nil if it may apply to other queues, or to an exchange.
    var onlyQueue: QueueID? {
        guard !targets(nil) else { return nil }
        var name = String.UnicodeScalarView()
        var isEscaped = false
        for scalar in pattern.unicodeScalars.dropFirst() {
            if scalar == "$", !isEscaped { break }
            isEscaped = scalar == "\\" && !isEscaped
            if !isEscaped { name.append(scalar) }
        }
        let id = QueueID(vhost: vhost, name: String(name))
        return isOnly(for: id) ? id : nil
    }
}
