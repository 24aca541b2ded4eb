export const hasExpired = (key: { expires_at: string | null }, now: number) => key.expires_at !== null && Date.parse(key.expires_at) <= now;

/** sendsOnly reports whether a key's roles, or its permissions on queues, allow Basic authentication: sending, and at most observing. */
export function sendsOnly(granted: readonly string[]): boolean {
  const sends = (name: string) => name === 'producer' || name === 'produce';
  return granted.some(sends) && granted.every((name) => sends(name) || name === 'viewer' || name === 'observe');
}
