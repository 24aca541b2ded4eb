// Requests as code. Everything that the console does is a request of the public API; this
// shows it, with variables for the address, the project and the token, never with their
// values.

export interface Request {
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Path below the project, such as /queues; or from the root if it begins with /admin. */
  path: string;
  query?: Record<string, string | number | undefined>;
  /** Body as JSON text. */
  body?: string;
}

/** shellQuote makes one word of a POSIX shell of any text. */
export function shellQuote(text: string): string {
  return "'" + text.replaceAll("'", `'\\''`) + "'";
}

/** queryString encodes parameters; those without a value are left out. */
export function queryString(query: Request['query']): string {
  const pairs = Object.entries(query ?? {}).filter(([, v]) => v !== undefined && v !== '');
  if (pairs.length === 0) return '';
  return '?' + pairs.map(([k, v]) => encodeURIComponent(k) + '=' + encodeURIComponent(String(v))).join('&');
}

function target(r: Request): { prefix: string; rest: string } {
  const rest = r.path + queryString(r.query);
  return r.path.startsWith('/admin') ? { prefix: '', rest } : { prefix: '/v2/', rest };
}

export function curl(r: Request): string {
  const { prefix, rest } = target(r);
  const url = prefix ? `"$DMS_ENDPOINT/v2/$DMS_PROJECT_ID"${shellQuote(rest)}` : `"$DMS_ENDPOINT"${shellQuote(rest)}`;
  const lines = [`curl -sS -X ${r.method} ${url}`, `  -H "X-Auth-Token: $DMS_TOKEN"`];
  if (r.body !== undefined) lines.push(`  -H 'Content-Type: application/json'`, `  --data-binary ${shellQuote(r.body)}`);
  return lines.join(' \\\n');
}

/** httpie writes a request for HTTPie 3, in a shell. */
export function httpie(r: Request): string {
  const { prefix, rest } = target(r);
  const url = prefix ? `"$DMS_ENDPOINT/v2/$DMS_PROJECT_ID"${shellQuote(rest)}` : `"$DMS_ENDPOINT"${shellQuote(rest)}`;
  const lines = [`http --check-status --ignore-stdin ${r.method} ${url}`, `  X-Auth-Token:"$DMS_TOKEN"`];
  if (r.body !== undefined) lines.push(`  Content-Type:application/json --raw ${shellQuote(r.body)}`);
  return lines.join(' \\\n');
}

/** goString writes a text as a string of Go: raw where that is possible. */
export function goString(text: string): string {
  return /^[^`\r\u0000\ufeff]*$/.test(text) ? '`' + text + '`' : JSON.stringify(text).replaceAll('\ufeff', '\\ufeff');
}

export function go(r: Request): string {
  const { prefix, rest } = target(r);
  const url = prefix ? `os.Getenv("DMS_ENDPOINT") + "/v2/" + os.Getenv("DMS_PROJECT_ID") + ${goString(rest)}` : `os.Getenv("DMS_ENDPOINT") + ${goString(rest)}`;
  const body = r.body === undefined ? 'nil' : `strings.NewReader(${goString(r.body)})`;
  return `package main

import (
	"io"
	"log"
	"net/http"
	"os"
${r.body === undefined ? '' : '\t"strings"\n'})

func main() {
	req, err := http.NewRequest("${r.method}", ${url}, ${body})
	if err != nil {
		log.Fatal(err)
	}
	req.Header.Set("X-Auth-Token", os.Getenv("DMS_TOKEN"))
${r.body === undefined ? '' : '\treq.Header.Set("Content-Type", "application/json")\n'}	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		log.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(os.Stdout, resp.Body); err != nil {
		log.Fatal(err)
	}
}
`;
}

export function python(r: Request): string {
  const { prefix, rest } = target(r);
  const url = prefix ? `os.environ["DMS_ENDPOINT"] + "/v2/" + os.environ["DMS_PROJECT_ID"] + ${JSON.stringify(rest)}` : `os.environ["DMS_ENDPOINT"] + ${JSON.stringify(rest)}`;
  return `import os
import urllib.request

request = urllib.request.Request(
    ${url},
    method="${r.method}",
${r.body === undefined ? '' : `    headers={"Content-Type": "application/json"},\n    data=${JSON.stringify(r.body)}.encode(),\n`})
request.add_unredirected_header("X-Auth-Token", os.environ["DMS_TOKEN"])
with urllib.request.urlopen(request) as response:
    print(response.read().decode())
`;
}
