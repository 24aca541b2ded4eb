import Header from '@cloudscape-design/components/header';
import { useQuery } from '@tanstack/react-query';
import { json } from '../api/http';
import type { BlockedKeys, Group, Queue } from '../api/types';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { SettleActions } from '../parts/settle';
import { Failure } from '../parts/states';
import { Table } from '../parts/table';
import { Ago, Num, To, Visible } from '../parts/text';

/** Failures shows a consumer group's blocked message groups or, if there are none, the last failure that a consumer reported. */
export function Failures({ queue, group }: { queue: Queue; group: Group }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { project } = useWho();
  const found = useQuery({
    queryKey: ['peek', project.id, queue.id, group.id, 'blocked'],
    queryFn: ({ signal }) => json<BlockedKeys>(project.id, { method: 'GET', path: `/queues/${queue.id}/groups/${group.id}/blocked-keys` }, { signal }),
    refetchInterval: live.every(5000),
  });
  if (found.error) return <Failure error={found.error} retry={() => void found.refetch()} />;
  if (!found.data) return null;
  const { keys, total, last_failure: last } = found.data;
  if (keys.length === 0) {
    return last && !group.target && <div className="problem"><span className="muted">{t('viewer.reason')}</span><span className="cell"><Visible text={last.reason || t('dead.noreason')} /></span><Ago at={last.at} /></div>;
  }
  const backlog = `/queues/${queue.id}?tab=messages&source=backlog&group=${group.id}`;
  return (
    <Table
      items={keys}
      trackBy={(k) => `${k.group_key} ${k.sequence}`}
      ariaLabels={{ tableLabel: t('blocked.title') }}
      header={<Header counter={total > keys.length ? `(${keys.length}/${f.count(total)})` : `(${total})`} description={t('blocked.lead')}>{t('blocked.title')}</Header>}
      columnDefinitions={[
        { id: 'key', header: t('viewer.key'), isRowHeader: true, minWidth: 120, cell: (k) => (k.group_key ? <To path={`${backlog}&key=${encodeURIComponent(k.group_key)}`}><Visible text={k.group_key} /></To> : t('state.none')) },
        { id: 'first', header: t('blocked.first'), cell: (k) => <To path={`${backlog}&at=${k.sequence}`} label={t('viewer.title', { n: k.sequence })}>{f.count(k.sequence)}</To> },
        { id: 'failures', header: t('viewer.failures'), cell: (k) => <Num>{f.count(k.failures)}</Num> },
        { id: 'error', header: t('viewer.reason'), minWidth: 200, wide: true, cell: (k) => <span className="cell clamped" title={k.last_error}><Visible text={k.last_error || '–'} /></span> },
        { id: 'behind', header: t('blocked.behind'), cell: (k) => <Num>≥ {f.count(k.messages_behind)}</Num> },
        { id: 'next', header: t('blocked.next'), cell: (k) => <Num>{k.in_flight ? t('state.in_flight') : k.next_attempt ? <Ago at={k.next_attempt} /> : t('alarms.present')}</Num> },
        { id: 'actions', header: t('alarms.actions'), minWidth: 180, cell: (k) => <SettleActions queue={queue} group={group} sequence={k.sequence} inline /> },
      ]}
    />
  );
}
