// Nearly every file of the console draws or formats with the kit, so it is imported once.
@_exported public import WarrenConsoleKit
