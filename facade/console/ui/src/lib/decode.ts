/** Bytes that a body holds in another form: base64, and perhaps packed with gzip or deflate. */
export interface Unwrapped {
  how: string;
  bytes: Uint8Array<ArrayBuffer>;
}

const most = 4 << 20;

async function unpack(bytes: Uint8Array<ArrayBuffer>, format: CompressionFormat): Promise<Uint8Array<ArrayBuffer>> {
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream(format)).getReader();
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (let size = 0; ; ) {
    const { done, value } = await reader.read();
    if (done) break;
    size += value.length;
    if (size > most) {
      await reader.cancel();
      throw new Error('too large');
    }
    parts.push(value as Uint8Array<ArrayBuffer>);
  }
  return new Uint8Array(await new Blob(parts).arrayBuffer());
}

/** encoded reports whether a body, as JSON text, is a string that may be base64 of something. */
export function encoded(body: string): boolean {
  return /^"(?:[A-Za-z0-9+/_-]{4}|\\\/){4,}[A-Za-z0-9+/_\\-]*={0,2}"$/.test(body) && body.length <= most;
}

/** isBase64 reports whether a body, as JSON text, is a string that can be base64, however short. */
export function isBase64(body: string): boolean {
  return /^"(?:[A-Za-z0-9+/_-]{4})*(?:[A-Za-z0-9+/_-]{4}|[A-Za-z0-9+/_-]{3}=|[A-Za-z0-9+/_-]{2}==)"$/.test(body.replaceAll('\\/', '/')) && body.length <= most;
}

/** unwrap returns the bytes in such a body, or null if there are none. */
export async function unwrap(body: string): Promise<Unwrapped | null> {
  try {
    const base64 = (JSON.parse(body) as string).replaceAll('-', '+').replaceAll('_', '/');
    const bytes: Uint8Array<ArrayBuffer> = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
    if (bytes[0] === 0x1f && bytes[1] === 0x8b) return { how: 'base64, gzip', bytes: await unpack(bytes, 'gzip') };
    // Two bytes say deflate, and other bytes may begin with the same.
    const packed = bytes[0] === 0x78 && ((bytes[0] << 8) | bytes[1]!) % 31 === 0 ? await unpack(bytes, 'deflate').catch(() => null) : null;
    return packed ? { how: 'base64, deflate', bytes: packed } : { how: 'base64', bytes };
  } catch {
    return null;
  }
}

/** asText returns the text that the bytes are, or null if they are none. */
export function asText(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}
