extension TransferError {
    /// The reason, with the settings of the store that may help.
    var reasonWithRemedy: String {
        self.reason + (self.concernsAuthorities ? "; check apus.cloud.s3.ca.location or AWS_CA_BUNDLE" : "")
    }
}
