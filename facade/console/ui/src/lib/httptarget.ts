// The form of an HTTP target. An empty number keeps the service's default, and an empty secret the current one.
import type { Target } from '../api/types';

export const httpLimits = { concurrency: 64, timeout: 60, max_attempts: 1000 } as const;

export type HTTPNumber = keyof typeof httpLimits;
export type HTTPForm = Record<'url' | 'secret' | HTTPNumber, string>;

export const httpNumbers = Object.keys(httpLimits) as HTTPNumber[];

export function httpForm(target?: Target): HTTPForm {
  return { url: target?.url ?? '', secret: '', concurrency: String(target?.concurrency ?? ''), timeout: String(target?.timeout ?? ''), max_attempts: String(target?.max_attempts ?? '') };
}

/** newSecret returns 192 random bits in the form that Standard Webhooks libraries expect. */
export const newSecret = () => `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(24))))}`;

export const isURL = (text: string) => /^https?:\/\/[^\s/]\S*$/i.test(text);

export const isSecret = (text: string) => text.length >= 16 && text.length <= 256;

export const inRange = (form: HTTPForm, name: HTTPNumber) => form[name] === '' || (/^[1-9]\d*$/.test(form[name]) && Number(form[name]) <= httpLimits[name]);

export function isComplete(form: HTTPForm, creating: boolean): boolean {
  return isURL(form.url) && (isSecret(form.secret) || (!creating && form.secret === '')) && httpNumbers.every((name) => inRange(form, name));
}

/** httpChange contains the fields that were edited and are not empty. */
export function httpChange(before: HTTPForm, form: HTTPForm): Record<string, string | number> {
  const edited = (Object.keys(form) as (keyof HTTPForm)[]).filter((name) => form[name] !== '' && form[name] !== before[name]);
  return Object.fromEntries(edited.map((name) => [name, name in httpLimits ? Number(form[name]) : form[name]]));
}
