@_exported public import WarrenPanelKit
