import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery } from '@tanstack/react-query';
import { listConsumers } from '../api/queries';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { who } from '../lib/actor';
import { useLive } from '../live/live';
import { Failure } from '../parts/states';
import { Table } from '../parts/table';
import { Num, Time, Visible } from '../parts/text';

/** Consumers says who polls and acknowledges, and who holds messages. */
export function Consumers({ queue, group }: { queue: string; group: string }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const project = useProject();
  const found = useQuery({ ...listConsumers(project, queue, group), refetchInterval: live.every(5000) });
  const list = found.data?.consumers ?? [];
  const silent = found.data && f.duration((found.dataUpdatedAt - Date.parse(found.data.since)) / 1000);
  return (
    <Container header={<Header variant="h2">{t('consumers.title')}</Header>}>
      {found.error ? <Failure error={found.error} retry={() => void found.refetch()} /> : (
        <Table
          variant="embedded"
          items={list}
          trackBy={(c) => JSON.stringify([c.actor, c.address])}
          loading={found.isPending}
          ariaLabels={{ tableLabel: t('consumers.title') }}
          columnDefinitions={[
            { id: 'who', header: t('audit.who'), cell: (c) => <><Visible text={who(t, c.actor)} />{c.user_agent && <div className="cell one muted" title={c.user_agent}>{c.user_agent}</div>}</>, isRowHeader: true, minWidth: 130 },
            ...(list.some((c) => c.address) ? [{ id: 'address', header: t('audit.from'), cell: (c: (typeof list)[number]) => c.address ?? '–', width: 150 }] : []),
            { id: 'polled', header: t('consumers.polled'), cell: (c) => (c.waiting_polls > 0 ? <StatusIndicator type="in-progress">{t('consumers.waits')}</StatusIndicator> : <Time at={c.last_poll} />), width: 200 },
            { id: 'acked', header: t('consumers.acked'), cell: (c) => <Time at={c.last_ack} />, width: 200 },
            { id: 'inflight', header: t('groups.inflight'), cell: (c) => <Num>{f.count(c.in_flight_messages)}</Num>, width: 100 },
            { id: 'since', header: t('consumers.since'), cell: (c) => <Time at={c.leased_since} />, width: 200 },
          ]}
          empty={silent && t('consumers.none', { time: silent })}
          footer={found.data?.complete === false && <StatusIndicator type="warning">{t('consumers.partly')}</StatusIndicator>}
        />
      )}
    </Container>
  );
}
