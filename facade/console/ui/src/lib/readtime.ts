// Times that people type or paste: RFC 3339, and every form in which the console shows a time.
import { ago, type Locale, type Zone } from './format';
import { fromField, toField } from './span';

const locales: Locale[] = ['en', 'fr'];
const plain = (text: string) => text.trim().toLowerCase().replace(/\s+/g, ' ').replaceAll('’', "'");
const two = (n: number | string) => String(n).padStart(2, '0');

/** monthOf returns the number of a month's short or long name in either language, or 0. */
function monthOf(name: string): number {
  const names = (month: number) => ['en-GB', 'en', 'fr'].flatMap((locale) => (['short', 'long'] as const).map((style) => new Date(2000, month, 15).toLocaleString(locale, { month: style })));
  return Array.from({ length: 12 }, (_, month) => names(month)).findIndex((all) => all.some((n) => plain(n).replace('.', '') === name.replace('.', ''))) + 1;
}

/** A relative time ages while the user copies it. */
const copyingTime = 60_000;

/** readRelative returns the earliest time that this text can stand for, because `ago` rounds. */
function readRelative(text: string, now: number): number | undefined {
  const digits = text.replace(/\D/g, '').slice(0, 6);
  // Words such as "now" and "yesterday" stand for up to two units.
  const amounts = digits ? [Number(digits)] : [0, 1, 2];
  for (const unit of [1000, 60_000, 3_600_000, 86_400_000]) {
    const amount = amounts.find((n) => locales.some((locale) => plain(ago(now - n * unit, locale, now)) === text));
    if (amount !== undefined) return now - (amount + 0.5) * unit - copyingTime;
  }
  return undefined;
}

/** readAbsolute reads a date, a time of today, or both. */
function readAbsolute(text: string, preferred: Zone, now: number): number | undefined {
  const zone = text.endsWith(' utc') ? 'utc' : preferred;
  const [, day = '', hour = '0', minute = '0', second = '0'] = /^(.*?)(?:(?:^|t|,? (?:at |à )?)(\d{1,2}):(\d\d)(?::(\d\d))?)?(?: utc)?$/.exec(text) ?? [];
  const [, dayOfMonth, month, year] = /^(\d{1,2}) (\S+) (\d{4})$/.exec(day) ?? [];
  const date = dayOfMonth && month ? `${year}-${two(monthOf(month))}-${two(dayOfMonth)}` : day || toField(now, zone).slice(0, 10);
  const field = `${date}T${two(hour)}:${two(minute)}:${two(second)}`;
  const at = fromField(field, zone);
  // Date.parse also accepts days such as 30 February.
  return !Number.isNaN(at) && toField(at, zone) === field ? at : undefined;
}

/** readTime returns a time in RFC 3339, or nothing if the text is no time. A time without a zone is in the given zone. */
export function readTime(typed: string, zone: Zone, now: number): string | undefined {
  const text = plain(typed);
  if (text === '') return undefined;
  if (/^\d{4}-\d\d-\d\d[t ]\d\d:\d\d:\d\d(\.\d+)?(z|[+-]\d\d:\d\d)$/.test(text)) {
    const exact = text.replace(' ', 't').toUpperCase();
    return Number.isNaN(Date.parse(exact)) ? undefined : exact;
  }
  const at = readAbsolute(text, zone, now) ?? readRelative(text, now);
  return at === undefined ? undefined : new Date(at).toISOString();
}
