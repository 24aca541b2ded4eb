export interface Exported {
  sequence: number;
  id?: string;
  sent: string;
  labels: string[];
  body: string;
  attributes?: string;
  group_key?: string;
  dead?: object;
}

/** ndjson writes one message in a line, with its body as it was sent but for line breaks between tokens. */
export function ndjson(messages: Exported[]): string {
  const flat = (json: string) => json.replace(/[\r\n]/g, ' ');
  const optional = (name: string, value: unknown) => (value === undefined ? '' : `,"${name}":${JSON.stringify(value)}`);
  return messages.map((m) => `{"sequence":${m.sequence},"id":${JSON.stringify(m.id ?? null)},"sent":${JSON.stringify(m.sent)},"labels":${JSON.stringify(m.labels)}${optional('group_key', m.group_key)}${optional('dead', m.dead)},"attributes":${flat(m.attributes ?? '{}')},"body":${flat(m.body)}}\n`).join('');
}

/**
 * csv follows RFC 4180. What a spreadsheet would take for a formula is made a text, also where a cell begins
 * for one that separates cells by semicolons, as it does in French.
 */
export function csv(header: string[], rows: (string | number)[][]): string {
  const cell = (v: string | number) => {
    const text = typeof v === 'string' ? v.replace(/(^|[;\t\r\n]"*)(?=[=+\-@])/g, "$1'") : String(v);
    return /[",;\t\r\n]/.test(text) ? '"' + text.replaceAll('"', '""') + '"' : text;
  };
  return [header, ...rows].map((r) => r.map(cell).join(',') + '\r\n').join('');
}

export function download(name: string, type: string, what: string | Blob): void {
  const url = URL.createObjectURL(new Blob([what], { type }));
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
  URL.revokeObjectURL(url);
}
