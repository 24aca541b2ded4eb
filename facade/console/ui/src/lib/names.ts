export const queueName = /^[A-Za-z0-9_-]{1,64}$/;
export const groupName = /^[A-Za-z0-9_-]{1,32}$/;

export type NameProblem = { kind: 'empty' } | { kind: 'characters'; characters: string[]; better: string } | { kind: 'long'; length: number };

/** nameProblem says what is wrong with a name of so many letters at most, and what could take its place. */
export function nameProblem(name: string, most: number): NameProblem | null {
  if (name === '') return { kind: 'empty' };
  const characters = [...new Set(name.match(/[^A-Za-z0-9_-]/gu) ?? [])];
  if (characters.length > 0) {
    const better = name.normalize('NFKD').replace(/\p{M}/gu, '').replace(/[^A-Za-z0-9_-]+/g, '-').replace(/^-+|-+$/g, '').slice(0, most);
    return { kind: 'characters', characters, better };
  }
  return name.length > most ? { kind: 'long', length: name.length } : null;
}

/** suggest makes a name that is probably free, as the console of old did. */
export function suggest(prefix: string, random: () => number = Math.random): string {
  return `${prefix}-${Math.floor(random() * 36 ** 5).toString(36).padStart(5, '0')}`;
}

export const isUUID = (text: string) => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);

/** messageId returns the text in the form that the API accepts, or null if it is not a message ID. */
export function messageId(text: string): string | null {
  const id = text.trim().toLowerCase();
  return isUUID(id) ? id : null;
}
