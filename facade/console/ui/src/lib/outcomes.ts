import type { Group, GroupHistory } from '../api/types';

export const countedOutcomes = ['acknowledged', 'filtered', 'dead_lettered', 'discarded', 'expired', 'skipped', 'unknown'] as const;

export type CountedOutcome = (typeof countedOutcomes)[number];

export type Outcome = Exclude<NonNullable<GroupHistory['outcome']>, 'pending'>;

/** outcomeWord merges the API's synonyms, so that people see one list of outcomes. */
export const outcomeWord = (outcome: Outcome) => (outcome === 'acknowledged' ? 'delivered' : outcome === 'settled' ? 'unknown' : outcome);

/** countOf returns a group's count of one outcome, or null if it is unknown. As in the charts, a redriven message counts again. */
export function countOf({ outcomes }: Pick<Group, 'outcomes'>, outcome: CountedOutcome): { n: number | null; lowerBound: boolean } {
  if (!outcomes) return { n: null, lowerBound: false };
  const n = (outcomes[outcome] ?? 0) + (outcomes.redriven[outcome] ?? 0);
  const exact = outcome === 'unknown' || (outcomes.complete && outcomes.redriven.complete);
  return { n: exact || n > 0 ? n : null, lowerBound: !exact && n > 0 };
}

/** outcomeKey returns the label of an outcome. A redrive acknowledges the messages of a dead-letter queue as a consumer does. */
export const outcomeKey = (outcome: Outcome, inDeadLetterQueue = false) => `outcome.${inDeadLetterQueue && outcome === 'acknowledged' ? 'taken' : outcomeWord(outcome)}` as const;
