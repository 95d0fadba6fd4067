// The parts of OpenAPI's own format that the reference page reads.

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

/** An operation with its method and path. */
type Route = { method: Call["method"]; path: string; operation: Operation };

/** A parameter, or a member of a body. */
type Member = { name: string; schema: Schema; isRequired: boolean; description?: string };

/** Follows a schema's reference. */
type Resolve = (schema: Schema) => Schema;
