import { load } from 'js-yaml';

/** A schema, as far as the service's document uses JSON Schema. */
export interface Schema {
  $ref?: string;
  type?: string | string[];
  description?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: boolean | Schema;
  items?: Schema;
  enum?: unknown[];
  const?: unknown;
  default?: unknown;
  pattern?: string;
  oneOf?: Schema[];
  anyOf?: Schema[];
  allOf?: Schema[];
  minimum?: number;
  maximum?: number;
  minLength?: number;
  maxLength?: number;
  minItems?: number;
  maxItems?: number;
}

export interface Parameter {
  name: string;
  in: 'path' | 'query' | 'header';
  required?: boolean;
  description?: string;
  schema?: Schema;
}

interface Content {
  content?: Record<string, { schema?: Schema }>;
}

interface Call {
  operationId: string;
  summary: string;
  description?: string;
  tags: string[];
  parameters?: Parameter[];
  requestBody?: Content;
  responses: Record<string, Content & { description?: string }>;
}

interface Item {
  parameters?: Parameter[];
}

interface Answer {
  status: string;
  description: string;
  schema?: Schema;
}

export interface Operation {
  id: string;
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  path: string;
  summary: string;
  description: string;
  tag: string;
  parameters: Parameter[];
  body?: Schema;
  answers: Answer[];
  /** Whether looking is all that it does, and the answer ends. */
  harmless: boolean;
}

export interface Document {
  operations: Operation[];
  /** resolve follows references to what they mean. */
  resolve: <T>(of: T) => T;
}

const methods = ['get', 'post', 'put', 'patch', 'delete'] as const;

/** readDocument reads the service's OpenAPI document. */
export function readDocument(yaml: string): Document {
  const root = load(yaml) as { paths: Record<string, Item & Partial<Record<(typeof methods)[number], Call>>> };
  const resolve = <T>(of: T): T => {
    const ref = (of as { $ref?: string } | undefined)?.$ref;
    if (!ref) return of;
    return resolve(ref.slice(2).split('/').reduce<unknown>((at, name) => (at as Record<string, unknown>)[name], root) as T);
  };
  const schemaOf = (c: Content | undefined) => Object.values(resolve(c)?.content ?? {})[0]?.schema;
  const operations = Object.entries(root.paths).flatMap(([path, item]) =>
    methods.flatMap((method): Operation[] => {
      const call = item[method];
      if (!call) return [];
      const body = schemaOf(call.requestBody);
      const stream = Object.values(call.responses).some((r) => 'text/event-stream' in (resolve(r).content ?? {}));
      return [{
        id: call.operationId,
        method: method.toUpperCase() as Operation['method'],
        path,
        summary: call.summary,
        description: call.description ?? '',
        tag: call.tags[0] ?? '',
        parameters: [...(item.parameters ?? []), ...(call.parameters ?? [])].map(resolve),
        ...(body ? { body } : {}),
        answers: Object.entries(call.responses).map(([status, r]) => {
          const schema = schemaOf(r);
          return { status, description: resolve(r).description ?? '', ...(schema ? { schema } : {}) };
        }),
        harmless: method === 'get' && !stream && !call.operationId.startsWith('consume'),
      }];
    }),
  );
  return { operations, resolve };
}

const limits = (s: Schema): string[] => [
  ...(s.minimum !== undefined || s.maximum !== undefined ? [`${s.minimum ?? ''}…${s.maximum ?? ''}`] : []),
  ...(s.maxLength !== undefined ? [`${s.minLength ?? 0}…${s.maxLength} characters`] : []),
  ...(s.maxItems !== undefined ? [`at most ${s.maxItems}`] : []),
  ...(s.default !== undefined ? [`default ${JSON.stringify(s.default)}`] : []),
];

/** typeName is a schema in one line. */
export function typeName(of: Schema | undefined, { resolve }: Document): string {
  const s = resolve(of);
  if (!s) return 'any';
  if (s.const !== undefined) return JSON.stringify(s.const);
  if (s.enum) return s.enum.map((e) => JSON.stringify(e)).join(' | ');
  if (s.items) return `${typeName(s.items, { resolve } as Document)}[]`;
  return [s.type ?? 'any'].flat().join(' | ');
}

/** notes are what else is to be known of a schema: its limits and its words. */
export function notes(of: Schema | undefined, { resolve }: Document): string {
  const s = resolve(of);
  return s ? [...limits(s), ...(s.description ? [s.description.trim().replace(/\s+/g, ' ')] : [])].join('; ') : '';
}

/** shape writes what JSON of a schema looks like, with a remark behind each member. */
export function shape(of: Schema, d: Document, indent = '', within: unknown[] = []): string {
  const s = d.resolve(of);
  if (within.includes(s)) return '…';
  const inside = [...within, s];
  const options = s.oneOf ?? s.anyOf;
  if (options) return options.map((o) => shape(o, d, indent, inside)).join(`\n${indent}or `);
  if (s.allOf) return s.allOf.map((o) => shape(o, d, indent, inside)).join(`\n${indent}and `);
  if (s.items && !s.enum) return `[${shape(s.items, d, indent, inside)}]`;
  const more = typeof s.additionalProperties === 'object' ? s.additionalProperties : undefined;
  if (!s.properties && !more) return typeName(s, d);
  const next = indent + '  ';
  const members = Object.entries(s.properties ?? {}).map(([name, m]) => {
    const remark = notes(m, d);
    return `${next}${remark ? `// ${remark}\n${next}` : ''}"${name}"${s.required?.includes(name) ? '' : '?'}: ${shape(m, d, next, inside)}`;
  });
  if (more) members.push(`${next}…: ${shape(more, d, next, inside)}`);
  return `{\n${members.join('\n')}\n${indent}}`;
}

/** sample makes the smallest value that a schema asks for, to begin with. */
export function sample(of: Schema, d: Document, depth = 0): unknown {
  const s = d.resolve(of);
  const option = (s.oneOf ?? s.anyOf ?? s.allOf)?.[0];
  if (option) return sample(option, d, depth);
  if (s.const !== undefined) return s.const;
  if (s.default !== undefined) return s.default;
  if (s.enum) return s.enum[0];
  const type = [s.type ?? (s.properties ? 'object' : 'string')].flat()[0];
  if (type === 'object') return depth > 6 ? {} : Object.fromEntries((s.required ?? []).map((name) => [name, s.properties?.[name] ? sample(s.properties[name], d, depth + 1) : '']));
  if (type === 'array') return s.items && depth < 6 ? [sample(s.items, d, depth + 1)] : [];
  if (type === 'integer' || type === 'number') return s.minimum ?? 1;
  return type === 'boolean' ? false : 'string';
}
