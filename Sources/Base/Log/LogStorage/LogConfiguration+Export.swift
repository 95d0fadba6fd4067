// Users of logs need these types, but no other configs. They are declared below this module, so that the declarations of
// topic configs can fill them in.
@_exported public import struct ConfigValues.LogConfiguration
@_exported public import enum ConfigValues.TopicStorage
