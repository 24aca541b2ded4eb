import Container from '@cloudscape-design/components/container';
import WideTable, { type TableProps } from '@cloudscape-design/components/table';
import type { ReactNode } from 'react';
import { useNarrow, usePreferences } from '../app/preferences';
import { useT } from '../i18n';
import { SpaceBetween } from '../plain';
import { Skeleton } from './states';

/** On a phone, a wide column takes a line of its own. */
export type Column<T> = TableProps.ColumnDefinition<T> & { wide?: boolean };

interface Props<T> extends Omit<TableProps<T>, 'columnDefinitions' | 'selectionType'> {
  columnDefinitions: Column<T>[];
  /** The page's title, if the table is the whole page. */
  pageHeader?: ReactNode;
}

/** Table shows its rows as a list of labelled values on a phone, where columns would be clipped. */
export function Table<T>({ pageHeader, ...props }: Props<T>) {
  const t = useT();
  const narrow = useNarrow();
  const { density } = usePreferences().preferences;
  const table = narrow ? <Records {...props} /> : <WideTable wrapLines contentDensity={density} loadingText={t('state.loading')} {...props} />;
  return pageHeader ? <SpaceBetween size="m">{pageHeader}{table}</SpaceBetween> : table;
}

function Records<T>({ items, columnDefinitions: [title, ...columns], trackBy, loading, empty, header, filter, pagination, footer, variant, ariaLabels }: Props<T>) {
  const keyOf = (item: T, index: number) => (typeof trackBy === 'function' ? trackBy(item) : trackBy ? String(item[trackBy as keyof T]) : index);
  const content = (
    <SpaceBetween size="s">
      {filter}
      {pagination}
      {loading ? <Skeleton /> : items.length === 0 ? empty : (
        <ul className="records" aria-label={ariaLabels?.tableLabel}>
          {items.map((item, index) => (
            <li key={keyOf(item, index)}>
              <div className="record-title">{title?.cell(item)}</div>
              <div className="record-actions">{columns.find((c) => c.id === 'actions')?.cell(item)}</div>
              <dl>
                {columns.filter((c) => c.id !== 'actions').map((c) => <div key={c.id} className={c.wide ? 'record-wide' : undefined}><dt>{c.header}</dt><dd>{c.cell(item)}</dd></div>)}
              </dl>
            </li>
          ))}
        </ul>
      )}
      {footer}
    </SpaceBetween>
  );
  return variant === 'embedded' || variant === 'borderless' ? <>{header}{content}</> : <Container header={header}>{content}</Container>;
}
