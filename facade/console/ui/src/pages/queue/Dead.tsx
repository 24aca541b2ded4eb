import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import Select from '@cloudscape-design/components/select';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Table, { type TableProps } from '@cloudscape-design/components/table';
import { useInfiniteQuery, useQuery, useQueryClient } from '@tanstack/react-query';
import { useCallback, useEffect, useMemo, useState } from 'react';
import { useLocation, useNavigate, useSearchParams } from 'react-router';
import { json } from '../../api/http';
import { lookRequest, peek } from '../../api/messages';
import { listGroups } from '../../api/queries';
import type { Message, Purged } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useNarrow, usePreferences } from '../../app/preferences';
import { useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { AsCode } from '../../parts/code';
import { Dialog } from '../../parts/dialog';
import { Jobs } from '../../parts/jobs';
import { Empty, Failure, Needs } from '../../parts/states';
import { Ago, Line, Num, Time, Visible } from '../../parts/text';
import { Viewer } from '../../parts/viewer';
import { RedriveDialog } from './Redrive';
import type { TabProps } from './Queue';

export default function Dead({ queue }: TabProps) {
  const t = useT();
  if (queue.redrive_policy === 'disable') return <Alert type="info">{t('dead.off')}</Alert>;
  return (
    <Needs permission="inspect">
      <Letters queue={queue} />
    </Needs>
  );
}

/** How many dead letters one request can name. */
const mostChosen = 1000;

function DeleteLetters({ queue, group, sequences, onClose }: { queue: string; group: string; sequences: number[]; onClose: () => void }) {
  const t = useT();
  const flash = useFlash();
  const client = useQueryClient();
  const { project } = useWho();
  const request = { method: 'POST', path: `/queues/${queue}/purge`, body: JSON.stringify({ source: 'dead_letters', group_id: group, sequences }) } as const;
  const run = async () => {
    const { messages } = await json<Purged>(project.id, request);
    flash({ type: 'success', content: t('dead.deleted', { n: messages }) });
    await client.invalidateQueries({ queryKey: ['groups'] });
  };
  return (
    <Dialog title={t('dead.deletetitle', { n: sequences.length })} act={t('action.delete')} code={{ request }} run={run} onClose={onClose}>
      {t('dead.deletetext')}
    </Dialog>
  );
}

function Letters({ queue }: TabProps) {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const { can, project } = useWho();
  const { preferences } = usePreferences();
  const narrow = useNarrow();
  const [group, setGroup] = useState('');
  const [selected, setSelected] = useState<Message[]>([]);
  const [params, setParams] = useSearchParams();
  const [cause, setCause] = useState<string | null>(null);
  const [deleting, setDeleting] = useState<{ group: string; sequences: number[] } | null>(null);
  const [redriving, setRedriving] = useState<{ group: string; sequences: number[] } | null>(null);
  const groups = useQuery(listGroups(project.id, queue.id));
  const look = { source: 'dead_letters', order: 'newest', limit: 100, ...(group ? { group_id: group } : {}) };
  const found = useInfiniteQuery({
    // Jobs change it, and so do groups.
    queryKey: ['groups', project.id, queue.id, 'dead', look],
    queryFn: ({ pageParam, signal }) => peek(project.id, queue.id, { ...look, ...(pageParam ? { cursor: pageParam } : {}) }, { signal }),
    initialPageParam: '',
    getNextPageParam: (last) => last.next,
  });
  const all = useMemo(() => found.data?.pages.flatMap((p) => p.messages) ?? [], [found.data]);
  const causes = useMemo(() => {
    const counts = new Map<string, number>();
    for (const m of all) counts.set(m.dead?.reason ?? '', (counts.get(m.dead?.reason ?? '') ?? 0) + 1);
    return [...counts].sort((a, b) => b[1] - a[1]).slice(0, 12);
  }, [all]);
  const list = useMemo(() => (cause === null ? all : all.filter((m) => (m.dead?.reason ?? '') === cause)), [all, cause]);
  // The address has the dead letter that is shown.
  const at = Number(params.get('at') ?? 0);
  const shown = all.find((m) => m.sequence === at) ?? null;
  const setShown = useCallback(
    (m: Message | null, replace = false) => setParams((p) => (m ? p.set('at', String(m.sequence)) : p.delete('at'), p), { replace }),
    [setParams],
  );
  const names = new Map((groups.data?.groups ?? []).map((g) => [g.id, g.name]));
  const step = useCallback(
    (n: number) => {
      const next = list[list.findIndex((x) => x.sequence === shown?.sequence) + n];
      if (next) setShown(next, true);
    },
    [list, shown, setShown],
  );
  const close = useCallback(() => setShown(null, true), [setShown]);
  const again = useCallback((m: Message) => void go(`/queues/${queue.id}?tab=test`, { state: { body: m.body, attributes: m.attributes, labels: m.labels } }), [go, queue.id]);
  const viewer = useMemo(() => {
    if (!shown) return null;
    const one = { group: shown.dead?.group_id ?? '', sequences: [shown.sequence] };
    const actions = can('manage') && (
      <SpaceBetween direction="horizontal" size="xs">
        <Button variant="primary" onClick={() => setRedriving(one)}>{t('dead.one')}</Button>
        <Button onClick={() => setDeleting(one)}>{t('dead.delete')}</Button>
      </SpaceBetween>
    );
    return <Viewer queue={queue.id} message={shown} ownHistory={false} onStep={step} onClose={close} actions={actions} {...(can('produce') ? { onAgain: again } : {})} />;
  }, [shown, queue.id, step, close, again, can, t]);

  // Without a choice of single ones, those of the cause that is shown.
  const picked = (selected.length > 0 || cause === null ? selected : list).slice(0, mostChosen);
  const chosen = [...new Set(picked.map((m) => m.dead?.group_id ?? ''))];
  const withDead = (groups.data?.groups ?? []).filter((g) => (g.available_deadletters ?? 0) > 0);
  const target = chosen.length === 1 ? chosen[0]! : group || (withDead.length === 1 ? withDead[0]!.id : '');
  const reason: TableProps.ColumnDefinition<Message> = { id: 'reason', header: t('viewer.reason'), cell: (m) => <Visible text={m.dead?.reason || '–'} />, width: narrow ? 190 : 220 };
  // Whoever came to redrive gets to it at once, if it is clear which group is meant.
  const [asked, setAsked] = useState((useLocation().state as { redrive?: boolean } | null)?.redrive === true);
  useEffect(() => {
    if (!asked || !target || !found.data) return;
    setAsked(false);
    if (found.data.pages[0]!.messages.length > 0) setRedriving({ group: target, sequences: [] });
  }, [asked, target, found.data]);
  const options = [{ value: '', label: t('dead.allgroups') }, ...(groups.data?.groups ?? []).map((g) => ({ value: g.id, label: `${g.name} (${f.count(g.available_deadletters)})` }))];
  return (
    <>
      {viewer}
      <SpaceBetween size="m">
        <Jobs queue={queue.id} />
        {causes.length > 1 && (
          <div className="causes" role="group" aria-label={t('dead.causes')}>
            <button type="button" aria-pressed={cause === null} onClick={() => setCause(null)}>{t('dead.allcauses')}</button>
            {causes.map(([reason, n]) => (
              <button key={reason} type="button" aria-pressed={cause === reason} title={reason} onClick={() => (setCause(cause === reason ? null : reason), setSelected([]))}>
                {t('dead.cause', { n: f.count(n), reason: reason.split('\n')[0] || t('dead.noreason') })}
              </button>
            ))}
          </div>
        )}
        {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
        <Table
          items={list}
          trackBy={(m) => String(m.sequence)}
          loading={found.isPending}
          loadingText={t('state.loading')}
          contentDensity={preferences.density}
          selectionType="multi"
          selectedItems={selected}
          onSelectionChange={(e) => setSelected(e.detail.selectedItems)}
          onRowClick={(e) => setShown(e.detail.item)}
          enableKeyboardNavigation
          wrapLines
          ariaLabels={{ tableLabel: t('queue.dead'), selectionGroupLabel: t('queue.dead'), allItemsSelectionLabel: () => t('dead.selectall'), itemSelectionLabel: (_, m) => t('dead.select', { n: m.sequence }) }}
          header={
            <Header
              counter={list.length > 0 ? `(${f.count(list.length)}${found.hasNextPage ? '+' : ''})` : ''}
              description={!narrow && t('dead.lead')}
              actions={
                <SpaceBetween direction="horizontal" size="xs" alignItems="center">
                  <AsCode request={lookRequest(queue.id, look)} />
                  <Select ariaLabel={t('peek.group')} selectedOption={options.find((o) => o.value === group) ?? null} options={options} onChange={(e) => (setGroup(e.detail.selectedOption.value ?? ''), setSelected([]))} />
                  <Button iconName="refresh" ariaLabel={t('action.refresh')} onClick={() => void found.refetch()} />
                  {selected.length > 0 && <Button disabled={!can('manage') || chosen.length !== 1} onClick={() => setDeleting({ group: target, sequences: selected.map((m) => m.sequence) })}>{t('dead.delete')}</Button>}
                  <Button
                    variant="primary"
                    disabled={!can('manage') || list.length === 0 || target === ''}
                    {...(list.length > 0 && target === '' ? { disabledReason: t('dead.onegroup') } : {})}
                    onClick={() => setRedriving({ group: target, sequences: picked.map((m) => m.sequence) })}
                  >
                    {picked.length > 0 ? t('dead.redriven', { n: picked.length }) : t('dead.redrive')}
                  </Button>
                </SpaceBetween>
              }
            >
              {t('queue.dead')}
            </Header>
          }
          columnDefinitions={[
            { id: 'sequence', header: t('peek.sequence'), isRowHeader: true, width: narrow ? 80 : 110, cell: (m) => <span className="number" data-shown={m.sequence === at || undefined}><Button variant="inline-link" ariaLabel={t('viewer.title', { n: m.sequence })}>{f.count(m.sequence)}</Button></span> },
            ...(narrow ? [reason] : []),
            { id: 'group', header: t('peek.group'), cell: (m) => names.get(m.dead?.group_id ?? '') ?? '–', width: 150 },
            { id: 'failures', header: t('viewer.failures'), cell: (m) => <Num>{f.count(m.dead?.failures)}</Num>, width: 100 },
            ...(narrow ? [] : [reason]),
            { id: 'died', header: t('viewer.died'), cell: (m) => (m.dead?.died ? <Ago at={m.dead.died} /> : <Time at={m.sent} />), width: 150 },
            { id: 'body', header: t('peek.body'), cell: (m) => <Line text={m.body} />, minWidth: 240 },
          ]}
          empty={<Empty good title={`✓ ${t('dead.none')}`} text={t('dead.nonetext')} />}
          footer={found.hasNextPage && <Button loading={found.isFetchingNextPage} onClick={() => void found.fetchNextPage()}>{t('action.more')}</Button>}
        />
        {deleting && <DeleteLetters queue={queue.id} {...deleting} onClose={() => { setDeleting(null); setSelected([]); }} />}
        {redriving && <RedriveDialog queue={queue} group={redriving.group} name={names.get(redriving.group) ?? ''} sequences={redriving.sequences} onClose={() => { setRedriving(null); setSelected([]); }} />}
      </SpaceBetween>
    </>
  );
}
