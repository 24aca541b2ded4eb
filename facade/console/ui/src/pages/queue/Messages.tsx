import Badge from '@cloudscape-design/components/badge';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import Select from '@cloudscape-design/components/select';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table, { type TableProps } from '@cloudscape-design/components/table';
import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { useCallback, useEffect, useMemo, useState } from 'react';
import { useNavigate, useParams, useSearchParams } from 'react-router';
import { lookRequest, peek, type Look } from '../../api/messages';
import { listGroups } from '../../api/queries';
import type { Message } from '../../api/types';
import { useNarrow, usePreferences } from '../../app/preferences';
import { useProject } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { deletesConsumed, displayName, isSQS, sqsGroup } from '../../lib/queuekind';
import { useLive } from '../../live/live';
import { BodyLine, BodySize } from '../../parts/body';
import { CancelMessage } from '../../parts/cancel';
import { AsCode } from '../../parts/code';
import { DeadFacts } from '../../parts/deadletterqueue';
import { MessageState } from '../../parts/outcomes';
import { SettleActions } from '../../parts/settle';
import { Empty, Failure, Needs } from '../../parts/states';
import { Num, Time } from '../../parts/text';
import { Trace } from '../../parts/trace';
import { Viewer } from '../../parts/viewer';
import { ExportMenu, fitColumns, groupKeyColumn, SearchBar, useSearch } from './MessageTools';
import type { HealthTabProps } from './tabprops';

const sources = ['queue', 'backlog', 'in_flight', 'delayed'] as const;

export default function Messages(props: HealthTabProps) {
  return (
    <Needs permission="inspect">
      <Browse {...props} />
    </Needs>
  );
}

function Browse({ queue, health }: HealthTabProps) {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const project = useProject();
  const { preferences } = usePreferences();
  const live = useLive();
  const narrow = useNarrow();
  const { sequence } = useParams();
  const [params, setParams] = useSearchParams();
  const [following, setFollowing] = useState(false);
  const [own, setOwn] = useState<Message | null>(null);
  const [chosen, setChosen] = useState<Message[]>([]);
  const [chosenOrder, setOrder] = useState<'newest' | 'oldest'>('newest');
  const key = params.get('key');
  const search = useSearch(key ? { by: 'group_key', text: key } : undefined);
  const order = search.look.order ? 'oldest' : chosenOrder;
  const groups = useQuery(listGroups(project, queue.id));
  // Messages deleted over SQS stay in storage for a while, so an SQS queue opens on its backlog.
  const sqs = isSQS(queue) ? groups.data?.groups.find((g) => g.name === sqsGroup) : undefined;
  const source = sources.find((s) => s === params.get('source')) ?? (sqs && !following ? 'backlog' : 'queue');
  const consumerGroup = groups.data?.groups.find((g) => g.id === params.get('group')) ?? sqs ?? groups.data?.groups[0];
  const group = consumerGroup?.id ?? '';
  const view = (name: 'source' | 'group', value: string) => {
    setOwn(null);
    setChosen([]);
    setParams((p) => (p.delete('at'), p.set('tab', 'messages'), p.set(name, value), p), { replace: true });
  };
  const ofGroup = source === 'backlog' || source === 'in_flight';

  const look: Look = { source, order, limit: 100, ...(ofGroup ? { group_id: group } : {}), ...search.look };
  const found = useInfiniteQuery({
    queryKey: ['peek', project, queue.id, look],
    queryFn: ({ pageParam, signal }) => peek(project, queue.id, { ...look, ...(pageParam ? { cursor: pageParam } : {}) }, { signal }),
    initialPageParam: '',
    getNextPageParam: (last) => last.next,
    enabled: !groups.isPending && (!ofGroup || group !== ''),
  });
  const list = useMemo(() => found.data?.pages.flatMap((p) => p.messages) ?? [], [found.data]);
  const scanned = found.data?.pages.reduce((n, p) => n + p.scanned, 0) ?? 0;
  const newest = (source === 'queue' || (source === 'backlog' && !following)) && order === 'newest' && !search.active && found.data ? (list[0]?.sequence ?? 0) : undefined;
  // How many came since the list was made.
  const ahead = useQuery({
    queryKey: ['latest', project, queue.id, 'ahead', look, newest ?? 0],
    queryFn: async ({ signal }) => (await peek(project, queue.id, { ...look, limit: 1 }, { signal })).messages[0]?.sequence ?? 0,
    enabled: newest !== undefined,
    refetchInterval: live.every(following ? 1000 : 5000),
  });
  const fresh = newest === undefined || !ahead.data ? 0 : Math.max(0, ahead.data - newest);
  const { refetch } = found;
  useEffect(() => {
    if (following && fresh > 0) void refetch();
  }, [following, fresh, refetch]);
  // Other views have no cheap way to detect new messages.
  const reloading = following && newest === undefined && !live.paused;
  useEffect(() => {
    if (!reloading) return undefined;
    const timer = setInterval(() => void refetch({ cancelRefetch: false }), 2000);
    return () => clearInterval(timer);
  }, [reloading, refetch]);

  const addressed = params.get('at') ?? sequence;
  const wanted = addressed === undefined ? undefined : Number(addressed);
  // A message of the queue is in the address, so that others see it with that, and Back closes it. Delayed ones have numbers of
  // their own.
  const show = useCallback(
    (m: Message | null, replace = false) => {
      setOwn(m);
      if (source !== 'delayed' && m) setParams((p) => (p.set('tab', 'messages'), p.set('at', String(m.sequence)), p), { replace });
    },
    [source, setParams],
  );
  const direct = useQuery({
    queryKey: ['peek', project, queue.id, 'one', wanted],
    // Redriven messages come first whatever their numbers, so the filter skips the later ones.
    queryFn: async ({ signal }) => (await peek(project, queue.id, { from_sequence: wanted!, filter: `sequence == ${wanted!}`, limit: 1 }, { signal })).messages[0] ?? null,
    enabled: wanted !== undefined,
  });
  const shown = own && (source === 'delayed' || own.sequence === wanted) ? own : wanted !== undefined && direct.data?.sequence === wanted ? direct.data : null;
  const close = useCallback(() => {
    setOwn(null);
    if (sequence !== undefined) void go(`/queues/${queue.id}?tab=messages`, { replace: true });
    else setParams((p) => (p.delete('at'), p), { replace: true });
  }, [go, queue.id, sequence, setParams]);
  const step = useCallback(
    (n: number) => {
      const next = list[list.findIndex((x) => x.sequence === shown?.sequence) + n];
      if (next) show(next, true);
    },
    [list, shown, show],
  );
  const viewer = shown && (
    <Viewer
      queue={queue}
      message={shown}
      ownHistory={source !== 'delayed'}
      onStep={step}
      onClose={close}
      actions={source === 'delayed' ? shown.id && <CancelMessage key={shown.id} queue={queue} id={shown.id} onDone={close} /> : ofGroup && consumerGroup && <SettleActions key={shown.sequence} queue={queue} group={consumerGroup} sequence={shown.sequence} onDone={close} />}
    />
  );

  const numbers = new Set(chosen.map((m) => m.sequence));
  const picked = list.filter((m) => numbers.has(m.sequence));
  const delayed = source === 'delayed' ? 0 : health.scheduled;
  const showDelayed = delayed ? <Button onClick={() => view('source', 'delayed')}>{t('peek.showdelayed', { n: delayed })}</Button> : null;
  const compact = narrow || shown !== null;
  const body: TableProps.ColumnDefinition<Message> = { id: 'body', header: t('peek.body'), cell: (m) => <><BodyLine body={m.body} />{m.dead && <DeadFacts message={m} withReason />}{compact && m.failures && <div className="muted">{t('trace.failures', { n: m.failures })}</div>}</>, minWidth: 260 };
  const groupOptions = (groups.data?.groups ?? []).map((g) => ({ value: g.id, label: g.name }));
  return (
    <>
      {viewer}
      <SpaceBetween size="m">
        <SearchBar search={search}>
          <Select ariaLabel={t('peek.source')} selectedOption={{ value: source, label: t(`peek.${source}`) }} options={sources.map((s) => ({ value: s, label: t(`peek.${s}`) }))} onChange={(e) => view('source', e.detail.selectedOption.value!)} />
          {ofGroup && groupOptions.length > 1 && (
            <Select ariaLabel={t('peek.group')} selectedOption={groupOptions.find((o) => o.value === group) ?? null} options={groupOptions} onChange={(e) => view('group', e.detail.selectedOption.value!)} />
          )}
          <Select
            ariaLabel={t('peek.order')}
            disabled={search.look.order !== undefined}
            selectedOption={{ value: order, label: t(`peek.${order}`) }}
            options={(['newest', 'oldest'] as const).map((o) => ({ value: o, label: t(`peek.${o}`) }))}
            onChange={(e) => setOrder(e.detail.selectedOption.value as 'newest' | 'oldest')}
          />
        </SearchBar>
        {search.id && <Trace key={search.id} queue={queue} id={search.id} />}
        {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
        {wanted !== undefined && direct.isSuccess && direct.data?.sequence !== wanted && <Empty title={t('state.notfound')} text={t('error.10240411')} />}
        <Table
          variant="container"
          items={list}
          trackBy={(m) => String(m.sequence)}
          loading={groups.isPending || found.isLoading}
          loadingText={t('state.loading')}
          contentDensity={preferences.density}
          ariaLabels={{ tableLabel: t('queue.messages'), selectionGroupLabel: t('queue.messages'), allItemsSelectionLabel: () => t('dead.selectall'), itemSelectionLabel: (_, m) => t('dead.select', { n: m.sequence }) }}
          selectionType="multi"
          selectedItems={picked}
          onSelectionChange={(e) => setChosen(e.detail.selectedItems)}
          onRowClick={(e) => show(e.detail.item)}
          enableKeyboardNavigation
          header={
            <Header
              description={!narrow && !shown && t('peek.lead')}
              counter={list.length > 0 ? `(${f.count(list.length)}${found.hasNextPage ? '+' : ''})` : ''}
              actions={
                <SpaceBetween direction="horizontal" size="xs" alignItems="center">
                  <Button iconName={following ? 'status-in-progress' : 'play'} onClick={() => setFollowing(!following)} ariaExpanded={following}>{t(following ? 'peek.following' : 'peek.follow')}</Button>
                  {fresh > 0 && !following && <Button iconName="refresh" onClick={() => void found.refetch()}>{newest === 0 || ofGroup || deletesConsumed(queue) ? t('peek.arrived') : t('peek.newer', { n: fresh })}</Button>}
                  <AsCode request={lookRequest(queue.id, look)} />
                  <Button iconName="refresh" ariaLabel={t('action.refresh')} onClick={() => void found.refetch()} />
                  <ExportMenu name={`${displayName(queue)}-messages`} loaded={list} selected={picked} />
                </SpaceBetween>
              }
            >
              {t('queue.messages')}
            </Header>
          }
          columnDefinitions={fitColumns(compact, ['sequence', 'body'], [
            { id: 'sequence', header: t('peek.sequence'), isRowHeader: true, width: narrow ? 80 : 110, cell: (m) => <span className="number" data-shown={m.sequence === shown?.sequence || undefined}><Button variant="inline-link" wrapText={false} ariaLabel={t('viewer.title', { n: m.sequence })}>{f.count(m.sequence)}</Button></span> },
            body,
            ...groupKeyColumn(t, queue, list),
            { id: 'sent', header: t('viewer.sent'), cell: (m) => <span className="number"><Time at={m.sent} /></span>, width: 190 },
            { id: 'size', header: t('viewer.size'), cell: (m) => <Num><BodySize body={m.body} /></Num>, width: 100 },
            ...(ofGroup ? [{ id: 'state', header: t('viewer.state'), cell: (m: Message) => (m.state ? <MessageState state={m.state} /> : '–'), width: 140, minWidth: 140 }] : []),
            ...(list.some((m) => m.failures) ? [{ id: 'failures', header: t('failing.attempts'), cell: (m: Message) => <Num of={m.failures ?? 0}>{f.count(m.failures ?? 0)}</Num>, width: 110 }] : []),
            ...(source === 'delayed' ? [{ id: 'due', header: t('viewer.due'), cell: (m: Message) => <Time at={m.due} />, width: 190 }] : []),
            ...(list.some((m) => m.labels.length > 0) ? [{ id: 'labels', header: t('viewer.labels'), cell: (m: Message) => (m.labels.length > 0 ? <SpaceBetween direction="horizontal" size="xxs">{m.labels.map((l) => <Badge key={l}>{l}</Badge>)}</SpaceBetween> : '–'), width: 150 }] : []),
          ])}
          empty={
            found.error || groups.error ? <Empty title={t('state.failed')} />
            : ofGroup && !group ? <Empty title={t('groups.none')} />
            : search.active ? <Empty title={t(search.id ? 'peek.nobody' : 'palette.none')} text={t('peek.nomatch', { n: scanned })} />
            : <Empty title={t(delayed === 0 ? 'peek.none' : 'peek.noneavailable')} text={deletesConsumed(queue) ? t('peek.consumed') : undefined}>{showDelayed}</Empty>
          }
          footer={
            found.hasNextPage && (
              <Box textAlign="center">
                <SpaceBetween size="xs" alignItems="center">
                  <Button loading={found.isFetchingNextPage} onClick={() => void found.fetchNextPage()}>{t('action.more')}</Button>
                  <Box color="text-body-secondary">{t('peek.shown', { shown: f.count(list.length), scanned: f.count(scanned) })}</Box>
                </SpaceBetween>
              </Box>
            )
          }
        />
      </SpaceBetween>
    </>
  );
}
