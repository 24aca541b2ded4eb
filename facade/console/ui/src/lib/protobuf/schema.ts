import { readFields, type Field } from './wire';

// A file descriptor set is itself Protobuf; the numbers are those of google/protobuf/descriptor.proto.

export interface FieldType {
  name: string;
  /** The number of the type in descriptor.proto: 3 is int64, 11 a message. */
  type: number;
  repeated: boolean;
  /** The name of the message or enumeration, if it is one. */
  of: string;
}

export interface MessageType {
  fields: Map<number, FieldType>;
  /** Whether it stands for an entry of a map, with the key as field 1 and the value as field 2. */
  entry: boolean;
}

export interface Schema {
  messages: Map<string, MessageType>;
  enums: Map<string, Map<number, string>>;
}

const many = (fields: Field[], number: number) => fields.filter((f) => f.number === number && f.wire === 2).map((f) => f.value as Uint8Array);
const text = (fields: Field[], number: number) => new TextDecoder().decode(many(fields, number).at(-1));
const count = (fields: Field[], number: number) => Number(BigInt.asIntN(32, (fields.findLast((f) => f.number === number && f.wire === 0)?.value as bigint | undefined) ?? 0n));

/** readSchema reads what "protoc --descriptor_set_out" writes. Anything else is an error. */
export function readSchema(bytes: Uint8Array): Schema {
  const schema: Schema = { messages: new Map(), enums: new Map() };
  const extensions: { of: string; number: number; field: FieldType }[] = [];
  const fieldType = (f: Field[], name: string): FieldType => ({ name, type: count(f, 5), repeated: count(f, 4) === 3, of: text(f, 6).replace(/^\./, '') });
  const addEnum = (bytes: Uint8Array, within: string) => {
    const e = readFields(bytes);
    schema.enums.set(within + text(e, 1), new Map(many(e, 2).map((v) => readFields(v)).map((v) => [count(v, 2), text(v, 1)])));
  };
  const addExtension = (bytes: Uint8Array, within: string) => {
    const f = readFields(bytes);
    extensions.push({ of: text(f, 2).replace(/^\./, ''), number: count(f, 3), field: fieldType(f, `[${within}${text(f, 1)}]`) });
  };
  const addMessage = (bytes: Uint8Array, within: string, depth: number) => {
    const m = readFields(bytes, depth);
    const name = within + text(m, 1);
    const options = many(m, 7).at(-1);
    const fields = many(m, 2).map((f) => readFields(f));
    schema.messages.set(name, { fields: new Map(fields.map((f) => [count(f, 3), fieldType(f, text(f, 1))])), entry: options !== undefined && count(readFields(options), 7) === 1 });
    for (const inner of many(m, 3)) addMessage(inner, name + '.', depth + 1);
    for (const inner of many(m, 4)) addEnum(inner, name + '.');
    for (const inner of many(m, 6)) addExtension(inner, name + '.');
  };
  for (const file of many(readFields(bytes), 1)) {
    const f = readFields(file);
    const within = text(f, 2) && text(f, 2) + '.';
    for (const m of many(f, 4)) addMessage(m, within, 0);
    for (const e of many(f, 5)) addEnum(e, within);
    for (const e of many(f, 7)) addExtension(e, within);
  }
  for (const e of extensions) schema.messages.get(e.of)?.fields.set(e.number, e.field);
  if (schema.messages.size === 0 || schema.messages.has('')) throw new Error('no messages');
  return schema;
}

/** messageNames are those that a body can be, and so not the entries of maps. */
export function messageNames(schema: Schema): string[] {
  return [...schema.messages].filter(([, m]) => !m.entry).map(([name]) => name).sort();
}
