import type { AuditRecord } from '../api/types';

/** actionKey returns the catalogue key of an operation. SQS and SNS actions are capitalized, and share the wording of REST. */
export const actionKey = (action = '') => `did.${action.charAt(0).toLowerCase()}${action.slice(1)}`;

export const distinct = (values: (string | undefined)[]) => [...new Set(values.filter((v): v is string => Boolean(v)))];

/** queuesOf names the queues and topics of a record. A queue that has since been deleted keeps its ID. */
export function queuesOf({ object, counts = [] }: AuditRecord, names: Map<string, string>): string[] {
  return object?.queue_names ?? distinct([object?.queue, ...(object?.queues ?? []), ...counts.map((c) => c.queue)]).map((id) => names.get(id) ?? id);
}
