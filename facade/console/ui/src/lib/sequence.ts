import type { Message } from '../api/types';

/** queueSequence returns the number that a message has or had in the listed queue. The API numbers dead letters separately. */
export function queueSequence(m: Pick<Message, 'sequence' | 'dead'>, listed: string): number {
  return !m.dead || m.dead.dead_letter_queue_id === listed ? m.sequence : m.dead.source_sequence;
}
