// Nearly every file of a panel uses these modules, so they are imported once.
@_exported public import WarrenBasics
@_exported public import WarrenConsoleKit
@_exported public import WarrenDiagnosis
@_exported public import WarrenManagementModel
@_exported public import WarrenMonitor
@_exported public import WarrenTerminal
