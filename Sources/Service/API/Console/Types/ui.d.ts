// The types that the console's modules share. Only the type check reads this file.

/** What an element can contain. A string is always text, never markup. */
type Child = Node | string | number | false | null | undefined | Child[];

/** Attributes by name, listeners as `onclick`, and custom properties of CSS as `--name`. */
type Attributes = { [name: string]: string | number | boolean | null | undefined | ((event: never) => unknown) };

/** The element for a selector such as `button.primary`. */
type ElementOf<Selector extends string> = Selector extends `${infer Tag}.${string}` ? ElementOf<Tag>
  : Selector extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Selector]
  : HTMLElement;

type Tone = "good" | "warn" | "bad" | "info" | "plain";

/** Parameters of a URL. Those that are undefined or null are left out, and a list is repeated. */
type Query = Record<string, string | string[] | number | boolean | null | undefined>;

/** A request to the API. */
interface Call {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string;
  query?: Query;
  body?: unknown;
}

/** What all paged lists of the API have in common. */
interface Page<Row> {
  data: Row[];
  total: number;
  missing_brokers?: number[];
}

/** The figures that the API has both for the cluster and for each broker. */
type Load = Pick<API.Overview, keyof API.Overview & keyof API.Broker>;

/** One visit of a page. Its whole state is in the URL. */
interface View {
  /** A parameter of the URL, or the empty string. */
  get(name: string): string;
  /** Changes parameters and reloads the live regions. The empty string removes a parameter. */
  set(changes: Record<string, string>): void;
  /** Calls `listener` after `set` and after each change of the cluster by this user. */
  onRefresh(listener: () => void): void;
  /** Aborts when the user leaves the page. */
  signal: AbortSignal;
}

interface Column<Row> {
  title: string;
  cell(row: Row): Child;
  /** `number` aligns right, `wide` takes the spare room and is cut off, `text` wraps, `actions` has no visible title. */
  kind?: "number" | "wide" | "text" | "actions";
  /** Hidden in a narrow window. */
  minor?: boolean;
  /** The API's name of the order by this column. */
  sort?: string;
}

type Unit = "milliseconds" | "seconds" | "minutes" | "hours" | "bytes" | "bytes per second";

interface Field {
  name: string;
  label: string;
  type?: "text" | "password" | "integer" | "lines" | "checkbox" | "datetime-local" | "time";
  /** Makes it a choice: values, or pairs of value and label. */
  options?: (string | [string, string])[];
  value?: string;
  placeholder?: string;
  hint?: string;
  /** What a bare number counts. The field also takes suffixes, and says what its text means. */
  unit?: Unit | ((values: Values) => Unit | undefined);
  required?: boolean;
  /** The height of a field of lines. */
  rows?: number;
  /** Why the form cannot be sent with this text; empty if it can. */
  problem?(text: string, values: Values): string;
  /** Shares its line with other short fields. */
  short?: boolean;
  /** Shares its line with one other field. */
  half?: boolean;
  /** Whether the field applies, given the other values. */
  when?(values: Values): boolean;
}

/** The texts of a form by field. A checkbox has "true" or the empty string. */
type Values = Record<string, string>;

/** A change of the cluster, which the user completes and confirms in a dialog. */
interface Change<Result, Preview> {
  title: string;
  text?: Child;
  fields?: Field[];
  /** The label of the button. */
  submit: string;
  destructive?: boolean;
  /** A name that the user has to type. */
  confirm?: string;
  /** A request that changes nothing. The user sees its result before the change. */
  preview?: { call(values: Values): Call; render(preview: Preview): Child };
  /** What the user must know before the change. If there is anything, the dialog shows it and asks again. */
  warnings?(values: Values): Promise<string[]> | string[];
  /** Several requests are sent in order, until one fails. The result is that of the last. */
  call(values: Values, preview?: Preview): Call | Call[];
  /** Returns the message of success. It throws an `ApiError` if the result reports a failure. */
  done(result: Result, values: Values): string | Promise<string>;
}

interface Series {
  name: string;
  /** A value for each time; null leaves a gap. */
  values: (number | null)[];
}

interface Destination {
  path: string;
  title: string;
  /** The section of the navigation. */
  section: string;
  icon: Icon;
  /** `g` and this key open the page. */
  key: string;
  /** The page shows nothing without Describe on the cluster. */
  isOfCluster?: boolean;
  render(view: View): Child;
  /** The page of one item of the list. */
  detail?: { path: string; render(view: View): Child };
}

type Icon = keyof typeof import("../Site/ui/icons.js").shapes;

/** A row of the palette. */
type Entry = { title: string; kind: string; icon: Icon; run: () => unknown };

/** A number; 64-bit integers are strings. */
type Figure = number | string | null | undefined;

type Right = API.Rights["operations"][number];
type Rights = (right: Right) => boolean;

/** The resource that has a config. */
type ConfigOwner = { type: string; name?: string };

/** Parsed JSON whose scalars are still their tokens. */
type Tree = string | { [name: string]: Tree };

/** What the fields of a key or a value begin with. */
type Draft = { type: string; text?: string; schema?: string; message?: string };

/** What the dialog of a new record begins with. */
interface RecordDraft {
  title: string;
  key: Draft;
  value: Draft;
  headers?: API.RecordHeader[];
  asksForTopic?: boolean;
  /** The dialog shows this warning before it writes a value as plain text. */
  warning?: string;
}

/** How a request is sent. */
type CallOptions = { signal?: AbortSignal; authorization?: string; timeoutMs?: number };

/** What an alert rule watches. */
type RuleScope = Pick<API.AlertRule, "group" | "group_prefix" | "topic">;

/** A rule with the reasons why it watches nothing, or notifies no receiver. */
type CheckedRule = API.AlertRule & { idle: string | null; mute: string | null };

/** A mirror, or one of its topics. */
type Copy = API.MirrorSummary | API.MirrorTopic;

/** The values of configs by their names. */
type Settings = Record<string, string | null | undefined>;

/** The id, the label and the content of a tab. */
type Tab = [string, string, (view: View) => Child];

type ColumnBuilder = <Row>(title: string, cell: (row: Row) => Child, order?: { sort: string }) => Column<Row>;

/** The columns of a table; `false` leaves one out. */
type Columns<Row> = (Column<Row> | false)[];

/** Pairs of value and label. */
type Choices = [string, string][];

type Button = (label: string, onclick: () => unknown) => HTMLButtonElement;

/** A destination before its section has added the defaults. */
type SectionPage = Omit<Destination, "section" | "title" | "icon"> & { title?: string; icon?: Icon };

type ConnectCluster = API.Resources["connect/{cluster}"];
type Connector = ConnectCluster["connectors"][number];

/** A config key of a plugin, as Kafka Connect describes it. */
interface Definition {
  name: string;
  type?: string;
  required?: boolean;
  importance?: string;
  default_value?: string | null;
  documentation?: string;
}

/** Kafka Connect's response to a validation. */
type Validation = { configs: { value: { name: string; errors: string[] } | null }[] };

/** The traces in Kafka Connect's status of a connector. */
type Traces = { connector: { trace?: string }; tasks: { trace?: string }[] };
