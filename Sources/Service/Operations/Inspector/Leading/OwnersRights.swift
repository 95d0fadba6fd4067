import Configuration
import Core
import Inspection
import Metadata

/// The ACLs and the topics of one metadata image, for the evaluation of rules.
final class OwnersRights: RuleContext {
    private let image: MetadataImage
    private let authorizer: Authorizer?
    private var layers: ConfigLayers
    private var retentions: [String: Retention] = [:]
    /// A rule asks about many resources in a row.
    private var latest: Authorizer.Subject?

    init(_ image: MetadataImage, authorizer: Authorizer?, configuration: BrokerConfiguration) {
        self.image = image
        self.authorizer = authorizer
        self.layers = configuration.layers
        self.layers.dynamicDefault = image.configuration(of: .defaultBroker)
    }

    func mayRead(_ owner: AlertRule.Owner, group: String) -> Bool { self.allows(.read, owner, .group, group) }

    func mayDescribe(_ owner: AlertRule.Owner, topic: String) -> Bool { self.allows(.describe, owner, .topic, topic) }

    func owners(ofGroup id: String) -> Set<Account> { self.image.owners(ofGroup: id) }

    func isOperator(_ owner: AlertRule.Owner) -> Bool {
        self.allows(.alterConfigs, owner, .cluster, ResourceType.clusterName)
    }

    /// The account that also gets the findings about a cluster's connectors; nil if only operators may change them.
    /// An account with a user who is denied Describe on the workers' group gets none.
    func tenant(of cluster: ConnectCluster) -> String? {
        let list = self.image.accessControl
        let accounts = list.accounts(granted: .alterConfigs, on: .group, cluster.group)
            .subtracting(list.accounts(granted: .alterConfigs, on: .cluster, ResourceType.clusterName))
        // Super users need no ACL, and are operators from any host.
        let editors: [String] = accounts.map { $0.name.text }.filter {
            !self.isOperator(AlertRule.Owner(principal: $0, host: [0, 0, 0, 0]))
        }
        guard !editors.isEmpty else { return nil }
        let named: String = Account(of: "User:\(cluster.name)").name.text
        let users: [String] = editors.filter { $0.hasPrefix("User:") && $0 != AccessControlEntry.everyPrincipal }
        let denied = Set(list.principals(with: .deny, .describe, on: .group, cluster.group).map { Account(of: $0) })
        let candidates: [String] = (users.isEmpty ? [named] : users).filter { !denied.contains(Account(of: $0)) }
        return candidates.contains(named) ? named : candidates.min()
    }

    private func allows(_ operation: AccessOperation, _ owner: AlertRule.Owner, _ type: ResourceType, _ name: String)
        -> Bool
    {
        guard let authorizer = self.authorizer else { return true }
        guard let subject = self.subject(of: owner) else { return false }
        return authorizer.operations(allowedTo: subject, on: type, name, in: self.image.accessControl).allows(operation)
    }

    private func subject(of owner: AlertRule.Owner) -> Authorizer.Subject? {
        guard let principal = Principal(owner.principal), let host = HostAddress(bytes: owner.host) else { return nil }
        var subject = Authorizer.Subject(principal: principal, host: host, groups: owner.groups)
        if subject != self.latest {
            subject.resolve(in: self.image.accessControl)
            self.latest = subject
        }
        return self.latest
    }

    func retention(of topic: String) -> Retention {
        if let known = self.retentions[topic] { return known }
        let configuration = TopicConfiguration(
            layers: self.layers, overrides: self.image.configuration(of: .topic(topic)))
        func limit(_ value: Int64) -> Int64? {
            configuration.log.cleanupPolicy.contains(.delete) && value >= 0 ? value : nil
        }
        let retention = Retention(
            milliseconds: limit(configuration.log.retentionMilliseconds), bytes: limit(configuration.log.retentionBytes)
        )
        self.retentions[topic] = retention
        return retention
    }
}
