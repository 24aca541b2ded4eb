import type { Metrics, Series } from './types';

/** times are those of the points, which all series of an answer have together. */
export function times(m: Metrics | undefined): number[] {
  const first = m?.series[0];
  return first ? first.points.map((p) => p.timestamp) : [];
}

export type Values = (number | null)[];

/** total adds up the series of a metric; with highest, it takes the largest. */
export function total(m: Metrics | undefined, metric: string, highest = false, map: (s: Series) => Values = (s) => s.points.map((p) => p.value)): Values {
  let sum: Values = [];
  for (const s of m?.series ?? []) {
    if (s.metric !== metric) continue;
    const v = map(s);
    sum = sum.length === 0 ? v : sum.map((x, i) => {
      const y = v[i] ?? null;
      return x === null ? y : y === null ? x : highest ? Math.max(x, y) : x + y;
    });
  }
  return sum;
}
