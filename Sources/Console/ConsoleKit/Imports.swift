// Tables and charts write numbers everywhere, so the module is imported once.
@_exported public import WarrenBasics
