import type { Message } from '../api/types';

/** queueSequence returns the number that a message has or had in the listed queue. The API numbers dead letters separately. */
export function queueSequence(m: Pick<Message, 'sequence' | 'dead'>, listed: string): number {
  return !m.dead || m.dead.dead_letter_queue_id === listed ? m.sequence : m.dead.source_sequence;
}

/** sequenceLabel formats queueSequence. A migrated dead letter has no number in the queue in which it failed. */
export function sequenceLabel(m: Pick<Message, 'sequence' | 'dead'>, listed: string, format: (n: number) => string): string {
  const n = queueSequence(m, listed);
  return m.dead && !n ? '–' : format(n);
}
