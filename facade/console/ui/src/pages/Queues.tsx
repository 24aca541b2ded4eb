import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import ButtonDropdown from '@cloudscape-design/components/button-dropdown';
import Cards from '@cloudscape-design/components/cards';
import CollectionPreferences from '@cloudscape-design/components/collection-preferences';
import Pagination from '@cloudscape-design/components/pagination';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table, { type TableProps } from '@cloudscape-design/components/table';
import TextFilter, { type TextFilterProps } from '@cloudscape-design/components/text-filter';
import { useQuery } from '@tanstack/react-query';
import { startTransition, useEffect, useMemo, useOptimistic, useRef, useState, type ReactNode } from 'react';
import { useNavigate, useSearchParams } from 'react-router';
import { readDefinitions } from '../api/definitions';
import { listAlarms, listQueues, showLatest, showQuota } from '../api/queries';
import { listTags } from '../api/tags';
import { useFlash } from '../app/flash';
import { PageHeader } from '../app/page';
import { useNarrow, usePreferences } from '../app/preferences';
import { useProjectQuery } from '../app/projectquery';
import { useWho } from '../app/session';
import { sentence, useFormat } from '../app/words';
import { useT, type Key } from '../i18n';
import { createBoto3 } from '../lib/awscode';
import { download } from '../lib/export';
import { messageId } from '../lib/names';
import { isTopic, kinds } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { useLive } from '../live/live';
import { Code, Environment } from '../parts/codeblock';
import { HealthMark } from '../parts/health';
import { Hour } from '../parts/spark';
import { Empty, Failure, useOnly } from '../parts/states';
import { Num, Time, To } from '../parts/text';
import { DeleteQueues } from './DeleteQueues';
import { ImportDefinitions } from './ImportDefinitions';
import { SortBy } from './SortBy';
import { columns, finder, rows, sorted, troubleFirst, usual, usualTags, type Column, type Row } from './queues';

const sizes = [20, 50, 100, 200];

/** problems lists everything that is wrong with a queue, so that the worst does not hide the rest from a filter. */
function problems(r: Row): Key[] {
  const keys = new Set<Key>(r.groups.filter((g) => g.needs_attention).map((g) => `health.${g.health}` as const));
  if (r.dead) keys.add('health.dead_letters');
  if (r.alarms.length > 0) keys.add('health.alarm');
  return [...keys];
}

/** Find shows a letter as soon as it is typed, without drawing the list around it again. That follows when there is time. */
function Find({ filteringText, onText, ...rest }: TextFilterProps & { onText: (text: string) => void }) {
  const [typed, show] = useOptimistic(filteringText);
  const type = (text: string) =>
    startTransition(() => {
      show(text);
      onText(text);
    });
  return <TextFilter {...rest} filteringText={typed} onChange={(e) => type(e.detail.filteringText)} />;
}

export default function Queues() {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const narrow = useNarrow();
  const live = useLive();
  const { project, can } = useWho();
  const only = useOnly();
  const { preferences, change } = usePreferences();
  const [params, setParams] = useSearchParams();
  const [selected, setSelected] = useState<Row[]>([]);
  const [deleting, setDeleting] = useState<Row[] | null>(null);
  const [importing, setImporting] = useState(false);
  const flash = useFlash();
  const exportAll = async () => {
    try {
      const file = await readDefinitions(project.id);
      if (file.omitted) flash({ type: 'warning', content: t('definitions.omitted', { list: file.omitted.join('; ') }) });
      download(`${project.name || project.id}-definitions.json`, 'application/json', JSON.stringify(file, null, 2));
    } catch (err) {
      flash({ type: 'error', content: sentence(t, err) });
    }
  };
  const shown = preferences.queueColumns ?? usual;

  const queues = useQuery(listQueues(project.id));
  const latest = useProjectQuery({ ...showLatest(project.id), refetchInterval: live.every(10_000) });
  const health = useHealth();
  const alarms = useProjectQuery(listAlarms(project.id));
  const quota = useProjectQuery(showQuota(project.id));
  const tags = useProjectQuery({ ...listTags(project.id), enabled: queues.isSuccess });

  const [text, setText] = useState(params.get('find') ?? '');
  const by = params.get('sort') as Column | null;
  const down = params.get('down') === '1';
  const set = (changes: Record<string, string>) =>
    setParams((p) => {
      for (const [k, v] of Object.entries(changes)) v ? p.set(k, v) : p.delete(k);
      return p;
    }, { replace: true });

  // The address follows what is typed. The field itself must not wait for it, or letters get lost.
  const address = params.get('find') ?? '';
  const written = useRef(address);
  const pending = useRef(new Set<string>()); // On a slow machine, the address can show an earlier text after a later one was written.
  useEffect(() => {
    if (address !== written.current && pending.current.delete(address)) return;
    pending.current.clear();
    if (address !== written.current) setText(address); // by Back
    written.current = address;
  }, [address]);
  useEffect(() => {
    if (text === written.current) return undefined;
    const later = setTimeout(() => {
      written.current = text;
      pending.current.add(text);
      set({ find: text, page: '' });
    }, 300);
    return () => clearTimeout(later);
  });

  const all = useMemo(() => rows(queues.data?.queues.filter((q) => !isTopic(q)) ?? [], health.of, latest.data, alarms.data?.alarms, tags.data), [queues.data, health.of, latest.data, alarms.data, tags.data]);
  // One click for what people look for most. Its word selects exactly these rows, and not all that contain the word.
  const quick = useMemo(() => {
    const groups = new Map<Key, Row[]>();
    for (const r of all) {
      for (const key of [...problems(r), ...kinds(r.queue).filter((k) => k !== 'mode.NORMAL')]) (groups.get(key) ?? groups.set(key, []).get(key)!).push(r);
    }
    const tagged = usualTags(all).map(({ word }) => ({ word, members: all.filter((r) => r.tags.includes(word)) }));
    return [...[...groups].sort(([a], [b]) => a.localeCompare(b)).map(([key, members]) => ({ word: t(key), members })), ...tagged];
  }, [all, t]);
  const found = useMemo(() => {
    const found = finder(text);
    const some = text.trim() === '' ? all : (quick.find((q) => q.word === text)?.members ?? all.filter((r) => found(r, [`health.${r.health}` as const, ...problems(r)].map((k) => t(k)).join(' '), kinds(r.queue).map((k) => t(k)).join(' '))));
    return by ? sorted(some, by, down) : troubleFirst(some);
  }, [all, quick, text, by, down, t]);
  const size = preferences.pageSize;
  const pages = Math.max(1, Math.ceil(found.length / size));
  const page = Math.min(pages, Number(params.get('page') ?? 1) || 1);
  const visible = found.slice((page - 1) * size, page * size);
  const chosen = found.filter((r) => selected.some((s) => s.queue.id === r.queue.id));

  const cells: Record<Column, (r: Row) => ReactNode> = {
    name: (r) => (
      <>
        <span className="with-kinds">
          <span className="named-queue" title={r.queue.name}><To path={`/queues/${r.queue.id}`}>{r.queue.name}</To></span>
          {kinds(r.queue).filter((k) => k !== 'mode.NORMAL').map((k) => <span key={k} className="kind">{t(k)}</span>)}
        </span>
        {r.queue.description && <span className="about-queue" title={r.queue.description}>{r.queue.description}</span>}
        {r.tags.length > 0 && <span className="about-queue" title={r.tags.join('\n')}>{r.tags.join(' · ')}</span>}
      </>
    ),
    state: (r) => <HealthMark health={r.health} reason={r.groups[0]?.health_reason} alarms={[...new Set(r.alarms.map((a) => a.name))]} />,
    messages: (r) => <Num of={r.queue.produced_messages}>{f.count(r.queue.produced_messages)}</Num>,
    backlog: (r) => <span className="with-hour"><Num of={r.backlog}>{f.count(r.backlog)}</Num><Hour queue={r.queue.id} /></span>,
    inflight: (r) => <Num of={r.inFlight}>{f.count(r.inFlight)}</Num>,
    oldest: (r) => <Num of={r.oldest}>{f.duration(r.oldest)}</Num>,
    sent: (r) => <Num of={r.sent}>{f.short(r.sent)}</Num>,
    settled: (r) => <Num of={r.settled}>{f.short(r.settled)}</Num>,
    delayed: (r) => <Num of={r.delayed}>{f.count(r.delayed)}</Num>,
    dead: (r) => (r.queue.dead_letter_queue && !r.dead ? <To path={`/queues/${r.queue.dead_letter_queue.id}?tab=messages`}>{t('mode.dlq')}</To> : <Num of={r.dead}>{f.count(r.dead)}</Num>),
    type: (r) => kinds(r.queue).map((k) => t(k)).join(' '),
    groups: (r) => <Num>{f.count(r.queue.group_count)}</Num>,
    stored: (r) => <Num>{f.bytes(r.figures?.stored)}</Num>,
    created: (r) => <span className="number"><Time at={r.queue.created} /></span>,
    description: (r) => r.queue.description || '–',
    id: (r) => <span className="cell">{r.queue.id}</span>,
  };
  const definitions: TableProps.ColumnDefinition<Row>[] = columns.map((c) => ({
    id: c,
    header: t(c === 'dead' ? 'queues.deadshort' : `queues.${c}`),
    cell: cells[c],
    sortingField: c,
    isRowHeader: c === 'name',
    minWidth: c === 'name' ? 150 : c === 'state' ? 130 : 76,
  }));

  const empty = text ? (
    <Empty title={t('queues.nomatch')}>
      {messageId(text) && <To path={`/messages/${messageId(text)}`}>{t('find.action', { id: text.trim() })}</To>}
      <Button onClick={() => setText('')}>{t('queues.clearfilter')}</Button>
    </Empty>
  ) : (
    <Empty title={t('queues.none')} text={t('queues.nonetext')}>
      <div className="left">
        <Code what="boto3" text={createBoto3(location.origin, 'orders')} />
        <details className="fold"><summary>{t('code.setup')}</summary><Environment /></details>
      </div>
      {can('manage') && <Button variant="primary" onClick={() => void go('/queues/create')}>{t('queues.create')}</Button>}
    </Empty>
  );

  const limit = quota.data?.quotas.resources.find((r) => r.type === 'queue');
  const header = (
    <PageHeader
      title={t('nav.queues')}
      {...(queues.data ? { counter: `(${f.count(all.length)}${limit ? `/${f.count(limit.quota)}` : ''})` } : {})}
      actions={
        <SpaceBetween direction="horizontal" size="xs">
          <Button iconName="refresh" ariaLabel={t('action.refresh')} onClick={() => void Promise.all([queues.refetch(), health.answer.refetch(), latest.refetch()])} />
          <ButtonDropdown
            variant="icon"
            ariaLabel={t('definitions.menu')}
            items={[{ id: 'export', text: t('definitions.export') }, { id: 'import', text: t('definitions.import') + '…', ...only('manage') }]}
            onItemClick={(e) => (e.detail.id === 'import' ? setImporting(true) : void exportAll())}
          />
          {chosen.length > 0 && <Button {...only('manage')} onClick={() => setDeleting(chosen)}>{t('queues.deleten', { n: chosen.length })}</Button>}
          <Button variant="primary" {...only('manage')} onClick={() => void go('/queues/create')}>{t('queues.create')}</Button>
        </SpaceBetween>
      }
    />
  );
  const filter = (
    <div className="filter" data-filter>
      <Find
        filteringText={text}
        filteringPlaceholder={t('queues.filter')}
        filteringAriaLabel={t('queues.filter')}
        countText={text ? t('queues.matches', { n: found.length }) : ''}
        onText={setText}
      />
      {narrow && <SortBy by={by} onChange={set} />}
      <div className="causes" role="group" aria-label={t('queues.quick')}>
        {quick.map(({ word, members }) => (
          <button key={word} type="button" aria-pressed={text === word} onClick={() => setText(text === word ? '' : word)}>{word} {f.count(members.length)}</button>
        ))}
      </div>
    </div>
  );
  const pagination = pages > 1 && (
    <Pagination
      currentPageIndex={page}
      pagesCount={pages}
      onChange={(e) => set({ page: String(e.detail.currentPageIndex) })}
      ariaLabels={{ paginationLabel: t('nav.queues'), previousPageLabel: t('queues.previous'), nextPageLabel: t('queues.nextpage'), pageLabel: (n) => t('queues.page', { n }) }}
    />
  );
  const settings = (
    <CollectionPreferences
      title={t('queues.columns')}
      confirmLabel={t('action.apply')}
      cancelLabel={t('action.cancel')}
      preferences={{ pageSize: size, visibleContent: shown }}
      pageSizePreference={{ title: t('queues.pagesize'), options: sizes.map((n) => ({ value: n, label: String(n) })) }}
      visibleContentPreference={{ title: t('queues.columns'), options: [{ label: '', options: columns.map((c) => ({ id: c, label: t(`queues.${c}`), editable: c !== 'name' })) }] }}
      onConfirm={(e) => change({ pageSize: e.detail.pageSize ?? size, queueColumns: e.detail.visibleContent })}
    />
  );
  const labels = {
    selectionGroupLabel: t('nav.queues'),
    allItemsSelectionLabel: () => t('queues.selectall'),
    itemSelectionLabel: (_: unknown, r: Row) => t('queues.select', { name: r.queue.name }),
    tableLabel: t('nav.queues'),
  };

  if (queues.error && !queues.data) return <><Box padding={{ bottom: 'm' }}>{header}</Box><Failure error={queues.error} retry={() => void queues.refetch()} /></>;
  return (
    <>
      <Box padding={{ bottom: 'm' }}>{header}</Box>
      {narrow ? (
        <Cards
          items={visible}
          trackBy={(r) => r.queue.id}
          loading={queues.isPending}
          loadingText={t('state.loading')}
          filter={filter}
          pagination={pagination}
          selectionType="multi"
          selectedItems={selected}
          onSelectionChange={(e) => setSelected(e.detail.selectedItems)}
          ariaLabels={{ ...labels, cardsLabel: t('nav.queues') }}
          empty={empty}
          cardsPerRow={[{ cards: 1 }]}
          cardDefinition={{
            header: (r) => <To path={`/queues/${r.queue.id}`}>{r.queue.name}</To>,
            sections: [
              { id: 'state', content: (r) => <>{cells.state(r)} <span className="kind">{cells.type(r)}</span></> },
              ...(['backlog', 'delayed', 'oldest', 'dead'] as const).map((c) => ({ id: c, header: t(`queues.${c}`), content: cells[c], width: 50 })),
            ],
          }}
        />
      ) : (
        <Table
          variant="container"
          items={visible}
          trackBy={(r) => r.queue.id}
          loading={queues.isPending}
          loadingText={t('state.loading')}
          columnDefinitions={definitions}
          columnDisplay={columns.map((id) => ({ id, visible: shown.includes(id) }))}
          {...(by ? { sortingColumn: { sortingField: by }, sortingDescending: down } : {})}
          onSortingChange={(e) => set({ sort: e.detail.sortingColumn.sortingField ?? 'created', down: e.detail.isDescending ? '1' : '' })}
          selectionType="multi"
          selectedItems={selected}
          onSelectionChange={(e) => setSelected(e.detail.selectedItems)}
          ariaLabels={labels}
          stickyColumns={{ first: 1 }}
          enableKeyboardNavigation
          contentDensity={preferences.density}
          filter={filter}
          pagination={pagination}
          preferences={settings}
          empty={empty}
          footer={latest.error || health.answer.error ? <Box color="text-body-secondary">{t('state.partial')}</Box> : undefined}
        />
      )}

      {importing && <ImportDefinitions onClose={() => setImporting(false)} />}
      {deleting && <DeleteQueues queues={deleting.map((r) => r.queue)} onClose={() => { setDeleting(null); setSelected([]); }} />}
    </>
  );
}
