import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { listQueues, showLatest, showUsage } from '../api/queries';
import { PageHeader } from '../app/page';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { pressure, quotasOf, type Quota } from '../lib/quota';
import { useLive } from '../live/live';
import { Empty, Failure, Skeleton } from '../parts/states';
import { Table } from '../parts/table';
import { Num, To } from '../parts/text';
import { StatusIndicator } from '../plain';

const labels = { queues: 'usage.queues', storage: 'usage.stored', topics: 'nav.topics' } as const;

function Bar({ kind, used, quota }: Quota) {
  const t = useT();
  const f = useFormat();
  const write = kind === 'storage' ? f.bytes : f.count;
  const level = pressure({ kind, used, quota });
  return (
    <div className={level ? `used status-${level}` : 'used'}>
      <strong>{t(labels[kind])}</strong>
      <span><progress max={quota || 1} value={used} aria-label={t(labels[kind])} /> {f.percent(quota > 0 ? used / quota : 0)} {level && <StatusIndicator type={level}>{t(`usage.${level}`)}</StatusIndicator>}</span>
      <small className="muted">{t('usage.of', { used: write(used), quota: write(quota) })}</small>
    </div>
  );
}

export default function Usage() {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const { project } = useWho();
  const quota = useQuery({ ...showUsage(project.id), refetchInterval: live.every(30_000) });
  const queues = useQuery(listQueues(project.id));
  const latest = useQuery({ ...showLatest(project.id), refetchInterval: live.every(30_000) });
  const topics = quota.data?.quotas.topics;
  const list = (queues.data?.queues ?? []).map((queue) => ({ queue, figures: latest.data?.get(queue.id) })).sort((a, b) => (b.figures?.stored ?? -1) - (a.figures?.stored ?? -1));
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('nav.usage')} description={t('usage.lead')} />
      <Container header={<Header variant="h2" description={t('usage.full')}>{t('usage.quotas')}</Header>}>
        {quota.error ? <Failure error={quota.error} retry={() => void quota.refetch()} /> : !quota.data ? <Skeleton lines={2} /> : <SpaceBetween size="l">{quotasOf(quota.data).map((q) => <Bar key={q.kind} {...q} />)}</SpaceBetween>}
      </Container>
      <Container header={<Header variant="h2" description={t('usage.more')}>{t('usage.limits')}</Header>}>
        <KeyValuePairs columns={4} minColumnWidth={130} items={[{ label: t('usage.message'), value: f.bytes(524_288) }, { label: t('usage.batch'), value: f.count(10) }, { label: t('usage.delay'), value: f.duration(604_800) }, { label: t('projects.subscriptions'), value: f.count(topics?.subscriptions_per_topic) }]} />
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
