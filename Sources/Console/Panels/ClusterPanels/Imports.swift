@_exported public import WarrenQueuePanels
