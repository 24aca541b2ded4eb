import { toBase64 } from './kept';
import { messageNames, type FieldType, type Schema } from './schema';
import { deepest, readFields, readPacked, WireError, type Field } from './wire';

const wires = { 0: 'varint', 1: '64-bit', 2: 'bytes', 3: 'group', 5: '32-bit' } as const;

/** The types that are numbers: how they are encoded, and how they are written from their bits. */
const numbers: Record<number, { wire: 0 | 1 | 5; write: (bits: bigint) => string }> = {
  1: { wire: 1, write: (n) => real(asFloat(n, 8)) },
  2: { wire: 5, write: (n) => real(shortest(asFloat(n, 4))) },
  3: { wire: 0, write: (n) => String(BigInt.asIntN(64, n)) },
  4: { wire: 0, write: String },
  5: { wire: 0, write: (n) => String(BigInt.asIntN(32, n)) },
  6: { wire: 1, write: String },
  7: { wire: 5, write: String },
  8: { wire: 0, write: (n) => String(n !== 0n) },
  13: { wire: 0, write: (n) => String(BigInt.asUintN(32, n)) },
  14: { wire: 0, write: (n) => String(BigInt.asIntN(32, n)) },
  15: { wire: 5, write: (n) => String(BigInt.asIntN(32, n)) },
  16: { wire: 1, write: (n) => String(BigInt.asIntN(64, n)) },
  17: { wire: 0, write: (n) => String(zigzag(BigInt.asUintN(32, n))) },
  18: { wire: 0, write: (n) => String(zigzag(n)) },
};

const zigzag = (n: bigint) => (n >> 1n) ^ -(n & 1n);
const real = (n: number) => (Number.isFinite(n) ? (Object.is(n, -0) ? '-0' : String(n)) : JSON.stringify(String(n)));

function asFloat(bits: bigint, size: 4 | 8): number {
  const view = new DataView(new ArrayBuffer(8));
  view.setBigUint64(0, bits);
  return size === 8 ? view.getFloat64(0) : view.getFloat32(4);
}

/** shortest is the number with the fewest digits that is the same in 32 bits: 0.1 and not 0.10000000149011612. */
function shortest(n: number): number {
  for (let digits = 6; digits < 9; digits++) {
    const short = Number(n.toPrecision(digits));
    if (Math.fround(short) === n) return short;
  }
  return n;
}

function bitsOf(v: bigint | Uint8Array): bigint {
  if (typeof v === 'bigint') return v;
  const view = new DataView(v.buffer, v.byteOffset, v.length);
  return v.length === 8 ? view.getBigUint64(0, true) : BigInt(view.getUint32(0, true));
}

function readText(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

function hex(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (const b of bytes) parts.push(b.toString(16).padStart(2, '0'));
  return parts.join(' ');
}

function joined(parts: Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  const all = new Uint8Array(parts.reduce((n, p) => n + p.length, 0));
  let at = 0;
  for (const p of parts) {
    all.set(p, at);
    at += p.length;
  }
  return all;
}

/** together puts the fields of a message by their numbers, in the order in which they came first. */
function together(fields: Field[]): Map<number, Field[]> {
  const found = new Map<number, Field[]>();
  for (const f of fields) {
    const same = found.get(f.number);
    if (same) same.push(f);
    else found.set(f.number, [f]);
  }
  return found;
}

const object = (members: [string, string][]) => `{${members.map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
const list = (values: string[]) => (values.length === 1 ? values[0]! : `[${values.join(',')}]`);

// What has no name is written with its number and how it is encoded. Bytes may be text, a message or neither.
function writeUnknown(fields: Field[], depth: number): [string, string][] {
  const found: [string, string][] = [];
  for (const same of together(fields).values()) {
    for (const wire of new Set(same.map((f) => f.wire))) {
      found.push([`${same[0]!.number} (${wires[wire]})`, list(same.filter((f) => f.wire === wire).map((f) => guess(f, depth)))]);
    }
  }
  return found;
}

function guess(f: Field, depth: number): string {
  const v = f.value;
  if (Array.isArray(v)) return object(writeUnknown(v, depth + 1));
  if (typeof v === 'bigint' || f.wire !== 2) return String(bitsOf(v));
  const text = readText(v);
  // A message often begins with the byte of a line feed, which texts hardly do.
  // eslint-disable-next-line no-control-regex
  if (text !== null && !/^[\n\r]|[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/.test(text)) return JSON.stringify(text);
  if (depth < deepest) {
    try {
      return object(writeUnknown(readFields(v, depth + 1), depth + 1));
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
    }
  }
  return JSON.stringify(text !== null && /^[\n\r]/.test(text) ? text : hex(v));
}

/** writeMessage writes a message as JSON text with the names of its type, or without a type with the numbers of its fields. */
export function writeMessage(bytes: Uint8Array, schema?: Schema, type = ''): string {
  const fields = readFields(bytes);
  return object(schema ? members(fields, schema, type, 0) : writeUnknown(fields, 0));
}

function members(fields: Field[], schema: Schema, type: string, depth: number): [string, string][] {
  const known = schema.messages.get(type)?.fields;
  const named: [string, string][] = [];
  const unknown: Field[] = [];
  for (const [number, same] of together(fields)) {
    const field = known?.get(number);
    const fits = same.filter((f) => field && fitting(field, f));
    if (field && fits.length > 0) named.push([field.name, writeField(field, fits, schema, depth)]);
    for (const f of same) if (!field || !fitting(field, f)) unknown.push(f);
  }
  return [...named, ...writeUnknown(unknown, depth)];
}

function fitting(field: FieldType, f: Field): boolean {
  const number = numbers[field.type];
  if (number) return f.wire === number.wire || (field.repeated && f.wire === 2);
  return f.wire === 2 || (f.wire === 3 && (field.type === 10 || field.type === 11));
}

/** likeliest is the type that has most of a message's fields, and lacks fewest. */
export function likeliest(bytes: Uint8Array, schema: Schema): string {
  let fields: Field[] = [];
  try {
    fields = readFields(bytes).slice(0, 1000);
  } catch {
    // Then any type is as good as another.
  }
  const score = (type: string) => {
    const known = schema.messages.get(type)!.fields;
    const fits = fields.filter((f) => known.has(f.number) && fitting(known.get(f.number)!, f)).length;
    return fits - 2 * (fields.length - fits);
  };
  const names = messageNames(schema);
  const scores = names.map(score);
  return names[scores.indexOf(Math.max(...scores))]!;
}

function writeField(field: FieldType, same: Field[], schema: Schema, depth: number): string {
  const number = numbers[field.type];
  if (number) {
    const size = number.wire === 0 ? 0 : number.wire === 1 ? 8 : 4;
    const names = field.type === 14 ? schema.enums.get(field.of) : undefined;
    const write = (bits: bigint) => {
      const name = names?.get(Number(BigInt.asIntN(32, bits)));
      return name === undefined ? number.write(bits) : JSON.stringify(name);
    };
    if (!field.repeated) return write(bitsOf(same.at(-1)!.value as bigint | Uint8Array));
    const all: string[] = [];
    for (const f of same) {
      const values = f.wire === 2 ? readPacked(f.value as Uint8Array, size) : [f.value as bigint | Uint8Array];
      for (const v of values) all.push(write(bitsOf(v)));
    }
    return `[${all.join(',')}]`;
  }
  if (field.type === 9 || field.type === 12) {
    const write = (f: Field) => {
      const v = f.value as Uint8Array;
      return JSON.stringify((field.type === 9 ? readText(v) : null) ?? toBase64(v));
    };
    return field.repeated ? `[${same.map(write).join(',')}]` : write(same.at(-1)!);
  }
  const inner = (f: Field) => (Array.isArray(f.value) ? f.value : readFields(f.value as Uint8Array, depth + 1));
  if (schema.messages.get(field.of)?.entry) return writeMap(same.map(inner), schema, field.of, depth + 1);
  if (field.repeated) return `[${same.map((f) => object(members(inner(f), schema, field.of, depth + 1))).join(',')}]`;
  // One message in several parts is what they are together.
  const whole = same.every((f) => f.wire === 2) ? readFields(joined(same.map((f) => f.value as Uint8Array)), depth + 1) : same.flatMap(inner);
  return object(members(whole, schema, field.of, depth + 1));
}

function writeMap(entries: Field[][], schema: Schema, type: string, depth: number): string {
  const found = new Map<string, string>();
  for (const entry of entries) {
    const pair = new Map(members(entry, schema, type, depth));
    const key = pair.get('key') ?? '';
    found.set(key.startsWith('"') ? (JSON.parse(key) as string) : key, pair.get('value') ?? 'null');
  }
  return object([...found]);
}
