// Written by scripts/api_types.py from /apus/v1/openapi.json. Do not edit.

declare namespace API {
  /** A 64-bit integer in decimal. */
  type Int64 = string;

  /** A time in ISO 8601. */
  type Time = string;

  /** What GET returns, by path below /apus/v1/. */
  interface Resources {
    "accounts": AccountPage;
    "acls": AclPage;
    "acls/explain": AccessExplanation;
    "address-lists": AddressListList;
    "alerts": AlertList;
    "alerts/receivers": ReceiverList;
    "alerts/rules": AlertRuleList;
    "alerts/silences": SilenceList;
    "availability": MonthAvailability;
    "balancer": Balancer;
    "balancer/plan": BalancerPlan;
    "bin": BinEntryList;
    "brokers": BrokerList;
    "brokers/{broker}/decommission": Decommission;
    "brokers/{broker}/replicas": ReplicaPage;
    "client-metrics": PushingClientPage;
    "client-metrics/{instance}": ClientMetricsList;
    "clients": ConnectedClientPage;
    "configs": ConfigList;
    "configs/losses": ConfigLossList;
    "connect": ConnectClusterList;
    "connect/{cluster}": ConnectOverview;
    "features": FeatureList;
    "findings": Findings;
    "group": GroupDetails;
    "group/dead-letters": DeadLetterPage;
    "groups": GroupSummaryPage;
    "log-dirs": LogDirectoryList;
    "login": LoginMethods;
    "login/oidc": SignOn;
    "losses": LossReportList;
    "mirrored-topics": MirroredTopics;
    "mirrors": MirrorList;
    "mirrors/{mirror}": Mirror;
    "mirrors/{mirror}/hashes": MirrorPayload;
    "mirrors/{mirror}/lineage": MirrorPayload;
    "openapi.json": unknown;
    "overview": Overview;
    "quorum": Quorum;
    "quotas": QuotaList;
    "read-only-topics": ReadOnlyTopics;
    "reassignments": ReassignmentPage;
    "records": RecordPage;
    "reports": ReportList;
    "reports/{date}": DailyReport;
    "rights": Rights;
    "roles": RolePage;
    "schemas/bundles/{schema}": SchemaBundle;
    "schemas/configs": ScopedConfigs;
    "session": Session;
    "subjects": SubjectPage;
    "subjects/{subject}/versions/{version}/outline": SchemaOutline;
    "tables": TablePage;
    "tables/{topic}": Table;
    "tables/{topic}/rows": TableSample;
    "throughput": Throughput;
    "tokens": TokenList;
    "topics": TopicPage;
    "topics/{topic}": Topic;
    "topics/{topic}/partitions": PartitionPage;
    "topics/{topic}/partitions/{partition}/producers": ProducerList;
    "transaction": Transaction;
    "transactions": TransactionPage;
    "usage": UsageStatement;
    "users": UserPage;
    "zones": ZoneList;
  }

  interface AccessExplanation {
    /** What the ACLs decide. */
    allowed: boolean;
    reason: "no_authorizer" | "super_user" | "acl" | "no_acl_for_resource" | "no_acl_allows";
    explanation: string;
    /** The ACL that decides. */
    acl: Acl | null;
    /** The user, group or role of that ACL. */
    deciding_principal: string | null;
    /** The roles of the principal and of its groups. */
    roles: string[];
    /** Why the user cannot connect from the host. Needs DescribeConfigs. */
    address_refusal: string | null;
  }

  interface Account {
    name: string;
    /** The nearest account above it. */
    parent: string | null;
    has_password: boolean;
    /** Its tokens that the caller may describe. */
    tokens: number;
    acls: number;
    /** The roles that have it as a member. */
    roles: string[];
    /** Empty allows all addresses. */
    allow: string[];
    deny: string[];
  }

  interface AccountPage {
    data: Account[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface Acl {
    resource_type: string;
    resource_name: string;
    pattern_type: string;
    principal: string;
    host: string;
    operation: string;
    permission: string;
  }

  interface AclList {
    data: Acl[];
  }

  interface AclPage {
    data: Acl[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    /** False if the node has no authorizer and allows everything. */
    enabled: boolean;
  }

  interface AddressList {
    account: string | null;
    listener: string | null;
    /** Empty allows all addresses. */
    allow: string[];
    deny: string[];
  }

  interface AddressListList {
    data: AddressList[];
  }

  interface Advice {
    kind: string;
    text: string;
  }

  interface AlertList {
    data: Finding[];
  }

  interface AlertRule {
    name: string;
    /** The rule sees what this principal may see. */
    owner: string;
    group: string | null;
    group_prefix: string | null;
    topic: string | null;
    measure: "records" | "bytes" | "seconds" | "stalled" | "expiring" | "silent";
    threshold: Int64 | null;
    for_seconds: number;
    severity: "warning" | "critical";
    receivers: string[];
    /** Whether it notifies the default receivers. */
    default_receivers: boolean;
    /** The number of groups or topics for which it fires. */
    firing: number;
  }

  interface AlertRuleList {
    data: AlertRule[];
  }

  interface Assignment {
    topic: string;
    partition: number;
    replicas: number[];
  }

  interface Availability {
    /** Null if no round was due. */
    percent: number | null;
    /** A round counts once for each probe partition. */
    good_rounds: number;
    due_rounds: number;
    downtime_seconds: number;
  }

  interface AvailabilityTarget {
    edition: string;
    percent: number;
  }

  interface Balancer {
    mode: "off" | "membership" | "continuous";
    /** The broker that runs the balancer. */
    broker: number | null;
    bytes_per_second: Int64;
    idle: boolean;
    decommissioned: number[];
    /** New brokers that are being filled. */
    pending: number[];
    running: RunningMove[];
    waiting_moves: number;
    waiting_leader_changes: number;
    remaining_bytes: Int64;
    /** If nothing holds up the moves. */
    seconds_left: number;
    /** Whether moves wait for one of the obstacles to go. */
    held_up: boolean;
    obstacles: string[];
  }

  interface BalancerPlan {
    moves: PlannedMove[];
    leader_changes: PlannedMove[];
    elections: number;
    bytes: Int64;
    seconds: number;
    obstacles: string[];
  }

  interface BinEntry {
    topic: string;
    topic_id: string;
    cause: "deletion" | "retention";
    since: Time;
    until: Time;
  }

  interface BinEntryList {
    data: BinEntry[];
  }

  interface Broker {
    id: number;
    zone: string | null;
    /** Of the listener whose logins this request has used. */
    address: string | null;
    /** An unresponsive broker is not fenced yet, but does not answer this node. */
    state: "active" | "unresponsive" | "stopping" | "down" | "decommissioning" | "decommissioned";
    is_controller: boolean;
    leaders: number;
    replicas: number;
    /** The size of all replicas. */
    bytes: Int64 | null;
    bytes_in_per_second: number | null;
    bytes_out_per_second: number | null;
    records_in_per_second: number | null;
    requests_per_second: number | null;
    connections: number | null;
    disk_total_bytes: Int64 | null;
    disk_used_bytes: Int64 | null;
    /** The age of the sizes. */
    figures_age_seconds: number | null;
  }

  interface BrokerList {
    data: Broker[];
  }

  interface ClientMetrics {
    instance_id: string;
    broker: number;
    principal: string;
    address: string;
    client_id: string | null;
    software_name: string | null;
    software_version: string | null;
    pushed_at: Time | null;
    /** Whether the client has announced that it closes. */
    terminated: boolean;
    series: number;
    /** The data points of the last push that were not kept. */
    dropped_points: number;
    metrics: ClientSeries[];
  }

  interface ClientMetricsList {
    data: ClientMetrics[];
  }

  interface ClientSeries {
    name: string;
    attributes: { [name: string]: string };
    type: "gauge" | "counter";
    value: number;
  }

  interface ClientSoftware {
    name: string | null;
    version: string | null;
    connections: number;
  }

  interface Compatibility {
    is_compatible: boolean;
    messages?: string[];
    warnings?: string[];
  }

  interface Config {
    name: string;
    value: string | null;
    /** Whether the value is set here and not inherited. */
    own: boolean;
    source: "unknown" | "topic" | "broker" | "broker_defaults" | "file" | "default" | "logger" | "client_metrics" | "group";
    sensitive: boolean;
    read_only: boolean;
    documentation: string | null;
  }

  interface ConfigList {
    data: Config[];
  }

  interface ConfigLossList {
    data: string[];
  }

  interface ConnectCluster {
    name: string;
    /** Its ACLs decide who may use the connectors. */
    group: string;
    urls: string[];
    sink_group_prefix: string | null;
    tasks_per_worker: number;
    may_see_configs: boolean;
    /** Whether the caller may pause, resume and restart. */
    may_operate: boolean;
    may_change: boolean;
  }

  interface ConnectClusterList {
    /** Whether this broker has apus.connect.allowed.urls. */
    enabled: boolean;
    data: ConnectCluster[];
  }

  interface ConnectOverview {
    name: string;
    /** Its ACLs decide who may use the connectors. */
    group: string;
    urls: string[];
    sink_group_prefix: string | null;
    tasks_per_worker: number;
    may_see_configs: boolean;
    /** Whether the caller may pause, resume and restart. */
    may_operate: boolean;
    may_change: boolean;
    /** Why the connectors are unknown. */
    error: string | null;
    workers_wanted: number | null;
    connectors: Connector[];
  }

  interface ConnectedClient {
    broker: number;
    listener: string;
    principal: string;
    address: string;
    port: number;
    client_id: string | null;
    software_name: string | null;
    software_version: string | null;
    connected_at: Time;
    bytes_in: Int64;
    bytes_out: Int64;
    apis: UsedApi[];
  }

  interface ConnectedClientPage {
    data: ConnectedClient[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    software: ClientSoftware[];
    missing_brokers: number[];
    /** Whether a broker has more than the 20,000 that it reports. */
    truncated: boolean;
  }

  interface Connector {
    name: string;
    /** sink, source or unknown. */
    type: string;
    class: string | null;
    /** Of the connector together with its tasks. */
    state: string;
    /** Without DescribeConfigs and Read on its topics, only the class of the exception. */
    cause: string | null;
    group: string | null;
    /** In records. It needs Describe on the sink's group and topics. */
    lag: Int64 | null;
    lag_seconds: number | null;
    tasks_max: number;
    bounds: ConnectorBounds | null;
    /** Recent automatic restarts. */
    restarts: number | null;
    restarted_at: Time | null;
    /** The last automatic change of the tasks. */
    scaling: string | null;
    scaled_at: Time | null;
    tasks: ConnectorTask[];
  }

  interface ConnectorBounds {
    min: number;
    max: number;
    lag_seconds: number;
  }

  interface ConnectorTask {
    id: number;
    state: string;
    worker: string;
    cause: string | null;
  }

  interface Credential {
    mechanism: string;
    iterations: number;
  }

  interface DailyReport {
    date: string;
    time_zone: string;
    cluster_id: string;
    /** False until the day is over. */
    complete: boolean;
    start: Time;
    end: Time;
    availability: Availability;
    target: AvailabilityTarget | null;
    zones: ZoneAvailability[];
    points: ReportPoint[];
    bytes_in: Int64;
    bytes_out: Int64;
    /** At most 100, as they were at the end of the day. */
    findings: Finding[];
    omitted_findings: number;
    disks: DiskForecast[];
    /** The groups with the largest lag of the day. */
    lags: GroupBacklog[];
    advice: Advice[];
  }

  interface DayAvailability {
    date: string;
    /** Null if no round was due. */
    percent: number | null;
    /** A round counts once for each probe partition. */
    good_rounds: number;
    due_rounds: number;
    downtime_seconds: number;
  }

  interface DeadLetter {
    /** PARTITION:OFFSET in the dead-letter topic, or TOPIC:PARTITION:OFFSET of a kept job. */
    id: string;
    partition: number;
    offset: Int64;
    /** Null for a kept job. */
    time: Time | null;
    source_topic: string;
    source_partition: number;
    source_offset: Int64;
    delivery_count: number | null;
    cause: string;
    /** Of the job, cut at 1 KiB. */
    key: RecordBytes | null;
    value: RecordBytes | null;
    /** Whether the letter contains the job. */
    has_copy: boolean;
    /** A redrive has begun to send it, and has not finished. */
    interrupted: boolean;
  }

  interface DeadLetterPage {
    /** Null if the group has no dead-letter topic, and keeps its failed jobs. */
    topic: string | null;
    /** By partition and offset. */
    data: DeadLetter[];
    /** The jobs that could not be read. They have no key or value, and match no search. */
    unread: number;
    cursor: string | null;
  }

  interface DecodedData {
    schema_id?: number;
    /** A subject with the schema, preferably the topic's. */
    subject?: string;
    /** Of the subject. */
    version?: number;
    /** As a request that produces names it. */
    type?: "BINARY" | "STRING" | "JSON" | "AVRO" | "PROTOBUF" | "JSONSCHEMA";
    /** Of Protobuf. */
    message?: string;
    /** JSON in the requested style; as a string if it is truncated, or with decode=text. */
    data?: unknown;
    truncated?: boolean;
    /** Why it has no data. */
    error?: string;
  }

  interface Decommission {
    brokers: number[];
    /** Whether the brokers can be stopped. */
    empty: boolean;
    replicas_left: number;
    bytes_left: Int64;
    seconds_left: number | null;
    /** Why replicas do not move. */
    problems: string[];
  }

  interface DeviceLogin {
    device_code: string;
    user_code: string;
    verification_uri: string;
    verification_uri_complete: string | null;
    /** In seconds. */
    expires_in: number;
    /** In seconds. */
    interval: number;
  }

  interface DirectoryMove {
    topic: string;
    partition: number;
    from: string;
    to: string;
    bytes: Int64;
  }

  interface DirectoryMoveList {
    data: DirectoryMove[];
  }

  interface DiskForecast {
    broker: number;
    path: string;
    used_percent: number;
    total_bytes: Int64;
    full_in_hours: number | null;
  }

  interface Feature {
    name: string;
    /** 0 if the feature is disabled. */
    level: number;
    min_level: number;
    max_level: number;
  }

  interface FeatureList {
    data: Feature[];
  }

  interface FeatureUpdate {
    name: string;
    from: number;
    to: number;
  }

  interface FeatureUpdateList {
    data: FeatureUpdate[];
  }

  interface Finding {
    id: string;
    check: string;
    subject: string;
    /** Of a resolved finding, the highest that it had. */
    severity: "warning" | "critical";
    state: "firing" | "resolved";
    /** What is wrong. */
    value: string;
    cause: string;
    remedy: string;
    consequences: string[];
    since: Time;
    resolved_at: Time | null;
    duration_seconds: number;
    silenced: boolean;
    rule: string | null;
    group: string | null;
    /** Its problem has ended, and it is resolved if that lasts. */
    recovering: boolean;
    /** It is from a rule of another account, which is not an operator. */
    foreign: boolean;
  }

  interface Findings {
    /** Null if it does not answer. */
    inspector: number | null;
    inspected_at: Time | null;
    /** Brokers without inspection. */
    not_inspected: number[];
    /** The most urgent first. */
    data: Finding[];
    /** Problems that have not lasted long enough to fire. */
    pending: PendingProblem[];
  }

  interface GroupBacklog {
    group: string;
    records: Int64;
  }

  interface GroupDetails {
    id: string;
    /** classic, consumer, share or streams. */
    type: string;
    state: string;
    protocol_type: string;
    assignor: string;
    coordinator: number;
    /** Of the partitions with a committed offset or without an owner. */
    lag: GroupLag;
    members: GroupMember[];
    offsets: GroupOffset[];
    /** The last 20, the newest first. */
    rebalances: GroupRebalance[] | null;
    /** Only in a streams group. */
    topology: Subtopology[] | null;
    /** Why a streams group is NotReady, and the remedy. */
    not_ready: string | null;
  }

  interface GroupLag {
    /** Null if it is unknown. */
    records: Int64 | null;
    bytes: Int64 | null;
    /** The age of the first unread record. */
    seconds: number | null;
  }

  interface GroupMember {
    id: string;
    instance_id: string | null;
    client_id: string;
    host: string;
    assignment: GroupPartition[];
    /** Only in a streams group. */
    tasks: StreamsTasks | null;
  }

  interface GroupOffset {
    topic: string;
    partition: number;
    /** For a share group, its start offset. */
    committed: Int64 | null;
    start: Int64 | null;
    end: Int64 | null;
    /** Where the oldest open transaction begins, or else the end. */
    stable_end: Int64 | null;
    lag: GroupLag;
    /** The id of the member that reads the partition; null in a share group. */
    member: string | null;
    /** The records that the members of a share group hold. */
    in_flight: Int64 | null;
    /** Since the leader has loaded the share group's state. */
    redelivered: Int64 | null;
    /** The records that are kept at the limit of deliveries. */
    given_up: Int64 | null;
    /** The offset of the last of them. */
    last_given_up: Int64 | null;
    /** For how long new records have waited for the first unfinished one. */
    stalled_seconds: number | null;
    /** Of a share group, since the brokers started. */
    jobs: QueueJobs | null;
    /** Why the state of a share group is unknown here. */
    problem: string | null;
  }

  interface GroupPartition {
    topic: string;
    partition: number;
  }

  interface GroupRebalance {
    time: Time;
    epoch: number;
    cause: string;
    reason: string;
    duration_ms: number | null;
  }

  interface GroupSummary {
    id: string;
    type: string;
    state: string;
    protocol_type: string;
    coordinator: number;
    members: number;
    /** The first 20. */
    topics: string[];
    topic_count: number;
    lag: GroupLag;
    /** The offsets that the lag omits: markers, deleted, aborted and finished records. */
    uncounted: Int64;
    /** In the last ten minutes. */
    rebalances: number;
  }

  interface GroupSummaryPage {
    data: GroupSummary[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    /** The age of the brokers' reports. */
    age_ms: number;
    /** Brokers that have not reported. */
    missing_brokers: number[];
  }

  interface LogDirectory {
    broker: number;
    path: string;
    offline: boolean;
    /** Whether it gets no new replicas. */
    cordoned: boolean;
    /** The size of its volume. */
    total_bytes: Int64 | null;
    usable_bytes: Int64 | null;
    /** The size of its replicas. */
    bytes: Int64;
    replicas: number;
  }

  interface LogDirectoryList {
    data: LogDirectory[];
    /** The brokers that did not respond. Their part of the list is missing. */
    missing_brokers: number[];
  }

  interface LoginMethods {
    methods: ("password" | "bearer" | "certificate" | "anonymous" | "oidc")[];
  }

  interface LoginToken {
    status: "pending" | "slow_down" | "done";
    /** For OAUTHBEARER and HTTP, on every broker. */
    token?: string;
    expires_in_ms?: number;
    /** Gets the next token. Keep the latest, also while pending. */
    renewal?: string;
    principal?: string;
    groups?: string[];
  }

  interface LossGroup {
    group: string;
    offset: Int64;
  }

  interface LossReplica {
    broker: number;
    /** Whether it stated its log before the election. */
    answered: boolean;
    /** Whether it has completed the report since. */
    returned: boolean;
    /** Of its last record; -1 for an empty log. */
    last_epoch: number | null;
    end_offset: Int64 | null;
    high_watermark: Int64 | null;
    /** The records that it keeps in the directory of the partition. */
    set_aside: OffsetSpan | null;
  }

  interface LossReport {
    topic: string;
    partition: number;
    time: Time;
    trigger: "config" | "request" | "last_leader";
    leader: number;
    leader_epoch: number;
    /** Of the leader's log at the election. */
    end_offset: Int64 | null;
    loss: "certain" | "possible" | "none_found";
    /** Offsets below a high watermark that the leader lacks. */
    certainly_lost: OffsetSpan | null;
    possibly_lost: OffsetSpan | null;
    /** Of the records that were set aside. */
    first_record_at: Time | null;
    last_record_at: Time | null;
    replicas: LossReplica[];
    /** The replicas that complete the report when they are in sync again. */
    waiting_for: number[];
    /** Ids of producers whose transactions were cut; at most 10 of a replica. */
    cut_producers: Int64[];
    /** Groups whose last commit is before the election and beyond the new end. */
    groups: LossGroup[];
    /** False if a coordinator did not answer, or there are more than 100. */
    groups_complete: boolean;
  }

  interface LossReportList {
    data: LossReport[];
  }

  interface Mirror {
    name: string;
    /** The client file in apus.mirror.credentials.dir. */
    source: string;
    source_cluster_id: string | null;
    topic_patterns: string[];
    exclude_patterns: string[];
    group_patterns: string[];
    acls: boolean;
    schemas: boolean;
    /** Bytes per second for each broker. */
    throttle: Int64 | null;
    storage: "local" | "tiered" | "cloud" | null;
    replication_factor: number | null;
    /** beginning, end, or milliseconds since 1970. */
    start: string;
    /** Patterns for names that begin with __. */
    reserved_topics: string[];
    queues: boolean;
    /** Failed or promoting if one of its topics is. */
    state: "mirroring" | "paused" | "failed" | "promoting" | "promoted" | "turning";
    paused: boolean;
    reversal: "switching" | "undoing" | "undone" | "done" | null;
    topic_count: number;
    /** Null while the source or a leader is silent. */
    lag_records: Int64 | null;
    /** As of the source's last answers. */
    last_known_lag_records: Int64;
    /** Those that last_known_lag_records lacks. */
    unknown_partitions: number;
    /** The age of the newest state of the source that is here in full. */
    lag_seconds: number;
    /** Since the source has answered for all partitions. */
    silent_seconds: number;
    /** The offsets that both sides have. */
    copied_records: Int64;
    /** The source has deleted them before they were copied. */
    skipped_records: Int64;
    /** From 0 to 1. */
    progress: number | null;
    bytes_per_second: Int64;
    /** Null unless the lag is known and shrinks. */
    seconds_left: number | null;
    problems: string[];
    topics: MirrorTopic[];
    /** The groups whose offsets here are the source's. */
    equal_groups: number;
    /** What is not copied; at most 1,000. */
    omissions: MirrorOmission[];
    /** Their source was written after their promotion. */
    late_topics: string[];
  }

  interface MirrorDifference {
    topic: string | null;
    partition: number | null;
    reason: string;
    /** Null unless it has a remedy of its own. */
    cause: "missed_tombstones" | "earlier_start" | null;
  }

  interface MirrorDivergence {
    partition: number;
    /** The logs are equal below this offset. */
    diverged_at: Int64;
    /** At the site that becomes the mirror. */
    own_end: Int64;
    source_end: Int64;
  }

  interface MirrorFailover {
    /** False in a dry run. */
    failed_over: boolean;
    /** As they were just before, with what may be missing. */
    topics: MirrorTopic[];
    /** What else is not as at the source. */
    omissions: MirrorOmission[];
  }

  interface MirrorList {
    /** Whether this broker has apus.mirror.credentials.dir. */
    enabled: boolean;
    data: MirrorSummary[];
  }

  interface MirrorOmission {
    kind: "topic" | "group" | "schema" | "acl" | "user" | "config";
    name: string;
    reason: string;
    /** Whether it should have been copied, which stops a promotion. */
    fault: boolean;
  }

  interface MirrorPayload {
    /** Hexadecimal digits, which only brokers read. */
    payload: string;
  }

  interface MirrorPreview {
    name: string;
    /** The client file in apus.mirror.credentials.dir. */
    source: string;
    source_cluster_id: string | null;
    topic_patterns: string[];
    exclude_patterns: string[];
    group_patterns: string[];
    acls: boolean;
    schemas: boolean;
    /** Bytes per second for each broker. */
    throttle: Int64 | null;
    storage: "local" | "tiered" | "cloud" | null;
    replication_factor: number | null;
    /** beginning, end, or milliseconds since 1970. */
    start: string;
    /** Patterns for names that begin with __. */
    reserved_topics: string[];
    queues: boolean;
    /** False in a dry run. */
    created: boolean;
    /** Those that are copied. */
    topics: MirrorSourceTopic[];
    /** Those that have offsets for them. */
    groups: string[];
    omissions: MirrorOmission[];
  }

  interface MirrorPromotion {
    /** Repeat the request while it is waiting or verifying. */
    step: "waiting" | "verifying" | "promoted" | "refused";
    topics: string[];
    /** At most 1,000. */
    differences: MirrorDifference[];
    difference_count: number;
    verified_partitions: number;
    partitions_to_verify: number;
    /** The groups whose offsets here are the source's. */
    equal_groups: number;
    /** What is not copied; at most 1,000. */
    omissions: MirrorOmission[];
    /** Their source was written after their promotion. */
    late_topics: string[];
  }

  interface MirrorRound {
    /** The groups whose offsets here are the source's. */
    equal_groups: number;
    /** What is not copied; at most 1,000. */
    omissions: MirrorOmission[];
    /** Their source was written after their promotion. */
    late_topics: string[];
  }

  interface MirrorSourceTopic {
    topic: string;
    partitions: number;
  }

  interface MirrorSummary {
    name: string;
    /** The client file in apus.mirror.credentials.dir. */
    source: string;
    source_cluster_id: string | null;
    topic_patterns: string[];
    exclude_patterns: string[];
    group_patterns: string[];
    acls: boolean;
    schemas: boolean;
    /** Bytes per second for each broker. */
    throttle: Int64 | null;
    storage: "local" | "tiered" | "cloud" | null;
    replication_factor: number | null;
    /** beginning, end, or milliseconds since 1970. */
    start: string;
    /** Patterns for names that begin with __. */
    reserved_topics: string[];
    queues: boolean;
    /** Failed or promoting if one of its topics is. */
    state: "mirroring" | "paused" | "failed" | "promoting" | "promoted" | "turning";
    paused: boolean;
    reversal: "switching" | "undoing" | "undone" | "done" | null;
    topic_count: number;
    /** Null while the source or a leader is silent. */
    lag_records: Int64 | null;
    /** As of the source's last answers. */
    last_known_lag_records: Int64;
    /** Those that last_known_lag_records lacks. */
    unknown_partitions: number;
    /** The age of the newest state of the source that is here in full. */
    lag_seconds: number;
    /** Since the source has answered for all partitions. */
    silent_seconds: number;
    /** The offsets that both sides have. */
    copied_records: Int64;
    /** The source has deleted them before they were copied. */
    skipped_records: Int64;
    /** From 0 to 1. */
    progress: number | null;
    bytes_per_second: Int64;
    /** Null unless the lag is known and shrinks. */
    seconds_left: number | null;
    problems: string[];
  }

  interface MirrorTopic {
    topic: string;
    state: "mirroring" | "paused" | "failed" | "promoting" | "promoted" | "turning";
    since: Time;
    partitions: number;
    /** Null while the source or a leader is silent. */
    lag_records: Int64 | null;
    /** As of the source's last answers. */
    last_known_lag_records: Int64;
    /** Those that last_known_lag_records lacks. */
    unknown_partitions: number;
    /** The age of the newest state of the source that is here in full. */
    lag_seconds: number;
    /** Since the source has answered for all partitions. */
    silent_seconds: number;
    /** The offsets that both sides have. */
    copied_records: Int64;
    /** The source has deleted them before they were copied. */
    skipped_records: Int64;
    /** From 0 to 1. */
    progress: number | null;
    /** Earlier mirrors of a chain have skipped up to this many. */
    upstream_skipped_records: Int64;
    /** When it last followed a deletion without comparing the records. */
    uncompared_at: Time | null;
    /** The partitions that have one. A failover aborts them. */
    open_transactions: number;
    problem: string | null;
    /** Of a failure, if it has a remedy of its own. */
    cause: "missed_tombstones" | "earlier_start" | null;
  }

  interface MirrorTurn {
    step: "checking" | "stopping" | "saving" | "cutting" | "copying" | "turning" | "planned" | "done" | "undone" | "refused";
    topics: MirrorTurnedTopic[];
    /** What it waits for, or why it is refused; at most 1,000. */
    differences: MirrorDifference[];
    omissions: MirrorOmission[];
  }

  interface MirrorTurnedTopic {
    topic: string;
    action: "resume" | "cut" | "recopy" | "create" | "keep" | "conflict";
    reason: string | null;
    /** It keeps the records that the other site lacks. */
    aside_topic: string | null;
    partitions: MirrorDivergence[];
  }

  interface MirroredTopic {
    topic: string;
    state: "mirroring" | "paused" | "failed" | "promoting" | "promoted" | "turning";
    /** Null while the source or a leader is silent. */
    lag_records: Int64 | null;
    /** Whether it may lack more, as when its source is a mirror that is behind. */
    incomplete: boolean;
    /** It and the mirrors before it have skipped up to this many. */
    skipped_records: Int64;
  }

  interface MirroredTopics {
    data: MirroredTopic[];
  }

  interface MonthAvailability {
    time_zone: string;
    month: string;
    target: AvailabilityTarget | null;
    total: Availability;
    /** What the target still allows; negative if it is missed. */
    allowed_downtime_seconds: number | null;
    today: Availability | null;
    days: DayAvailability[];
    /** As seen from each zone. */
    zones: ZoneAvailability[];
  }

  interface NewSession {
    /** Send it as a bearer token. It ends after 30 idle minutes or 12 hours. */
    token: string;
    principal: string;
  }

  interface NewToken {
    /** The user name of a login with the token. */
    id: string;
    owner: string;
    requester: string;
    renewers: string[];
    issued_at: Time;
    expires_at: Time;
    max_expires_at: Time;
    /** The password of a login with the token. */
    hmac: string;
  }

  interface OffsetReset {
    executed: boolean;
    offsets: ResetOffset[];
  }

  interface OffsetSpan {
    /** Null if it is unknown. */
    first_offset: Int64 | null;
    /** The offset after the last one; null if it is unknown. */
    end_offset: Int64 | null;
  }

  interface Overview {
    cluster_id: string;
    version: string;
    /** The broker that has answered. */
    node_id: number;
    controller_id: number | null;
    time: Time;
    topics: number;
    partitions: number;
    offline_partitions: number;
    under_replicated_partitions: number;
    moving_partitions: number;
    /** The size of all replicas. */
    bytes: Int64 | null;
    bytes_in_per_second: number | null;
    bytes_out_per_second: number | null;
    records_in_per_second: number | null;
    requests_per_second: number | null;
    connections: number | null;
    brokers: Broker[];
  }

  interface Partition {
    partition: number;
    leader: number | null;
    leader_epoch: number;
    replicas: number[];
    isr: number[];
    /** Replicas outside of the ISR that may lead. */
    eligible: number[];
    adding: number[];
    removing: number[];
    /** Whether losing a zone stops acks=all. Needs DescribeConfigs. */
    at_zone_risk: boolean | null;
    start_offset: Int64 | null;
    /** The high watermark. */
    end_offset: Int64 | null;
    /** From the leader's last report. */
    bytes: Int64 | null;
    /** The size in the object store; null for a local topic. */
    remote_bytes: Int64 | null;
    upload_lag_bytes: Int64 | null;
    upload_lag_records: Int64 | null;
  }

  interface PartitionName {
    topic: string;
    partition: number;
  }

  interface PartitionOutcome {
    topic: string;
    partition: number;
    changed: boolean;
    /** Why this partition has failed. */
    error: string | null;
  }

  interface PartitionOutcomeList {
    data: PartitionOutcome[];
  }

  interface PartitionPage {
    data: Partition[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface PendingProblem {
    check: string;
    subject: string;
    /** What is wrong. */
    value: string;
    since: Time;
  }

  interface PlannedMove {
    topic: string;
    partition: number;
    from: number;
    to: number;
    bytes: Int64;
    reason: string;
  }

  interface ProduceDataSize {
    type: "BINARY" | "STRING" | "JSON" | "AVRO" | "PROTOBUF" | "JSONSCHEMA";
    size: number;
    schema_id?: number;
    subject?: string;
    schema_version?: number;
  }

  interface ProduceResponse {
    /** 200 if the record is stored, 504 if that is unknown. */
    error_code: number;
    message?: string;
    /** The name of Kafka's error code. */
    error?: string;
    cluster_id?: string;
    topic_name?: string;
    partition_id?: number;
    offset?: number | Int64;
    timestamp?: Time;
    key?: ProduceDataSize;
    value?: ProduceDataSize;
  }

  interface Producer {
    producer_id: Int64;
    producer_epoch: number;
    coordinator_epoch: number;
    last_write: Time | null;
    /** Null without an open transaction. */
    transaction_start_offset: Int64 | null;
  }

  interface ProducerList {
    data: Producer[];
  }

  interface PushingClient {
    instance_id: string;
    broker: number;
    principal: string;
    address: string;
    client_id: string | null;
    software_name: string | null;
    software_version: string | null;
    pushed_at: Time | null;
    /** Whether the client has announced that it closes. */
    terminated: boolean;
    series: number;
    /** The data points of the last push that were not kept. */
    dropped_points: number;
  }

  interface PushingClientPage {
    data: PushingClient[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    /** Clients push only what a subscription asks for. */
    has_subscriptions: boolean;
    missing_brokers: number[];
  }

  interface QueueJobs {
    accepted: Int64;
    /** Includes expired locks and ended sessions. */
    released: Int64;
    rejected: Int64;
    /** The dead letters that were written. */
    dead: Int64;
    /** The jobs that wait for a retry now. */
    delayed: Int64;
    /** The jobs that wait for their dead letter now. */
    awaiting_letter: Int64;
    /** Why the letters cannot be written. */
    letter_problem: string | null;
  }

  interface Quorum {
    leader: number;
    epoch: number;
    high_watermark: Int64;
    /** Whether voters can be added and removed. */
    dynamic: boolean;
    voters: QuorumReplica[];
    observers: QuorumReplica[];
  }

  interface QuorumReplica {
    id: number;
    directory_id: string;
    log_end_offset: Int64 | null;
    /** The committed records that it lacks. */
    lag: Int64 | null;
    /** The time since its last fetch. */
    silence_seconds: number | null;
    endpoints: string[];
  }

  interface Quota {
    user: string | null;
    client_id: string | null;
    ip: string | null;
    /** The parts that stand for all without a quota of their own. */
    defaults: ("user" | "client_id" | "ip")[];
    values: { [name: string]: number };
  }

  interface QuotaList {
    data: Quota[];
  }

  interface ReadOnlyTopic {
    topic: string;
    /** The mirror that writes it. Null without Describe on the cluster. */
    mirror: string | null;
  }

  interface ReadOnlyTopics {
    data: ReadOnlyTopic[];
  }

  interface ReadProgress {
    partition: number;
    /** How far the read has come. */
    position: Int64 | null;
    start: Int64 | null;
    end: Int64 | null;
    /** Why the partition was not read. */
    error: string | null;
  }

  interface Reassignment {
    topic: string;
    partition: number;
    state: "moving" | "complete" | "different" | "missing";
    replicas: number[];
    target: number[];
    adding: number[];
    removing: number[];
    copied_bytes: Int64 | null;
    total_bytes: Int64 | null;
    /** Why the move cannot end. */
    obstacle: string | null;
  }

  interface ReassignmentPage {
    data: Reassignment[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface ReassignmentProposal {
    current: Assignment[];
    proposed: Assignment[];
  }

  interface ReassignmentVerification {
    data: Reassignment[];
    throttles_removed: boolean;
  }

  interface Receiver {
    name: string;
    format: "webhook" | "alertmanager" | "slack" | "dingtalk";
    /** Scheme, host and port. The rest of the URL is a secret. */
    origin: string | null;
    default: boolean;
    /** Messages that wait; null if the inspector does not answer. */
    queued: number | null;
    last_error: string | null;
  }

  interface ReceiverList {
    data: Receiver[];
  }

  interface ReceiverTest {
    delivered: boolean;
    error: string | null;
  }

  interface Record {
    partition: number;
    offset: Int64;
    timestamp: Time | null;
    timestamp_ms: Int64;
    key: RecordBytes | null;
    value: RecordBytes | null;
    headers: RecordHeader[];
    /** The text of each column; null if it is missing. */
    columns?: (string | null)[];
    /** Headers beyond the first 10,000. */
    omitted_headers?: number;
  }

  interface RecordBytes {
    /** BINARY data is in Base64. */
    type: "STRING" | "BINARY";
    data: string;
    /** In bytes, before truncation. */
    size: number;
    truncated?: boolean;
    /** If it has a schema or a type. */
    decoded?: DecodedData;
  }

  interface RecordDeletion {
    topic: string;
    partition: number;
    start_offset_before: Int64 | null;
    start_offset: Int64 | null;
    /** Why this partition has failed. */
    error: string | null;
  }

  interface RecordDeletionList {
    data: RecordDeletion[];
  }

  interface RecordHeader {
    name: RecordBytes;
    value: RecordBytes | null;
  }

  interface RecordPage {
    /** In the order of their partition, and merged by time. */
    records: Record[];
    cursor: string;
    /** Whether the partitions without an error have no more records now. */
    done: boolean;
    stopped: "end" | "limit" | "bytes" | "time";
    scanned: Scanned;
    partitions: ReadProgress[];
    /** Whether the search met records that cost too much or do not decode. */
    incomplete?: boolean;
    /** Of skipped records, or a path that no record had yet. */
    warning?: string;
  }

  interface Recovery {
    topic: string;
    partition: number;
    /** In a dry run, whether it would be. */
    elected: boolean;
    leader: number | null;
    /** Why this partition has failed. */
    error: string | null;
    /** Kafka's number of that error. */
    error_code: number | null;
    /** Null unless the election is unclean. */
    report: LossReport | null;
  }

  interface RecoveryList {
    data: Recovery[];
  }

  interface RedriveFailure {
    id: string;
    reason: string;
  }

  interface RedriveResult {
    /** The letters that were sent back or discarded. */
    done: number;
    /** The chosen ids that had left the list before. */
    skipped: number;
    /** The letters that stay in the list, and unknown ids. */
    failed: number;
    /** The first 200 of those. */
    failures: RedriveFailure[];
    cursor: string | null;
  }

  interface Replica {
    topic: string;
    partition: number;
    path: string;
    bytes: Int64;
    offset_lag: Int64;
    /** Whether it is the copy that a move is making. */
    future: boolean;
  }

  interface ReplicaPage {
    data: Replica[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface ReportList {
    data: ReportSummary[];
  }

  interface ReportPoint {
    /** The start of a quarter of an hour. */
    time: Time;
    availability_percent: number | null;
    probe_ms: number | null;
    probe_max_ms: number | null;
    bytes_in_per_second: number;
    bytes_out_per_second: number;
  }

  interface ReportSummary {
    date: string;
    complete: boolean;
    availability_percent: number | null;
    findings: number;
  }

  interface ResetOffset {
    topic: string;
    partition: number;
    committed: Int64 | null;
    new: Int64;
    /** The records after the new offset. */
    lag: Int64;
  }

  interface Revocation {
    revoked: boolean;
  }

  interface Rights {
    operations: ("READ" | "WRITE" | "CREATE" | "DELETE" | "ALTER" | "DESCRIBE" | "DESCRIBE_CONFIGS" | "ALTER_CONFIGS")[];
  }

  interface Role {
    name: string;
    members: string[];
    acls: Acl[];
  }

  interface RolePage {
    data: Role[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    /** False if the node has no authorizer and allows everything. */
    enabled: boolean;
  }

  interface RunningMove {
    topic: string;
    partition: number;
    adding: number[];
    removing: number[];
    bytes: Int64;
    missing_bytes: Int64;
    /** Why the move cannot end. */
    stalled: string | null;
  }

  interface Scanned {
    records: Int64;
    bytes: Int64;
  }

  interface SchemaBundle {
    data: SchemaVersion[];
    /** If the id may mean a schema of another context. */
    warning?: string;
  }

  interface SchemaField {
    /** The names, with dots between them. */
    path: string;
    type: string;
    /** JSON as text. */
    default: string | null;
    doc: string | null;
  }

  interface SchemaImportResult {
    /** Those that are new, or whose deletion has changed. */
    versions: number;
    /** Those that have changed. */
    configs: number;
    /** Ids that may have had a permanently deleted schema here, or that an interrupted import has reserved. */
    reused_ids: number[];
    /** Versions that are stored, but cannot be parsed. */
    unusable: string[];
    /** Versions that would be refused as new schemas. */
    invalid: string[];
    /** Configs that are left out. */
    omitted: string[];
  }

  interface SchemaOutline {
    subject: string;
    version: number;
    id: number;
    type: "AVRO" | "PROTOBUF" | "JSON";
    record_name: string | null;
    /** Each field comes before its parts. */
    fields: SchemaField[];
    /** JSON as text. Null for a Protobuf file without messages. */
    example: string | null;
  }

  interface SchemaReference {
    name: string;
    subject: string;
    version: number;
  }

  interface SchemaVersion {
    subject: string;
    id: number;
    version: number;
    schema: string;
    /** Default: AVRO. */
    schemaType?: "AVRO" | "PROTOBUF" | "JSON";
    references?: SchemaReference[];
    metadata?: unknown;
    ruleSet?: unknown;
    guid?: string;
    deleted?: boolean;
  }

  interface ScopedConfig {
    /** Empty for the registry. */
    subject: string;
    compatibilityLevel?: string;
    normalize?: boolean;
    validateNewSchemas?: boolean;
  }

  interface ScopedConfigs {
    data: ScopedConfig[];
  }

  interface Session {
    principal: string;
    method: "password" | "bearer" | "certificate" | "anonymous" | "oidc";
    listener: string;
    node_id: number;
    groups: string[];
  }

  interface SignOn {
    issuer: string;
    /** Add redirect_uri, state, nonce and code_challenge. */
    authorization_url: string;
    redirect_urls: string[];
  }

  interface Silence {
    id: string;
    owner: string;
    check: string | null;
    rule: string | null;
    subject: string | null;
    comment: string;
    ends_at: Time;
  }

  interface SilenceList {
    data: Silence[];
  }

  interface StartedReassignment {
    data: PartitionOutcome[];
    /** The plan that restores the previous replicas. */
    rollback: Assignment[];
  }

  interface StreamsTask {
    subtopology: string;
    partition: number;
  }

  interface StreamsTasks {
    /** The instance of the application. */
    process_id: string;
    active: StreamsTask[];
    standby: StreamsTask[];
  }

  interface SubjectPage {
    data: SubjectSummary[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface SubjectSummary {
    subject: string;
    /** Of the latest version. */
    type: "AVRO" | "PROTOBUF" | "JSON" | null;
    /** Without those that are deleted softly. */
    versions: number;
    latest_version: number | null;
    latest_id: number | null;
    compatibility: "NONE" | "BACKWARD" | "BACKWARD_TRANSITIVE" | "FORWARD" | "FORWARD_TRANSITIVE" | "FULL" | "FULL_TRANSITIVE";
    mode: "READWRITE" | "READONLY" | "IMPORT";
    /** By the end of the name. */
    role: "key" | "value" | null;
  }

  interface Subtopology {
    id: string;
    source_topics: string[];
    /** The repartition topics that it reads. */
    repartition_sources: string[];
    /** Those that it writes. */
    repartition_sinks: string[];
    changelogs: string[];
  }

  interface Table {
    topic: string;
    /** The name in the catalog at /iceberg. */
    name: string;
    mode: "off" | "append" | "upsert" | "debezium";
    /** It is behind if its lag exceeds twice apus.table.lag.ms. */
    state: "starting" | "current" | "behind" | "waiting" | "rebuilding" | "off";
    /** Why the table waits. */
    cause: string | null;
    /** A part of its config that has no effect, or why its rows may be wrong. */
    remark: string | null;
    /** Null if the table is off, or a leader has not reported. */
    lag_records: Int64 | null;
    lag_seconds: number | null;
    rows: Int64;
    bytes: Int64;
    files: number;
    snapshots: number;
    /** Null if this broker knows no commit. The sizes are then 0. */
    committed_at: Time | null;
    /** Its folder in the object store. */
    location: string | null;
    /** Offsets that were deleted too early, or could not be applied. */
    skipped_records: Int64;
    /** Lost offsets of the topic that the table cannot undo. */
    diverged_records: Int64;
    /** Rows with _kafka_error. Replaced ones may count until a merge. */
    error_rows: Int64;
    /** Null without such rows, or without Read on the topic. */
    first_error: string | null;
  }

  interface TableColumn {
    name: string;
    type: string;
  }

  interface TablePage {
    data: Table[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface TableSample {
    columns: TableColumn[];
    /** Up to ten, with the start of each column's value. */
    rows: ((string | null)[])[];
  }

  interface Throughput {
    edition: "basic" | "standard" | "professional" | null;
    produce: ThroughputLimit;
    fetch: ThroughputLimit;
    schedules: ThroughputSchedule[];
  }

  interface ThroughputLimit {
    /** Bytes per second now, with the schedules. */
    reserved: Int64 | null;
    /** Bytes per second now; null if nothing is throttled. */
    ceiling: Int64 | null;
    /** The schedule that has raised the reserved rate. */
    schedule: string | null;
    /** Bytes per second of all clients, if the cluster has a rate. */
    used: Int64 | null;
  }

  interface ThroughputSchedule {
    name: string;
    on: string;
    at: string;
    minutes: number;
    zone: string;
    produce: Int64 | null;
    fetch: Int64 | null;
    running: boolean;
    /** Of the running or the next period. */
    starts_at: Time | null;
    ends_at: Time | null;
  }

  interface Token {
    /** The user name of a login with the token. */
    id: string;
    owner: string;
    requester: string;
    renewers: string[];
    issued_at: Time;
    expires_at: Time;
    max_expires_at: Time;
  }

  interface TokenExpiry {
    expires_at: Time;
  }

  interface TokenList {
    data: Token[];
  }

  interface Topic {
    name: string;
    id: string;
    internal: boolean;
    storage: "local" | "tiered" | "cloud";
    /** Whether only a mirror writes to it. */
    read_only: boolean;
    /** The mirror that writes it. Null without Describe on the cluster. */
    mirror: string | null;
    partition_count: number;
    replication_factor: number;
    under_replicated_partitions: number;
    offline_partitions: number;
    /** The size of the leaders' local logs. */
    bytes: Int64 | null;
    /** The size in the object store; null for a local topic. */
    remote_bytes: Int64 | null;
    upload_lag_bytes: Int64 | null;
    upload_lag_records: Int64 | null;
    /** The end offsets minus the start offsets. */
    records: Int64 | null;
    bytes_in_per_second: number | null;
    bytes_out_per_second: number | null;
    figures_age_seconds: number | null;
    /** Null, like the tags, if the inspector does not respond. */
    remark: string | null;
    tags: { [name: string]: string } | null;
  }

  interface TopicPage {
    data: Topic[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface Transaction {
    transactional_id: string;
    coordinator: number;
    producer_id: Int64;
    producer_epoch: number;
    state: string;
    timeout_seconds: number;
    started_at: Time | null;
    partitions: PartitionName[];
  }

  interface TransactionPage {
    data: TransactionSummary[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
    /** The brokers that did not respond. Their part of the list is missing. */
    missing_brokers: number[];
  }

  interface TransactionSummary {
    transactional_id: string;
    producer_id: Int64;
    state: string;
    coordinator: number;
  }

  interface UsageAmounts {
    /** Record batches that producers were acknowledged. */
    bytes_in: Int64;
    /** Record batches that consumers were sent. */
    bytes_out: Int64;
    /** Sent to consumers and followers in other zones. */
    bytes_across_zones: Int64;
    /** Of one replica, and of the topic's table. */
    stored_byte_hours: Int64;
  }

  interface UsageHour {
    start: Time;
    /** False while the hour runs, and if a broker lost counts in it. */
    complete: boolean;
    /** Null without Describe on the cluster. */
    elastic_bytes_in: Int64 | null;
    elastic_bytes_out: Int64 | null;
  }

  interface UsageRow {
    /** Of the hour, or of the day in UTC. */
    start: Time | null;
    /** User:NAME, or (cluster) for replication and storage. */
    account: string | null;
    /** (other) for topics that the caller may not describe. */
    topic: string | null;
    /** Record batches that producers were acknowledged. */
    bytes_in: Int64;
    /** Record batches that consumers were sent. */
    bytes_out: Int64;
    /** Sent to consumers and followers in other zones. */
    bytes_across_zones: Int64;
    /** Of one replica, and of the topic's table. */
    stored_byte_hours: Int64;
  }

  interface UsageStatement {
    from: Time;
    to: Time;
    total: UsageAmounts;
    hours: UsageHour[];
    data: UsageRow[];
  }

  interface UsedApi {
    name: string;
    version: number;
    /** The latest stable version of the protocol. */
    latest: number;
  }

  interface User {
    name: string;
    credentials: Credential[];
  }

  interface UserPage {
    data: User[];
    /** The number of items on all pages. */
    total: number;
    offset: number;
    limit: number;
  }

  interface Zone {
    /** Null for the brokers without a broker.rack. */
    zone: string | null;
    state: "leads" | "draining" | "drained";
    brokers: number[];
    fenced: number[];
    leaders: number;
    replicas: number;
    /** Partitions that would refuse acks=all without the zone. */
    partitions_at_risk: number;
    /** Partitions whose leader cannot leave the drained zone. */
    stuck_partitions: number;
  }

  interface ZoneAvailability {
    zone: string;
    /** Null if no round was due. */
    percent: number | null;
    /** A round counts once for each probe partition. */
    good_rounds: number;
    due_rounds: number;
    downtime_seconds: number;
  }

  interface ZoneList {
    data: Zone[];
  }
}
