import type { T } from '../i18n';
import { nameProblem } from '../lib/names';

/** wrongName says in words what is wrong with a name, or nothing. */
export function wrongName(t: T, name: string, most: number): string {
  const p = nameProblem(name, most);
  if (!p) return '';
  if (p.kind === 'empty') return t('wrong.empty');
  if (p.kind === 'long') return t('wrong.long', { n: p.length, most });
  const characters = p.characters.slice(0, 5).map((c) => (/\s/.test(c) ? t('wrong.space') : `"${c}"`)).join(', ');
  return p.better ? t('wrong.characters', { characters, better: p.better }) : t('wrong.only', { characters });
}

export function wrongNumber(t: T, text: string, from: number, to: number): string {
  return /^\d+$/.test(text) && Number(text) >= from && Number(text) <= to ? '' : t('wrong.number', { from, to });
}

export function wrongDecimal(t: T, text: string, from: number, to: number): string {
  return text !== '' && Number(text) >= from && Number(text) <= to ? '' : t('wrong.decimal', { from, to });
}

/** marked is the reason that blocks a form while one of its fields shows an error. */
export const marked = (t: T, ...errors: unknown[]) => (errors.some(Boolean) ? t('wrong.marked') : '');

/** unpreviewed is the reason that blocks an action until its dry run has succeeded, or if that affects no message. */
export function unpreviewed(t: T, dry: { data: unknown; error: unknown }, affected?: number): string {
  if (!dry.data) return t(dry.error ? 'wrong.nopreview' : 'wrong.waiting');
  return affected === 0 ? t('wrong.nothing') : '';
}

export function wrongDescription(t: T, text: string): string {
  if (/[<>]/.test(text)) return t('wrong.angles');
  return text.length > 160 ? t('wrong.long', { n: text.length, most: 160 }) : '';
}
