import type { AuditRecord } from '../api/types';
import { displayName } from './queuekind';

/** actionKey returns the catalogue key of an operation. SQS and SNS actions are capitalized, and share the wording of REST. */
export const actionKey = (action = '') => `did.${action.charAt(0).toLowerCase()}${action.slice(1)}`;

/** The record of a creation lists every initial value, which would crowd out the changes that people look for. */
export const isCreation = ({ action }: AuditRecord) => actionKey(action).startsWith('did.create');

export const distinct = (values: (string | undefined)[]) => [...new Set(values.filter((v): v is string => Boolean(v)))];

/** nameIn prefers the name that an object had at the time of the record, which deleted objects keep. */
export const nameIn = ({ object }: AuditRecord, names: Map<string, string>) => (id: string) => object?.names?.[id] ?? names.get(id) ?? id;

/** queuesOf names the queues and topics of a record. */
export function queuesOf(record: AuditRecord, names: Map<string, string>): string[] {
  const { object, counts = [] } = record;
  return (object?.queue_names ?? distinct([object?.queue, ...(object?.queues ?? []), ...counts.map((c) => c.queue)]).map(nameIn(record, names))).map((name) => displayName({ name }));
}

/** changesOf writes each changed field as one line. A secret has neither value. */
export function changesOf({ object }: AuditRecord): string[] {
  return (object?.changes ?? []).map(({ of, field, from, to }) => [of, field, from ? `${from} → ${to || '–'}` : to].filter(Boolean).join(': '));
}
