// To the rest of the program, both modules are one. They are apart because a release build optimizes only the other one.
@_exported public import ConfigValues
