@_exported public import WarrenAdminPanels
@_exported public import WarrenOverviewPanels
