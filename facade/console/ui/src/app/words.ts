import { useMemo } from 'react';
import { ApiError } from '../api/http';
import { known, translate, useLocale, type T } from '../i18n';
import * as format from '../lib/format';
import { usePreferences } from './preferences';

const letters = (text: string) => text.toLowerCase().replace(/\W/g, '');

/** sentence says in words what went wrong. The service's English message follows, unless an English sentence says as much. */
export function sentence(t: T, err: unknown): string {
  if (!(err instanceof ApiError)) return t('error.other', { text: err instanceof Error ? err.message : String(err) });
  if (err.status === 0) return t('error.network');
  const [, statement, action] = /^statement "(.*)" in the policy of .* denies (\S+) to /.exec(err.message) ?? [];
  if (statement && action) return t('error.policy', { statement, action });
  const code = /\d{8}$/.exec(err.code)?.[0] ?? '';
  const key = [`rejected.${code}`, `error.${code}`, `error.${err.status >= 502 && err.status <= 504 ? 503 : err.status}`].find(known);
  if (!key) return t('error.other', { text: err.message });
  const text = t(key);
  const complete = key.startsWith('error.') ? text === translate('en', key) : letters(text) === letters(err.message);
  return complete || !err.message ? text : t('error.detail', { sentence: text, text: err.message });
}

/** useFormat writes figures and times as the user wants them. */
export function useFormat() {
  const locale = useLocale();
  const { zone, time } = usePreferences().preferences;
  return useMemo(
    () => ({
      count: (n: number | null | undefined) => format.count(n, locale),
      short: (n: number | null | undefined) => format.short(n, locale),
      percent: (n: number | null | undefined) => format.percent(n, locale),
      bytes: (n: number | null | undefined) => format.bytes(n, locale),
      duration: (s: number | null | undefined) => format.duration(s, locale),
      moment: (at: number | string | null | undefined) => format.moment(at, locale, zone),
      clock: (at: number, seconds = true) => format.clock(at, locale, zone, seconds),
      ago: (at: number | string | null | undefined) => format.ago(at, locale),
      time: (at: number | string | null | undefined) => (time === 'relative' ? format.ago(at, locale) : format.moment(at, locale, zone)),
      relative: time === 'relative',
    }),
    [locale, zone, time],
  );
}
