/** sparkLines are the points of a small line for SVG, one text for each stretch without gaps. The largest value is at the top, unless that is said. */
export function sparkLines(values: (number | null)[], width: number, height: number, top = Math.max(1, ...values.map((v) => v ?? 0))): string[] {
  const each = values.length > 1 ? width / (values.length - 1) : 0;
  const lines: string[][] = [];
  values.forEach((v, i) => {
    if (v === null) return;
    if (i === 0 || values[i - 1] === null) lines.push([]);
    lines.at(-1)!.push(`${round(i * each)},${round(height - (v / top) * height)}`);
  });
  // A value alone is a short line.
  return lines.map((l) => (l.length === 1 ? `${l[0]} ${l[0]!.replace(/^[^,]+/, (x) => String(round(Number(x) + 1.5)))}` : l.join(' ')));
}

/** sinceFirst drops the time before the first value, so that the line of a young queue has the full width. */
export function sinceFirst(values: (number | null)[]): (number | null)[] {
  const known = values.slice(Math.max(0, values.findIndex((v) => v !== null)));
  return known.length === 1 ? [...known, ...known] : known;
}

const round = (n: number) => Math.round(n * 10) / 10;
