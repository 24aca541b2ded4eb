import type { Group } from '../api/types';

export const countedOutcomes = ['acknowledged', 'filtered', 'dead_lettered', 'discarded', 'expired', 'skipped', 'unknown'] as const;

export type CountedOutcome = (typeof countedOutcomes)[number];

/** countOf returns a group's count of one outcome, or null if it is unknown. As in the charts, a redriven message counts again. */
export function countOf({ outcomes }: Pick<Group, 'outcomes'>, outcome: CountedOutcome): { n: number | null; lowerBound: boolean } {
  if (!outcomes) return { n: null, lowerBound: false };
  const n = (outcomes[outcome] ?? 0) + (outcomes.redriven[outcome] ?? 0);
  const exact = outcome === 'unknown' || (outcomes.complete && outcomes.redriven.complete);
  return { n: exact || n > 0 ? n : null, lowerBound: !exact && n > 0 };
}
