// Search, export and table columns shared by the message and dead-letter lists.
import Button from '@cloudscape-design/components/button';
import ButtonDropdown from '@cloudscape-design/components/button-dropdown';
import Input from '@cloudscape-design/components/input';
import Select from '@cloudscape-design/components/select';
import type { TableProps } from '@cloudscape-design/components/table';
import { useState, type ReactNode } from 'react';
import type { Look } from '../../api/messages';
import type { Message, Queue } from '../../api/types';
import { usePreferences } from '../../app/preferences';
import { useFormat } from '../../app/words';
import { useLocale, useT, type T } from '../../i18n';
import { csv, download, ndjson } from '../../lib/export';
import type { Locale, Zone } from '../../lib/format';
import { messageId } from '../../lib/names';
import { parseNumber } from '../../lib/number';
import { readTime } from '../../lib/readtime';
import { Line } from '../../parts/text';
import { StatusIndicator } from '../../plain';

const fields = {
  text: { label: 'peek.text', example: '' },
  group_key: { label: 'viewer.key', example: '' },
  filter: { label: 'peek.filter', example: 'body.total > 100 && "eu" in labels' },
  label: { label: 'peek.label', example: 'eu' },
  attribute: { label: 'peek.attribute', example: 'priority=high' },
  from_time: { label: 'peek.from', example: '' },
  from_sequence: { label: 'peek.fromnumber', example: '1' },
} as const;

export interface Search {
  by: keyof typeof fields;
  text: string;
}

/** parameterOf converts a search to the API's notation. It returns nothing for a time or number that cannot be read. */
function parameterOf({ by, text }: Search, locale: Locale, zone: Zone): string | undefined {
  // Spaces are significant in a message group ID.
  if (by === 'group_key' || text.trim() === '') return text;
  if (by === 'from_time') return readTime(text, zone, Date.now());
  if (by === 'from_sequence') return /^\d+$/.exec(parseNumber(text, locale))?.[0];
  return text.trim();
}

/** useSearch holds a search as it is typed, and the query parameters of the one that was last submitted. */
export function useSearch(initial: Search = { by: 'text', text: '' }) {
  const locale = useLocale();
  const { zone } = usePreferences().preferences;
  const [draft, edit] = useState(initial);
  const [applied, setApplied] = useState(initial);
  const [rejected, setRejected] = useState<Search>();
  const apply = (search: Search) => {
    const text = parameterOf(search, locale, zone);
    edit(search);
    if (text === undefined) setRejected(search);
    else setApplied({ by: search.by, text });
  };
  const active = applied.text.trim() !== '';
  // The API starts its scan at a time or number, so only a scan in this order finds the later messages.
  const order = applied.by === 'from_time' || applied.by === 'from_sequence' ? { order: 'oldest' } : {};
  const look: Look = active ? { [applied.by]: applied.text, ...order } : {};
  // A body can also contain a UUID, so the text search still runs.
  const id = applied.by === 'text' ? messageId(applied.text) : null;
  return { draft, edit, apply, active, look, id, unreadable: rejected === draft };
}

/** SearchBar puts its children before the search fields. */
export function SearchBar({ search: { draft, edit, apply, unreadable }, children }: { search: ReturnType<typeof useSearch>; children: ReactNode }) {
  const t = useT();
  const f = useFormat();
  const [opened] = useState(Date.now);
  const example = draft.by === 'from_time' ? f.moment(opened) : fields[draft.by].example;
  const options = Object.entries(fields).map(([value, field]) => ({ value, label: t(field.label) }));
  return (
    <form className="toolbar" onSubmit={(e) => { e.preventDefault(); apply(draft); }}>
      {children}
      <Select ariaLabel={t('peek.by')} selectedOption={options.find((o) => o.value === draft.by) ?? null} options={options} onChange={(e) => edit({ ...draft, by: e.detail.selectedOption.value as Search['by'] })} />
      <div className="grow search" data-filter>
        <Input
          type="search"
          ariaLabel={t('peek.search')}
          value={draft.text}
          placeholder={example || t('peek.search')}
          invalid={unreadable}
          clearAriaLabel={t('action.clear')}
          spellcheck={false}
          onChange={(e) => (e.detail.value === '' ? apply : edit)({ ...draft, text: e.detail.value })}
        />
        <Button variant="icon" iconName="angle-right" ariaLabel={t('peek.look')} formAction="submit" />
      </div>
      {unreadable && <div role="alert" className="search-error"><StatusIndicator type="error">{draft.by === 'from_time' ? t('peek.badtime', { example }) : t('peek.badnumber')}</StatusIndicator></div>}
    </form>
  );
}

/** ExportMenu downloads the selected messages, or else all that are loaded. */
export function ExportMenu({ name, loaded, selected }: { name: string; loaded: Message[]; selected: Message[] }) {
  const t = useT();
  const messages = selected.length > 0 ? selected : loaded;
  const save = (format: string) => {
    if (format === 'ndjson') return download(`${name}.ndjson`, 'application/x-ndjson', ndjson(messages));
    const header = ['sequence', 'id', 'sent', 'size', 'labels', 'attributes', 'body', 'group_key', 'failure_reason'];
    const rows = messages.map((m) => [m.sequence, m.id ?? '', m.sent, m.size, m.labels.join(' '), m.attributes ?? '', m.body, m.group_key ?? '', m.dead?.reason ?? '']);
    return download(`${name}.csv`, 'text/csv', csv(header, rows));
  };
  return (
    <ButtonDropdown disabled={messages.length === 0} disabledReason={t('wrong.emptylist')} items={[{ id: 'ndjson', text: t('peek.exportnd') }, { id: 'csv', text: t('peek.exportcsv') }]} onItemClick={(e) => save(e.detail.id)}>
      {messages.length > 0 ? t('peek.exportsome', { n: messages.length }) : t('action.export')}
    </ButtonDropdown>
  );
}

/** groupKeyColumn returns the message group column, or nothing if the queue does not use message groups. */
export function groupKeyColumn(t: T, queue: Queue, messages: Message[]): TableProps.ColumnDefinition<Message>[] {
  if (queue.queue_mode !== 'FIFO' && !messages.some((m) => m.group_key)) return [];
  return [{ id: 'key', header: t('viewer.key'), cell: (m) => <Line text={m.group_key ?? '–'} />, width: 190, minWidth: 130 }];
}

/** fitColumns keeps only the named columns on a phone and beside the viewer, which shows the other values. */
export function fitColumns(compact: boolean, essential: string[], columns: TableProps.ColumnDefinition<Message>[]): TableProps.ColumnDefinition<Message>[] {
  return compact ? columns.filter((c) => essential.includes(c.id ?? '')).map((c) => ({ ...c, minWidth: undefined })) : columns;
}
