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

export function wrongDescription(t: T, text: string): string {
  if (/[<>]/.test(text)) return t('wrong.angles');
  return text.length > 160 ? t('wrong.long', { n: text.length, most: 160 }) : '';
}
