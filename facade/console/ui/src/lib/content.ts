// Presents stored bodies and attributes as their sender wrote them. SQS bodies are stored as JSON strings.
import { kindAt, member, members, pretty, problem } from './rawjson';

/** textOf returns the content of a JSON string, and any other JSON value unchanged. */
export const textOf = (json: string) => (json.startsWith('"') ? (JSON.parse(json) as string) : json);

/** sizeOf returns the bytes of a body as it was sent. The API's size of a message includes its envelope in storage. */
export const sizeOf = (body: string) => new TextEncoder().encode(textOf(body)).length;

/** documentOf returns the JSON of a body, unwrapping an object or array inside a string. It returns null for plain text. */
export function documentOf(body: string): string | null {
  if (!body.startsWith('"')) return body;
  const text = textOf(body).trim();
  return /^[{[]/.test(text) && !problem(text) ? text : null;
}

/** decodeEscapes decodes non-ASCII \u escapes. ASCII ones stay, because they could pass for JSON syntax. */
function decodeEscapes(json: string): string {
  return json.replace(/\\(?:u(?!00[0-7])([0-9a-fA-F]{4})|.)/g, (escape, hex?: string) => (hex ? String.fromCharCode(parseInt(hex, 16)) : escape));
}

/** readable returns a body for display. Numbers keep all their digits. */
export function readable(body: string, indent = true): string {
  const json = documentOf(body);
  return json === null ? textOf(body) : decodeEscapes(indent ? pretty(json) : json);
}

export interface Attribute {
  name: string;
  type: string;
  value: string;
}

/** The attribute in which the service stores the SQS data types of the others. */
export const typesAttribute = 'AWS.Types';

export function attributesOf(json = '{}'): Attribute[] {
  const types = member(json, typesAttribute) ?? '{}';
  return members(json).filter((m) => m.key !== typesAttribute).map(({ key, start, end }) => {
    const kind = kindAt(json, start);
    return { name: key, type: textOf(member(types, key) ?? kind.charAt(0).toUpperCase() + kind.slice(1)), value: textOf(json.slice(start, end)) };
  });
}
