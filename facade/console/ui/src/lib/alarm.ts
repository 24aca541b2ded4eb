export interface Rule {
  comparison: string;
  threshold: number;
  /** Seconds that the condition must hold. */
  hold: number;
  /** Where it is good again, and for how many seconds. */
  resolve?: number | null;
  calm?: number;
}

export function holds(value: number, comparison: string, threshold: number): boolean {
  if (comparison === '>') return value > threshold;
  if (comparison === '>=') return value >= threshold;
  return comparison === '<' ? value < threshold : value <= threshold;
}

/** firings says how often an alarm would have fired on one series, and whether it would be firing at its end. Times without data do not count. */
export function firings(points: { timestamp: number; value: number | null }[], rule: Rule): { times: number; now: boolean } {
  const step = points.length > 1 ? (points[1]!.timestamp - points[0]!.timestamp) / 1000 : 0;
  let times = 0;
  let now = false;
  let bad: number | null = null;
  let good: number | null = null;
  for (const { value } of points) {
    if (value === null) continue;
    if (holds(value, rule.comparison, rule.threshold)) {
      good = null;
      bad = bad === null ? 0 : bad + step;
      if (!now && bad >= rule.hold) {
        now = true;
        times++;
      }
    } else {
      bad = null;
      good = holds(value, rule.comparison, rule.resolve ?? rule.threshold) ? null : good === null ? 0 : good + step;
      if (now && good !== null && good >= (rule.calm ?? 0)) now = false;
    }
  }
  return { times, now };
}

/** worst is the highest value of several series at each point, or the lowest for an alarm on low values. */
export function worst(series: { points: { value: number | null }[] }[], comparison: string): (number | null)[] {
  const pick = comparison.startsWith('>') ? Math.max : Math.min;
  return (series[0]?.points ?? []).map((_, i) => series.reduce<number | null>((w, s) => {
    const v = s.points[i]?.value ?? null;
    return v === null ? w : w === null ? v : pick(w, v);
  }, null));
}

/** round gives a number that people would choose: with two digits that count. */
export function round(n: number): number {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(1, n))) - 1);
  return Math.round(n / unit) * unit;
}
