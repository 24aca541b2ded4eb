// The form of an HTTP target. An empty number keeps the service's default, and an empty secret or Authorization value the current one.
import type { Target } from '../api/types';

export const httpLimits = { timeout: 60, max_attempts: 1000 } as const;

export type HTTPNumber = keyof typeof httpLimits;
type HTTPText = 'url' | 'secret' | 'authorization' | HTTPNumber;
export type HTTPForm = Record<HTTPText, string> & {
  /** The origin for which an Authorization value is stored. */
  authorizedHost?: string;
  removeAuthorization?: boolean;
  raw: boolean;
};

export const httpNumbers = Object.keys(httpLimits) as HTTPNumber[];

export function httpForm(target?: Target): HTTPForm {
  return {
    url: target?.url ?? '', secret: '', authorization: '', authorizedHost: target?.has_authorization ? target.host : undefined,
    timeout: String(target?.timeout ?? ''), max_attempts: String(target?.max_attempts ?? ''), raw: Boolean(target?.raw),
  };
}

/** newSecret returns 192 random bits in the form that Standard Webhooks libraries expect. */
export const newSecret = () => `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(24))))}`;

export const isURL = (text: string) => /^https?:\/\/[^\s/]\S*$/i.test(text);

/** isSecret accepts an empty text only if it keeps a stored secret. */
export const isSecret = (text: string, stored: boolean) => (text.length >= 16 && text.length <= 256) || (stored && text === '');

function originOf(url: string): string {
  try {
    return new URL(url).origin;
  } catch {
    return url;
  }
}

export function authorizationProblem({ url, authorization, authorizedHost, removeAuthorization }: HTTPForm): 'http.badauthorization' | 'http.neworigin' | undefined {
  if (removeAuthorization) return undefined;
  if (authorization.trim() !== '') return /^[ -~]{1,4096}$/.test(authorization.trim()) ? undefined : 'http.badauthorization';
  return authorizedHost && originOf(url) !== originOf(authorizedHost) ? 'http.neworigin' : undefined;
}

const inRange = (form: HTTPForm, name: HTTPNumber) => form[name] === '' || (/^[1-9]\d*$/.test(form[name]) && Number(form[name]) <= httpLimits[name]);

/** httpProblem returns the text that says why the form cannot be sent. */
export function httpProblem(form: HTTPForm, creating: boolean): 'http.nourl' | 'wrong.marked' | undefined {
  if (form.url === '') return 'http.nourl';
  return isURL(form.url) && isSecret(form.secret, !creating) && !authorizationProblem(form) && httpNumbers.every((name) => inRange(form, name)) ? undefined : 'wrong.marked';
}

/** httpChange contains the fields that were edited and are not empty. An empty `authorization` removes the stored value. */
export function httpChange(before: HTTPForm, form: HTTPForm): Record<string, string | number | boolean> {
  const edited = (['url', 'secret', 'raw', ...httpNumbers] as const).filter((name) => form[name] !== '' && form[name] !== before[name]);
  const change = Object.fromEntries(edited.map((name) => [name, name in httpLimits ? Number(form[name]) : form[name]]));
  const authorization = form.removeAuthorization ? '' : form.authorization.trim();
  return authorization || form.removeAuthorization ? { ...change, authorization } : change;
}
