import type { Zone } from './format';

/** A stretch of time: it ends now, or at a time in milliseconds since 1970. */
export interface Span {
  seconds: number;
  to?: number;
}

const shortest = 30;
/** For so long the service keeps figures. */
const longest = 259_200;

/** readSpan reads two times of an address. They are null if there is nothing to be shown between them. */
export function readSpan(from: string | null, to: string | null): Required<Span> | null {
  const end = Date.parse(to ?? '');
  const seconds = (end - Date.parse(from ?? '')) / 1000;
  return seconds >= shortest && seconds <= longest ? { seconds, to: end } : null;
}

/** writeTime writes a time for an address, in whole seconds. */
export const writeTime = (at: number) => new Date(at).toISOString().replace(/\.\d+Z$/, 'Z');

/** toField writes a time as a field for date and time has it, in a time zone. */
export function toField(at: number, zone: Zone): string {
  const shift = zone === 'utc' ? 0 : new Date(at).getTimezoneOffset() * 60_000;
  return new Date(at - shift).toISOString().slice(0, 19);
}

/** fromField reads such a field. It is NaN while there is no whole time in it. */
export function fromField(text: string, zone: Zone): number {
  return Date.parse(zone === 'utc' ? text + 'Z' : text);
}
