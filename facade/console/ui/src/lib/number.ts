// Numbers in form fields. Forms hold them in JavaScript's notation, and people read and type them in their language.
import type { Locale } from './format';

const grouped = { en: /^-?[1-9]\d{0,2}([,\s]\d{3})+(\.\d*)?$/, fr: /^-?[1-9]\d{0,2}(\s\d{3})+(\.\d*)?$/ };

/** parseNumber converts a typed number to JavaScript's notation. An empty text stays empty, and any other becomes "NaN". */
export function parseNumber(typed: string, locale: Locale): string {
  let text = locale === 'fr' ? typed.trim().replace(',', '.') : typed.trim();
  if (grouped[locale].test(text)) text = text.replace(/[,\s]/g, '');
  return text === '' ? '' : /^-?(\d+\.?\d*|\.\d+)$/.test(text) ? String(Number(text)) : 'NaN';
}

export const writeNumber = (value: string, locale: Locale) => (locale === 'fr' ? value.replace('.', ',') : value);
