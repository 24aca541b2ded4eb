import type { AuditRecord } from '../api/types';
import { isForeign } from './actor';
import { displayName } from './queuekind';

/** actionKey returns the catalogue key of an operation. SQS and SNS actions are capitalized, and share the wording of REST. */
const actionKey = (action = '') => `did.${action.charAt(0).toLowerCase()}${action.slice(1)}`;

/** labelKey tells the skipping of a backlog, which deletes nothing, from other purges. */
export const labelKey = ({ action, object }: AuditRecord) => actionKey(action) + (object?.source === 'backlog' ? '.backlog' : '');

/** operationsFor returns the text, and the operations whose labels contain it, as the API's filter takes them. */
export function operationsFor(text: string, labels: [key: string, label: string][]): string {
  const found = labels.filter(([, label]) => text !== '' && label.toLowerCase().includes(text.toLowerCase())).map(([key]) => key.split('.')[1]!);
  return distinct([text, ...found.flatMap((name) => [name, name.charAt(0).toUpperCase() + name.slice(1)])]).join(',');
}

/** The record of a creation lists every initial value, which would crowd out the changes that people look for. */
export const isCreation = ({ action }: AuditRecord) => actionKey(action).startsWith('did.create');

export const distinct = (values: (string | undefined)[]) => [...new Set(values.filter((v): v is string => Boolean(v)))];

/** Names returns the current name for an ID. */
export type Names = (id: string) => string;

/**
 * nameIn prefers the name that an object had at the time of the record, which deleted objects keep. The IDs in the record of
 * another project's call need not be of this project.
 */
export const nameIn = ({ object, actor }: AuditRecord, names: Names): Names => (id) => displayName({ name: object?.names?.[id] ?? (isForeign(actor) ? id : names(id)) });

/** queuesOf names the queues and topics of a record. */
export function queuesOf(record: AuditRecord, names: Names): string[] {
  const { object, counts = [] } = record;
  return (object?.queue_names ?? distinct([object?.queue, ...(object?.queues ?? []), ...counts.map((c) => c.queue)]).map(nameIn(record, names))).map((name) => displayName({ name }));
}

/** valueOf writes the scope of an access key without its JSON, which the record may have truncated. */
function valueOf(field: string, value: string, name: Names): string {
  if (field === 'queue') return displayName({ name: value });
  if (!['roles', 'queues'].includes(field) || !value.startsWith('[')) return value;
  const words = (json: string) => [...json.matchAll(/"([^"]*)"(:?)/g)].filter(([, , colon]) => !colon).map(([, word]) => word!);
  if (field === 'roles') return words(value).join(', ');
  const grants = (value.match(/\{[^{}]*\}/g) ?? []).map(words).map(([queue = '', ...permissions]) => `${name(queue)} (${permissions.join(', ')})`);
  return [...grants, ...(value.endsWith('}]') ? [] : ['…'])].join(', ');
}

/** changesOf writes each changed field as one line. A secret has neither value. */
export function changesOf({ object }: AuditRecord, name: Names = (id) => id): string[] {
  return (object?.changes ?? []).map(({ of, field, ...values }) => {
    const [from, to] = [values.from, values.to].map((value) => value && valueOf(field, value, name));
    return [of?.replace(/(^| )topic:/, '$1'), field, from ? `${from} → ${to || '–'}` : to].filter(Boolean).join(': ');
  });
}
