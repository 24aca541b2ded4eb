import { bytes, count, duration, type Locale } from './format';

export interface Rule {
  comparison: string;
  threshold: number;
  /** Seconds that the condition must hold. */
  hold: number;
  /** Where it is good again, and for how many seconds. */
  resolve?: number | null;
  calm?: number;
}

/** writeValue writes a value in the unit of its metric. */
export const writeValue = (metric: string, value: number | null | undefined, locale: Locale) => (/_age$|^time_|_for$/.test(metric) ? duration : metric.endsWith('bytes') ? bytes : count)(value, locale);

export function holds(value: number, comparison: string, threshold: number): boolean {
  if (comparison === '>') return value > threshold;
  if (comparison === '>=') return value >= threshold;
  return comparison === '<' ? value < threshold : value <= threshold;
}

interface Point {
  timestamp: number;
  value: number | null;
}

/** samples drops the points without data, and gives each other one the seconds since its predecessor. A gap counts as one usual interval. */
function samples(points: Point[]): { value: number; step: number }[] {
  const known = points.filter((p) => p.value !== null);
  const gaps = known.slice(1).map((p, i) => (p.timestamp - known[i]!.timestamp) / 1000);
  const usual = gaps.toSorted((a, b) => a - b)[(gaps.length - 1) >> 1] ?? 0;
  return known.map((p, i) => ({ value: p.value!, step: Math.min(gaps[i - 1] ?? usual, usual) }));
}

/**
 * firings says how often an alarm would have fired on one series, and whether it would be firing at its end. The series can
 * continue with later points of another resolution.
 */
export function firings(points: Point[], rule: Rule, later: Point[] = []): { times: number; now: boolean } {
  let times = 0;
  let now = false;
  let bad: number | null = null;
  let good: number | null = null;
  for (const { value, step } of [...samples(points), ...samples(later)]) {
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

/** worst is the highest value of several series in each step of a range, or the lowest for an alarm on low values. Later values join the last step. */
export function worst(series: { points: Point[] }[], comparison: string, { from, to, step }: { from: number; to: number; step: number }): (number | null)[] {
  const pick = comparison.startsWith('>') ? Math.max : Math.min;
  const values = Array.from<unknown, number | null>({ length: Math.ceil((to - from) / 1000 / step) }, () => null);
  for (const { timestamp, value } of series.flatMap((s) => s.points)) {
    const i = Math.min(values.length - 1, Math.floor((timestamp - from) / 1000 / step));
    if (value !== null) values[i] = pick(values[i] ?? value, value);
  }
  return values;
}

/** round gives a number that people would choose: with two digits that count. */
export function round(n: number): number {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(1, n))) - 1);
  return Math.round(n / unit) * unit;
}
