package import Core
import Messages
import Wire

extension MetadataImage {
    /// Kafka does not record who has created a group. Groups that the same accounts may read have one share of each limit.
    package func owners(ofGroup id: String) -> Set<Account> {
        self.accessControl.accounts(granted: .read, on: .group, id)
    }

    mutating func apply(_ record: ClientQuotaRecord) {
        let entity = ClientQuotaEntity(record.entity.map { .init(type: $0.entityType, name: $0.entityName) })
        var quotas = self.clientQuotas[entity] ?? [:]
        quotas[record.key] = record.remove ? nil : record.value
        self.clientQuotas[entity] = quotas.isEmpty ? nil : quotas
    }

    mutating func apply(_ record: UserScramCredentialRecord) {
        self.scramCredentials[.init(user: record.name, mechanism: record.mechanism)] = ScramCredential(
            salt: record.salt.array, storedKey: record.storedKey.array, serverKey: record.serverKey.array,
            iterations: record.iterations)
    }

    mutating func apply(_ record: RemoveUserScramCredentialRecord) throws(MetadataError) {
        let key = ScramCredential.Key(user: record.name, mechanism: record.mechanism)
        guard self.scramCredentials.removeValue(forKey: key) != nil else {
            throw MetadataError(.unknownCredential, "user \(record.name) has no credential of that mechanism")
        }
    }

    mutating func apply(_ record: AccessControlEntryRecord) {
        self.accessControl.insert(AccessControlEntry(record), id: record.id)
    }

    mutating func apply(_ record: RemoveAccessControlEntryRecord) throws(MetadataError) {
        guard self.accessControl.remove(record.id) != nil else {
            throw MetadataError(.unknownAccessControlEntry, "there is no access control entry \(record.id)")
        }
    }

    mutating func apply(_ record: DelegationTokenRecord) {
        self.delegationTokens[record.tokenId] = DelegationToken(
            owner: record.owner, requester: record.requester, renewers: record.renewers,
            issueTimestamp: record.issueTimestamp, maxTimestamp: record.maxTimestamp,
            expirationTimestamp: record.expirationTimestamp)
    }
}

extension MetadataImage {
    /// The mechanisms for which a user has a password; empty if there is no such user.
    package func scramMechanisms(of user: String) -> [Int8] {
        ScramCredential.mechanisms.filter {
            self.scramCredentials[ScramCredential.Key(user: user, mechanism: $0)] != nil
        }
    }
}
