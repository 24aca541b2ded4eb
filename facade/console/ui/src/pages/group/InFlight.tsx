import Header from '@cloudscape-design/components/header';
import { useQuery } from '@tanstack/react-query';
import { peek } from '../../api/messages';
import { useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { useLive } from '../../live/live';
import { BodyLine } from '../../parts/body';
import { Failure } from '../../parts/states';
import { Table } from '../../parts/table';
import { Num, Time } from '../../parts/text';

export function InFlight({ queue, group }: { queue: string; group: string }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { project } = useWho();
  const found = useQuery({ queryKey: ['groups', project.id, queue, group, 'flight'], queryFn: ({ signal }) => peek(project.id, queue, { source: 'in_flight', group_id: group, limit: 50 }, { signal }), refetchInterval: live.every(5000) });
  if (found.error) return <Failure error={found.error} retry={() => void found.refetch()} />;
  if (!found.data?.messages.length) return null;
  return (
    <Table
      header={<Header variant="h2">{t('group.inflight')}</Header>}
      items={found.data.messages}
      trackBy={(m) => String(m.sequence)}
      ariaLabels={{ tableLabel: t('group.inflight') }}
      columnDefinitions={[
        { id: 'sequence', header: t('peek.sequence'), cell: (m) => <Num>{f.count(m.sequence)}</Num>, isRowHeader: true, width: 100 },
        { id: 'until', header: t('group.held'), cell: (m) => <Time at={m.leased_until} />, width: 200 },
        { id: 'sent', header: t('viewer.sent'), cell: (m) => <Time at={m.sent} />, width: 200 },
        { id: 'body', header: t('peek.body'), cell: (m) => <BodyLine body={m.body} />, minWidth: 260, wide: true },
      ]}
    />
  );
}
