import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { listQueues, showLatest, showProjectState, showUsage } from '../api/queries';
import type { QuotaList } from '../api/types';
import { PageHeader } from '../app/page';
import { useProject, useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { pressure, quotasOf, type Quota } from '../lib/quota';
import { useLive } from '../live/live';
import { Copy } from '../parts/copy';
import { Empty, Failure, Needs, Skeleton } from '../parts/states';
import { Table } from '../parts/table';
import { Num, To } from '../parts/text';
import { StatusIndicator } from '../plain';

const labels = { queues: 'usage.queues', storage: 'usage.stored', topics: 'nav.topics', alarms: 'nav.alarms' } as const;

function Bar({ kind, used, quota, step }: Quota) {
  const t = useT();
  const f = useFormat();
  const write = kind === 'storage' ? f.bytes : f.count;
  const part = quota > 0 ? used / quota : 1;
  const level = pressure({ used, quota, step });
  return (
    <div className={level ? `used status-${level}` : 'used'}>
      <strong>{t(labels[kind])}</strong>
      <span><progress value={part} aria-label={t(labels[kind])} /> {f.percent(part)} {level && <StatusIndicator type={level}>{t(`usage.${level}`)}</StatusIndicator>}</span>
      <small className="muted">{t('usage.of', { used: write(used), quota: write(quota) })}</small>
    </div>
  );
}

/** Rates shows the project's sends beside its rate quotas, and its rejected requests. */
function Rates({ rates: { requests_per_second: requests, bytes_per_second: bytes, traffic } }: { rates: NonNullable<QuotaList['quotas']['rates']> }) {
  const t = useT();
  const f = useFormat();
  const beside = (used: string, quota: number, write: (n: number) => string) => (quota > 0 ? t('usage.of', { used, quota: write(quota) }) : t('rates.unlimited', { used }));
  const rejected = (n: number, text: string) => (n > 0 ? <StatusIndicator type="warning">{text}</StatusIndicator> : text);
  return (
    <Container header={<Header variant="h2" description={t('rates.lead')}>{t('rates.title')}</Header>}>
      <KeyValuePairs
        columns={3}
        minColumnWidth={130}
        items={[
          { label: t('rates.sends'), value: beside(f.short(traffic.sends_per_second), requests, f.count) },
          { label: t('rates.bytes'), value: beside(f.bytes(traffic.sent_bytes_per_second), bytes, f.bytes) },
          { label: t('rates.requests'), value: f.short(traffic.requests_per_second) },
          { label: t('rates.rejectednow'), value: rejected(traffic.rejected_per_second, f.short(traffic.rejected_per_second)) },
          { label: t('rates.rejected'), value: rejected(traffic.recently_rejected, f.count(traffic.recently_rejected)) },
          { label: t('rates.limited'), value: rejected(traffic.recently_rate_limited, f.count(traffic.recently_rate_limited)) },
        ]}
      />
    </Container>
  );
}

export default function Usage() {
  const t = useT();
  const account = useQuery(showProjectState(useProject())).data?.account;
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('nav.usage')} description={t('usage.lead')} />
      {account && (
        <Container header={<Header variant="h2" description={t('usage.accountlead')}>{t('usage.account')}</Header>}>
          <Copy variant="inline" text={account} label={t('code.copy', { what: t('usage.account') })} />
        </Container>
      )}
      <Needs permission="observe" inProject><Quotas /></Needs>
    </SpaceBetween>
  );
}

function Quotas() {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { project } = useWho();
  const quota = useQuery({ ...showUsage(project.id), refetchInterval: live.every(5000) });
  const queues = useQuery(listQueues(project.id));
  const latest = useQuery({ ...showLatest(project.id), refetchInterval: live.every(30_000) });
  const { topics, limits, rates } = quota.data?.quotas ?? {};
  const list = (queues.data?.queues ?? []).map((queue) => ({ queue, figures: latest.data?.get(queue.id) })).sort((a, b) => (b.figures?.stored ?? -1) - (a.figures?.stored ?? -1));
  return (
    <SpaceBetween size="l">
      <Container header={<Header variant="h2" description={t('usage.full')}>{t('usage.quotas')}</Header>}>
        {quota.error ? <Failure error={quota.error} retry={() => void quota.refetch()} /> : !quota.data ? <Skeleton lines={2} /> : <SpaceBetween size="l">{quotasOf(quota.data).map((q) => <Bar key={q.kind} {...q} />)}</SpaceBetween>}
      </Container>
      {rates && <Rates rates={rates} />}
      <Container header={<Header variant="h2" description={t('usage.more')}>{t('usage.limits')}</Header>}>
        <KeyValuePairs
          columns={3}
          minColumnWidth={130}
          items={[
            { label: t('usage.message'), value: f.bytes(limits?.send_bytes) },
            { label: t('usage.batch'), value: f.count(limits?.messages_per_send) },
            { label: t('usage.delay'), value: f.duration(limits?.delay_seconds) },
            { label: t('projects.groups'), value: f.count(limits?.groups_per_queue) },
            { label: t('projects.subscriptions'), value: f.count(topics?.subscriptions_per_topic) },
          ]}
        />
      </Container>
      <Table
        items={list.slice(0, 50)}
        trackBy={(r) => r.queue.id}
        loading={queues.isPending}
        header={<Header variant="h2">{t('usage.perqueue')}</Header>}
        ariaLabels={{ tableLabel: t('usage.perqueue') }}
        columnDefinitions={[
          { id: 'name', header: t('queues.name'), isRowHeader: true, cell: (r) => <To path={`/queues/${r.queue.id}`}>{displayName(r.queue)}</To> },
          { id: 'stored', header: t('queues.stored'), cell: (r) => <Num>{f.bytes(r.figures?.stored)}</Num> },
          { id: 'messages', header: t('queues.messages'), cell: (r) => <Num>{f.count(r.queue.produced_messages)}</Num> },
          { id: 'groups', header: t('queues.groups'), cell: (r) => <Num>{f.count(r.queue.group_count)}</Num> },
        ]}
        empty={<Empty title={t('queues.none')} />}
      />
    </SpaceBetween>
  );
}
