/** What somebody has chosen for the bodies of a queue: a file of types, and one of them. */
export interface Kept {
  file: string;
  type: string;
  set: Uint8Array;
}

const place = (queue: string) => `dms.protobuf.${queue}`;

/** keep remembers it in this browser. It says whether there was room. */
export function keep(queue: string, kept: Kept | null): boolean {
  try {
    if (!kept) localStorage.removeItem(place(queue));
    else localStorage.setItem(place(queue), JSON.stringify({ ...kept, set: toBase64(kept.set) }));
    return true;
  } catch {
    return false;
  }
}

export function isKept(queue: string): boolean {
  return localStorage.getItem(place(queue)) !== null;
}

export function kept(queue: string): Kept | null {
  try {
    const { file, type, set } = JSON.parse(localStorage.getItem(place(queue)) ?? 'null') as { file: string; type: string; set: string };
    return { file, type, set: Uint8Array.from(atob(set), (c) => c.charCodeAt(0)) };
  } catch {
    return null;
  }
}

export function toBase64(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let i = 0; i < bytes.length; i += 8192) parts.push(String.fromCharCode(...bytes.subarray(i, i + 8192)));
  return btoa(parts.join(''));
}
