@_exported public import WarrenClientPanels
@_exported public import WarrenClusterPanels
