// The parts of the API's responses that the console reads. /apus/v1/openapi.json describes them whole.

/** A 64-bit integer in decimal. */
type Int64 = string;

/** A time in ISO 8601. */
type Time = string;

interface List<Row> {
  data: Row[];
}

interface Page<Row> extends List<Row> {
  total: number;
  missing_brokers?: number[];
}

interface Session {
  principal: string;
  method: string;
  node_id: number;
}

interface Traffic {
  bytes: Int64 | null;
  bytes_in_per_second: number | null;
  bytes_out_per_second: number | null;
}

interface Load extends Traffic {
  records_in_per_second: number | null;
  requests_per_second: number | null;
  connections: number | null;
}

interface Broker extends Load {
  id: number;
  zone: string | null;
  address: string | null;
  state: "active" | "unresponsive" | "stopping" | "down" | "decommissioning" | "decommissioned";
  is_controller: boolean;
  leaders: number;
  replicas: number;
  disk_total_bytes: Int64 | null;
  disk_used_bytes: Int64 | null;
}

interface Overview extends Load {
  cluster_id: string;
  version: string;
  controller_id: number | null;
  brokers: Broker[];
  topics: number;
  partitions: number;
  offline_partitions: number;
  under_replicated_partitions: number;
  moving_partitions: number;
}

interface Zone {
  zone: string | null;
  state: "leads" | "draining" | "drained";
  partitions_at_risk: number;
}

/** Null for a local topic. */
interface RemoteFigures {
  remote_bytes: Int64 | null;
  upload_lag_bytes: Int64 | null;
  upload_lag_records: Int64 | null;
}

interface Topic extends Traffic, RemoteFigures {
  name: string;
  id: string;
  internal: boolean;
  storage: "local" | "tiered" | "cloud";
  partition_count: number;
  replication_factor: number;
  under_replicated_partitions: number;
  offline_partitions: number;
  records: Int64 | null;
  figures_age_seconds: number | null;
  remark: string | null;
  tags: Record<string, string> | null;
}

interface TopicPartition {
  topic: string;
  partition: number;
}

interface Outcome extends TopicPartition {
  error: string | null;
  changed?: boolean;
}

interface Partition extends RemoteFigures {
  partition: number;
  leader: number | null;
  leader_epoch: number;
  replicas: number[];
  isr: number[];
  adding: number[];
  removing: number[];
  at_zone_risk: boolean | null;
  start_offset: Int64 | null;
  end_offset: Int64 | null;
  bytes: Int64 | null;
}

interface Producer {
  producer_id: Int64;
  producer_epoch: number;
  last_write: Time | null;
  transaction_start_offset: Int64 | null;
}

interface Config {
  name: string;
  value: string | null;
  own: boolean;
  source: string;
  sensitive: boolean;
  read_only: boolean;
  documentation: string | null;
}

interface Bytes {
  type: "STRING" | "BINARY";
  data: string;
  size: number;
  truncated?: boolean;
}

interface StoredRecord {
  partition: number;
  offset: Int64;
  timestamp: Time | null;
  timestamp_ms: Int64;
  key: Bytes | null;
  value: Bytes | null;
  headers: { name: Bytes; value: Bytes | null }[];
}

interface RecordPage {
  records: StoredRecord[];
  cursor: string;
  done: boolean;
  scanned: { records: Int64 | number; bytes: Int64 | number };
  partitions: { partition: number; error: string | null }[];
}

interface Produced {
  error_code: number;
  message?: string;
  partition_id: number;
  offset: Int64 | number;
}

interface Lag {
  records: Int64 | null;
  bytes: Int64 | null;
  seconds: number | null;
}

interface GroupSummary {
  id: string;
  type: string;
  state: string;
  members: number;
  topics: string[];
  topic_count: number;
  lag: Lag;
  rebalances: number;
}

interface Group {
  id: string;
  state: string;
  protocol_type: string;
  assignor: string | null;
  coordinator: number;
  lag: Lag;
  members: { id: string; instance_id: string | null; client_id: string; host: string; assignment: TopicPartition[] }[];
  offsets: (TopicPartition & { committed: Int64 | null; end: Int64 | null; lag: Lag; member: string | null })[];
  rebalances: { time: Time; epoch: number; cause: string; reason: string; duration_ms: Int64 | number | null }[] | null;
}

interface OffsetReset {
  offsets: (TopicPartition & { committed: Int64 | null; new: Int64; lag: Int64 | null })[];
}

interface Placement extends TopicPartition {
  replicas: number[];
}

interface Reassignment extends Placement {
  state: string;
  target: number[];
  adding: number[];
  removing: number[];
  copied_bytes: Int64 | null;
  total_bytes: Int64 | null;
  obstacle: string | null;
}

interface Balancer {
  mode: string;
  bytes_per_second: Int64;
  running: TopicPartition[];
  waiting_moves: number;
  remaining_bytes: Int64;
  seconds_left: number;
  held_up: boolean;
  obstacles: string[];
}

interface BalancerPlan {
  moves: unknown[];
  leader_changes: unknown[];
  bytes: Int64;
  seconds: number;
  obstacles: string[];
}

interface LogDirectory {
  path: string;
  offline: boolean;
  cordoned: boolean;
  total_bytes: Int64 | null;
  usable_bytes: Int64 | null;
  bytes: Int64;
  replicas: number;
}

interface QuorumMember {
  id: number;
  directory_id: string;
  log_end_offset: Int64 | null;
  lag: Int64 | null;
  silence_seconds: number | null;
  endpoints: string[];
}

interface Quorum {
  leader: number;
  epoch: number;
  high_watermark: Int64;
  dynamic: boolean;
  voters: QuorumMember[];
  observers: QuorumMember[];
}

interface TransactionSummary {
  transactional_id: string;
  producer_id: Int64;
  state: string;
  coordinator: number;
}

interface Transaction extends TransactionSummary {
  producer_epoch: number;
  timeout_seconds: number;
  started_at: Time | null;
  partitions: TopicPartition[];
}

interface Connection {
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
  apis: { name: string; version: number; latest: number }[];
}

interface Software {
  name: string | null;
  version: string | null;
  connections: number;
}

interface Token {
  id: string;
  owner: string;
  issued_at: Time;
  expires_at: Time;
  max_expires_at: Time;
}

interface AddressList {
  account: string | null;
  listener: string | null;
  allow: string[];
  deny: string[];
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

interface Explanation {
  allowed: boolean;
  reason: string;
  explanation: string;
  acl: Acl | null;
  address_refusal: string | null;
}

interface Quota {
  user: string | null;
  client_id: string | null;
  ip: string | null;
  defaults: string[];
  values: Record<string, number>;
}

interface Finding {
  check: string;
  subject: string;
  severity: "warning" | "critical";
  state: "firing" | "resolved";
  value: string;
  cause: string;
  remedy: string;
  consequences: string[];
  since: Time;
  duration_seconds: number;
  silenced: boolean;
  rule: string | null;
}

interface Availability {
  percent: number | null;
  downtime_seconds: number;
}

interface Target {
  edition: string;
  percent: number;
}

interface MonthlyAvailability {
  time_zone: string;
  month: string;
  target: Target | null;
  total: Availability;
  allowed_downtime_seconds: number | null;
  today: Availability | null;
  days: (Availability & { date: string })[];
  zones: (Availability & { zone: string | null })[];
}

interface Report {
  date: string;
  time_zone: string;
  complete: boolean;
  start: Time;
  end: Time;
  availability: Availability;
  target: Target | null;
  points: {
    time: Time;
    probe_ms: number | null;
    probe_max_ms: number | null;
    bytes_in_per_second: number | null;
    bytes_out_per_second: number | null;
  }[];
  bytes_in: Int64;
  bytes_out: Int64;
  findings: Finding[];
  omitted_findings: number;
  disks: { broker: number; path: string; used_percent: number; total_bytes: Int64; full_in_hours: number | null }[];
  lags: { group: string; records: Int64 }[];
  advice: { kind: string; text: string }[];
}

interface Rule {
  name: string;
  group?: string | null;
  group_prefix?: string | null;
  topic: string | null;
  measure: string;
  threshold?: Int64 | null;
  for_seconds: number;
  severity: string;
  receivers: string[];
  default_receivers: boolean;
  firing: number;
}

interface Silence {
  id: string;
  owner: string;
  check: string | null;
  rule: string | null;
  subject: string | null;
  comment: string | null;
  ends_at: Time;
}

interface Receiver {
  name: string;
  format: string;
  origin: string | null;
  default: boolean;
  queued: number | null;
  last_error: string | null;
}

interface Limit {
  reserved: Int64 | null;
  ceiling: Int64 | null;
  schedule: string | null;
  used: Int64 | null;
}

interface Schedule {
  name: string;
  on: string;
  at: string;
  minutes: number;
  zone: string;
  produce: Int64 | null;
  fetch: Int64 | null;
  running: boolean;
  starts_at: Time | null;
}

interface Throughput {
  edition: string | null;
  produce: Limit;
  fetch: Limit;
  schedules: Schedule[];
}

interface Amounts {
  bytes_in: Int64;
  bytes_out: Int64;
  bytes_across_zones: Int64;
  stored_byte_hours: Int64;
}

interface Usage extends List<Amounts & { start: Time | null; account: string | null; topic: string | null }> {
  from: Time;
  to: Time;
  total: Amounts;
  hours: { start: Time; complete: boolean; elastic_bytes_in: Int64 | null; elastic_bytes_out: Int64 | null }[];
}

interface Schema {
  $ref?: string;
  type?: string | string[];
  format?: string;
  description?: string;
  enum?: unknown[];
  items?: Schema;
  properties?: Record<string, Schema>;
  required?: string[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
}

interface Message {
  $ref?: string;
  description?: string;
  content?: Record<string, { schema?: Schema }>;
}

interface Operation {
  summary?: string;
  description?: string;
  tags?: string[];
  parameters?: { name: string; in: string; required?: boolean; description?: string; schema?: Schema }[];
  requestBody?: Message;
  responses: Record<string, Message>;
}

interface Description {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
}

/** What GET returns, by path below /apus/v1. */
interface Resources {
  "login": { methods: string[] };
  "session": Session;
  "openapi.json": Description;
  "overview": Overview;
  "zones": List<Zone>;
  "topics": Page<Topic>;
  "topics/{topic}": Topic;
  "topics/{topic}/partitions": Page<Partition>;
  "topics/{topic}/partitions/{partition}/producers": List<Producer>;
  "configs": List<Config>;
  "records": RecordPage;
  "groups": Page<GroupSummary>;
  "group": Group;
  "log-dirs": List<LogDirectory> & { missing_brokers: number[] };
  "brokers/{id}/replicas": Page<TopicPartition & { path: string; bytes: Int64; offset_lag: Int64; future: boolean }>;
  "reassignments": Page<Reassignment>;
  "balancer": Balancer;
  "quorum": Quorum;
  "features": List<{ name: string; level: number; min_level: number; max_level: number }>;
  "transactions": Page<TransactionSummary>;
  "transaction": Transaction;
  "clients": Page<Connection> & { truncated: boolean; software: Software[] };
  "users": Page<{ name: string; credentials: { mechanism: string; iterations: number }[] }>;
  "tokens": List<Token>;
  "address-lists": List<AddressList>;
  "acls": Page<Acl> & { enabled: boolean };
  "acls/explain": Explanation;
  "quotas": List<Quota>;
  "findings": List<Finding> & { inspector: number | null; inspected_at: Time | null; not_inspected: number[] };
  "availability": MonthlyAvailability;
  "reports": List<{ date: string; complete: boolean; availability_percent: number | null; findings: number }>;
  "reports/{date}": Report;
  "alerts": List<Finding>;
  "alerts/rules": List<Rule>;
  "alerts/silences": List<Silence>;
  "alerts/receivers": List<Receiver>;
  "throughput": Throughput;
  "usage": Usage;
}
