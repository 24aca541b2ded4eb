export const hasExpired = (key: { expires_at: string | null }, now: number) => key.expires_at !== null && Date.parse(key.expires_at) <= now;

/** sendsOnly reports whether a key's roles, or its permissions on queues, allow Basic authentication: sending, and at most observing. */
export function sendsOnly(granted: readonly string[]): boolean {
  const sends = (name: string) => name === 'producer' || name === 'produce';
  return granted.some(sends) && granted.every((name) => sends(name) || name === 'viewer' || name === 'observe');
}

/** The service's default for how long a rotated secret stays valid, in milliseconds. */
export const rotationOverlap = 24 * 3_600_000;

/** endOfSecret is when a secret ends that is valid until the given time, unless its key expires first. */
export const endOfSecret = (key: { expires_at: string | null }, until: number) => Math.min(until, key.expires_at === null ? Infinity : Date.parse(key.expires_at));
