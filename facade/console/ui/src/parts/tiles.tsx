import type { ReactNode } from 'react';

export interface Tile {
  label: string;
  value: ReactNode;
  alert?: boolean;
}

/** Tiles are figures that are seen at once. Inline, they take a single line. */
export function Tiles({ items, inline }: { items: Tile[]; inline?: boolean }) {
  return (
    <dl className={inline ? 'tiles-inline' : 'tiles'}>
      {items.map((x) => (
        <div key={x.label} className={x.alert ? 'tile alert' : 'tile'}>
          <dt>{x.label}</dt>
          <dd>{x.value}</dd>
        </div>
      ))}
    </dl>
  );
}
