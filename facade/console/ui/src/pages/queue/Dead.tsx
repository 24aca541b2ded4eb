import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import Select from '@cloudscape-design/components/select';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table from '@cloudscape-design/components/table';
import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { useCallback, useEffect, useMemo, useState } from 'react';
import { useLocation, useSearchParams } from 'react-router';
import { holdsDeadLetters, ownDeadLetters } from '../../api/health';
import { json } from '../../api/http';
import { lookRequest, peek } from '../../api/messages';
import { listGroups } from '../../api/queries';
import type { Causes, Message } from '../../api/types';
import { useNarrow, usePreferences } from '../../app/preferences';
import { useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { displayName, isTopic, sqsGroup } from '../../lib/queuekind';
import { sequenceLabel } from '../../lib/sequence';
import { oneLine } from '../../lib/visible';
import { useLive } from '../../live/live';
import { BodyLine } from '../../parts/body';
import { AsCode } from '../../parts/code';
import { DeadFacts, DeadLetterQueueLink } from '../../parts/deadletterqueue';
import { Place } from '../../parts/groupname';
import { Jobs } from '../../parts/jobs';
import { AllClear, Empty, Failure, Needs, useOnly } from '../../parts/states';
import { Ago, Num, Visible } from '../../parts/text';
import { Trace } from '../../parts/trace';
import { Viewer } from '../../parts/viewer';
import { CauseFilter } from './Causes';
import { DeleteLetters, type Selection } from './DeleteLetters';
import { ExportMenu, fitColumns, groupKeyColumn, SearchBar, useSearch } from './MessageTools';
import { RedriveDialog } from './Redrive';
import type { HealthTabProps } from './tabprops';

export default function Dead({ queue, health }: HealthTabProps) {
  const t = useT();
  const dlq = queue.dead_letter_queue;
  // Dead letters outlive the policy that produced them.
  const listed = queue.redrive_policy === 'enable' || isTopic(queue) || holdsDeadLetters(queue, health) || health.groups.some((g) => ownDeadLetters(g) > 0);
  return (
    <SpaceBetween size="m">
      {dlq && <Empty title={t('sqs.dlq')} text={t('sqs.dlqtext', { n: queue.max_consume_count ?? 0 })}><DeadLetterQueueLink {...dlq} /></Empty>}
      {!listed && <Empty title={t('dead.off')} />}
      {listed && <Needs permission="inspect"><Letters queue={queue} health={health} /></Needs>}
    </SpaceBetween>
  );
}

/** How many dead letters one request can name. */
const mostChosen = 1000;

/** The groups and each dead-letter queue number their dead letters separately. */
const holderOf = (m: Message) => m.dead?.dead_letter_queue_id ?? '';
const keyOf = (m: Message) => `${holderOf(m)}/${m.sequence}`;

/** placeOf returns how a request names the store of a dead letter. */
const placeOf = (m: Message): Selection => (holderOf(m) ? { queue: holderOf(m) } : { group_id: m.dead?.group_id ?? '' });

function Letters({ queue, health }: HealthTabProps) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { can, project } = useWho();
  const only = useOnly();
  const { preferences } = usePreferences();
  const narrow = useNarrow();
  const search = useSearch();
  const [params, setParams] = useSearchParams();
  const [group, setGroup] = useState(params.get('group') ?? '');
  const [checked, setSelected] = useState<Message[]>([]);
  const [wantedCause, setCause] = useState<string>();
  const [deleting, setDeleting] = useState<Selection | null>(null);
  const [redriving, setRedriving] = useState<Selection | null>(null);
  const groups = useQuery(listGroups(project.id, queue.id));
  // Counting reads every dead letter, so it is repeated only while the total differs.
  const total = health.groups.filter((g) => !group || g.id === group).reduce((n, g) => n + (group ? ownDeadLetters(g) : g.dead_letters), 0);
  const holds = holdsDeadLetters(queue, health);
  // The health report does not say how many messages of a dead-letter queue come from this queue.
  const elsewhere = queue.dead_letter_queue !== undefined || isTopic(queue);
  const causes = useQuery({
    queryKey: ['peek', project.id, queue.id, 'causes', group],
    queryFn: ({ signal }) => json<Causes>(project.id, { method: 'GET', path: `/queues/${queue.id}/dead-letter-causes`, query: { group_id: group } }, { signal }),
    refetchInterval: ({ state: { data } }) => data?.complete === true && (elsewhere ? data.counted < total : data.counted !== total) && live.every(5000),
  });
  // A cause that no longer occurs stops filtering.
  const cause = causes.data?.causes.find((c) => c.cause === wantedCause);
  if (wantedCause !== undefined && causes.data && !cause) setCause(undefined);
  const look = { source: 'dead_letters', order: 'newest', limit: 100, group_id: group, cause: cause?.cause, ...(search.active && { numbering: 'queue' }), ...search.look };
  const found = useInfiniteQuery({
    // Jobs change it, and so do groups.
    queryKey: ['groups', project.id, queue.id, 'dead', look],
    queryFn: ({ pageParam, signal }) => peek(project.id, queue.id, { ...look, ...(pageParam ? { cursor: pageParam } : {}) }, { signal }),
    initialPageParam: '',
    getNextPageParam: (last) => last.next,
  });
  const list = useMemo(() => found.data?.pages.flatMap((p) => p.messages) ?? [], [found.data]);
  const selected = list.filter((m) => checked.some((c) => keyOf(c) === keyOf(m)));
  const filtered = search.active || cause !== undefined || (group !== '' && queue.group_count > 1);
  // The address has the dead letter that is shown.
  const at = Number(params.get('at') ?? 0);
  const holder = params.get('in') ?? '';
  const isAt = (m: Message) => m.sequence === at && holderOf(m) === holder;
  const loaded = list.find(isAt);
  const linked = useQuery({
    queryKey: ['peek', project.id, queue.id, 'dead', at, holder],
    queryFn: async ({ signal }) => (await peek(project.id, holder || queue.id, { source: holder ? 'queue' : 'dead_letters', from_sequence: at, limit: 1 }, { signal })).messages.find(isAt) ?? null,
    enabled: at > 0 && found.isSuccess && !loaded,
  });
  const shown = loaded ?? linked.data;
  const setShown = useCallback(
    (m: Message | null, replace = false) => setParams((p) => (m ? p.set('at', String(m.sequence)) : p.delete('at'), m && holderOf(m) ? p.set('in', holderOf(m)) : p.delete('in'), p), { replace }),
    [setParams],
  );
  const names = new Map((groups.data?.groups ?? []).map((g) => [g.id, g.name]));
  const step = useCallback(
    (n: number) => {
      const next = list[list.findIndex((x) => shown && keyOf(x) === keyOf(shown)) + n];
      if (next) setShown(next, true);
    },
    [list, shown, setShown],
  );
  const close = useCallback(() => setShown(null, true), [setShown]);
  const done = () => {
    setSelected([]);
    close();
  };
  const one = shown && { ...placeOf(shown), sequences: [shown.sequence] };
  const actions = one && can('manage') && (
    <SpaceBetween direction="horizontal" size="xs">
      <Button variant="primary" onClick={() => setRedriving(one)}>{t('dead.one')}</Button>
      <Button onClick={() => setDeleting(one)}>{t('dead.delete')}</Button>
    </SpaceBetween>
  );

  // Actions apply to the checked rows, else to the search results shown, else to the cause, else to the whole group.
  const picked = (selected.length === 0 && search.active ? list : selected).slice(0, mostChosen);
  const places = [...new Map(picked.map((m) => [JSON.stringify(placeOf(m)), placeOf(m)])).values()];
  const withDead = health.groups.filter((g) => ownDeadLetters(g) > 0 || (queue.dead_letter_queue && g.name === sqsGroup));
  const target = group || (withDead.length === 1 && !holds ? withDead[0]!.id : '');
  const whole: Selection | undefined = target ? { group_id: target } : holds ? {} : undefined;
  const place = picked.length === 0 ? whole : places.length === 1 ? places[0] : undefined;
  const selection: Selection = { ...place, ...(picked.length > 0 ? { sequences: picked.map((m) => m.sequence) } : cause && { cause: cause.cause }) };
  const count = picked.length || cause?.count;
  const ambiguous = list.length > 0 && !place && t(picked.some(holderOf) ? 'dead.oneplace' : 'dead.onegroup');
  const reason = only('manage').disabledReason ?? (list.length === 0 ? t('wrong.emptylist') : ambiguous);
  const unless = reason ? { disabled: true, disabledReason: reason } : {};
  // Whoever came to redrive gets to it at once, if it is clear which group is meant.
  const [asked, setAsked] = useState((useLocation().state as { redrive?: boolean } | null)?.redrive === true);
  useEffect(() => {
    if (!asked || !target || !found.data) return;
    setAsked(false);
    if (found.data.pages[0]!.messages.length > 0) setRedriving({ group_id: target });
  }, [asked, target, found.data]);
  const options = [{ value: '', label: t('dead.allgroups') }, ...(groups.data?.groups ?? []).map((g) => ({ value: g.id, label: `${g.name} (${f.count(g.available_deadletters)})` }))];
  return (
    <>
      {shown && <Viewer queue={queue} message={shown} ownHistory={false} onStep={step} onClose={close} actions={actions} />}
      <SpaceBetween size="m">
        {!holds && <Jobs queue={queue.id} />}
        {queue.dead_letter_queue && <Jobs queue={queue.dead_letter_queue.id} />}
        <SearchBar search={search}>
          <Select ariaLabel={t('peek.group')} selectedOption={options.find((o) => o.value === group) ?? null} options={options} onChange={(e) => setGroup(e.detail.selectedOption.value ?? '')} />
        </SearchBar>
        {search.id && <Trace key={search.id} queue={queue} id={search.id} />}
        {causes.data && causes.data.counted > 0 && <CauseFilter counts={causes.data} cause={cause?.cause} onChange={(c) => (setCause(c), setSelected([]))} />}
        {causes.error && <Failure error={causes.error} retry={() => void causes.refetch()} />}
        {shown === null && <Empty title={t('error.10240411')} />}
        {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
        <Table
          items={list}
          trackBy={keyOf}
          loading={found.isPending}
          loadingText={t('state.loading')}
          contentDensity={preferences.density}
          selectionType="multi"
          selectedItems={selected}
          onSelectionChange={(e) => setSelected(e.detail.selectedItems)}
          onRowClick={(e) => setShown(e.detail.item)}
          enableKeyboardNavigation
          ariaLabels={{ tableLabel: t('queue.dead'), selectionGroupLabel: t('queue.dead'), allItemsSelectionLabel: () => t('dead.selectall'), itemSelectionLabel: (_, m) => t('dead.select', { n: sequenceLabel(m, queue.id, String) }) }}
          header={
            <Header
              counter={list.length > 0 ? `(${f.count(list.length)}${found.hasNextPage ? '+' : ''})` : ''}
              description={(can('manage') && ambiguous) || (!narrow && t('dead.lead'))}
              actions={
                <SpaceBetween direction="horizontal" size="xs" alignItems="center">
                  <AsCode request={lookRequest(queue.id, look)} />
                  <Button iconName="refresh" ariaLabel={t('action.refresh')} onClick={() => void Promise.all([found.refetch(), causes.refetch()])} />
                  <ExportMenu name={`${displayName(queue)}-dead-letters`} loaded={list} selected={selected} />
                  {count !== undefined && <Button {...unless} onClick={() => setDeleting(selection)}>{t('dead.delete')}</Button>}
                  <Button variant="primary" {...unless} onClick={() => setRedriving(selection)}>
                    {count ? t('dead.redriven', { n: f.count(count) }) : t('dead.redrive')}
                  </Button>
                </SpaceBetween>
              }
            >
              {t('queue.dead')}
            </Header>
          }
          columnDefinitions={fitColumns(narrow || Boolean(shown), ['sequence', 'reason', ...(narrow ? [] : ['body'])], [
            { id: 'sequence', header: t('peek.sequence'), isRowHeader: true, width: 80, cell: (m) => <span className="number" data-shown={isAt(m) || undefined}><Button variant="inline-link" wrapText={false} ariaLabel={t('dead.title', { n: sequenceLabel(m, queue.id, String) })}>{sequenceLabel(m, queue.id, f.count)}</Button></span> },
            { id: 'reason', header: t('viewer.reason'), cell: (m) => <><span className="cell clamped dead-facts"><Visible text={oneLine(m.dead?.reason.split('\n')[0] || '–', 200)} /></span>{narrow && <DeadFacts message={m} />}</>, minWidth: 160 },
            { id: 'body', header: t('peek.body'), cell: (m) => <BodyLine body={m.body} />, minWidth: 160 },
            ...groupKeyColumn(t, queue, list),
            { id: 'source', header: t('viewer.origin'), cell: (m) => <div className="dead-facts"><Place {...(holderOf(m) ? {} : { queue_id: queue.id, queue_name: queue.name })} {...m.dead} /></div>, width: 160, minWidth: 120 },
            { id: 'failures', header: t('viewer.failures'), cell: (m) => <Num>{f.count(m.dead?.failures || (m.dead?.queue_name ? 0 : null))}</Num>, width: 90 },
            { id: 'sent', header: t('viewer.firstsent'), cell: (m) => <Num><Ago at={m.sent} /></Num>, width: 130 },
            { id: 'died', header: t('viewer.died'), cell: (m) => <Num>{m.dead?.died ? <Ago at={m.dead.died} /> : '–'}</Num>, width: 130 },
          ])}
          empty={filtered && found.isSuccess ? <Empty title={t('palette.none')} /> : <AllClear answers={[found]} complete={!found.hasNextPage && health.dead === 0} title={t('dead.none')} />}
          footer={found.hasNextPage && <Button loading={found.isFetchingNextPage} onClick={() => void found.fetchNextPage()}>{t('action.more')}</Button>}
        />
        {deleting && <DeleteLetters queue={queue.id} selection={deleting} onDone={done} onClose={() => setDeleting(null)} />}
        {redriving && <RedriveDialog queue={queue} selection={redriving} name={names.get(redriving.group_id ?? '') ?? displayName(queue)} onDone={done} onClose={() => setRedriving(null)} />}
      </SpaceBetween>
    </>
  );
}
