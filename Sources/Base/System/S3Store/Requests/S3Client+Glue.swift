import Core

extension S3Client {
    /// Sends a request to AWS Glue, with the credentials and in the region of the bucket. The caller repeats it.
    func callGlue(_ action: String, body: ByteSlice, completion: @escaping ObjectStore.GlueCompletion) {
        guard let address = WebAddress(self.bucket.glueService) else {
            return completion(.failure(TransferError("AWS_ENDPOINT_URL_GLUE is not a valid URL")))
        }
        self.credentials.current(at: self.now) { found in
            switch found {
            case .failure(let error): completion(.failure(TransferError(error.reason)))
            case .success(let credentials):
                self.glue.send(after: .zero) {
                    self.glueRequest(action, body: body, to: address, with: credentials)
                } completion: { outcome in
                    completion(outcome.flatMap { S3Client.body(ofGlue: $0) })
                }
            }
        }
    }

    private func glueRequest(_ action: String, body: ByteSlice, to address: WebAddress, with credentials: Credentials)
        -> WebRequest
    {
        let headers: [String: String] = [
            "host": address.authority, "content-type": "application/x-amz-json-1.1",
            "x-amz-target": "AWSGlue.\(action)", "x-amz-content-sha256": Digest.sha256([body])?.hexadecimal ?? "",
        ]
        var request = WebRequest("POST", url: address.origin + "/")
        request.headers = RequestSigner(credentials: credentials, region: self.bucket.region, service: "glue")
            .sign(method: "POST", path: "/", query: "", headers: headers, at: self.now)
        request.body = [body]
        // A page has 100 tables with all their columns.
        request.responseBytesMax = 32 << 20
        request.timeout = .seconds(60)
        request.proxy = WebProxy(for: address, environment: self.environment)
        if let path = self.environment["AWS_CA_BUNDLE"] { request.authorities = .file(path) }
        return request
    }

    /// An error has the status and the type, but not the message, which may repeat a token.
    private static func body(ofGlue response: WebResponse) -> Result<ByteSlice, TransferError> {
        guard response.status != 200 else { return .success(response.body) }
        let type: String = JSONValue(response.body.array)?["__type"]?.string ?? ""
        let word: String = String(type.split(separator: "#").last ?? "").filter { $0.isASCII && $0.isLetter }
        let status: String = "\(response.status) \(word.prefix(64))".trimmed
        let remedy = "check that the database exists, and that the brokers may get, create, update and delete tables"
        return .failure(TransferError("it has responded with \(status); \(remedy)"))
    }
}
