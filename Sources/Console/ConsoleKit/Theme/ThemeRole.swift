/// The purpose of a colour. The raw values are the names in a theme file.
///
/// Each colour has one meaning. `good`, `warning` and `critical` show a state, and no other role uses their colours.
package enum ThemeRole: String, CaseIterable, Sendable {
    /// Ordinary text. Its background is also the default for roles that specify none.
    case text
    /// Less important text: units, hints, and placeholders for missing values.
    case dim
    /// The endpoint's name and the panel that is open.
    case title
    /// Column headers and labels.
    case header
    /// Horizontal lines that separate parts of the screen.
    case rule
    /// The selected row.
    case selection
    /// An object or a figure that is healthy.
    case good
    /// An object or a figure that needs attention.
    case warning
    /// An object that has failed, or an error.
    case critical
    /// Numbers that are older than they should be.
    case stale
    /// Keys in the footer and the help.
    case key
    /// The inside of a dialog.
    case dialog
    /// A field for typing.
    case input
    case button
    /// The button or field that has the focus.
    case focus
    /// Chart: messages coming in.
    case publish
    /// Chart: messages delivered.
    case deliver
    /// Chart: acknowledgements.
    case ack
    /// Chart: the number of messages in a queue.
    case depth
    /// Chart: publisher confirms.
    case confirm
    /// Chart: unacknowledged messages.
    case unacked
    /// The filled part of a meter that does not show a state.
    case meter
    /// The border of a box, the empty part of a meter and the baseline of a chart. It is never used for text.
    case border
    /// Replaces `border` around one box, to show which part of the screen the keys act on.
    case focusBorder
    /// A label that does not show a state, such as "demo" or "paused".
    case badge

    /// Colours that tell the lines of one chart apart.
    package static let series: [ThemeRole] = [.publish, .deliver, .depth, .ack, .text]

    /// The role whose look is used if a theme file omits this role; nil if this role is required. The fallback must be
    /// declared before this role, because roles are read in order.
    package var fallback: ThemeRole? {
        switch self {
        case .confirm, .meter: .publish
        case .unacked: .ack
        case .border: .rule
        case .focusBorder, .badge: .title
        default: nil
        }
    }
}
