import Button from '@cloudscape-design/components/button';
import Input from '@cloudscape-design/components/input';
import Pagination from '@cloudscape-design/components/pagination';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { useSearchParams } from 'react-router';
import { listAlarms, listQueues, showLatest } from '../../api/queries';
import { PageHeader } from '../../app/page';
import { usePreferences } from '../../app/preferences';
import { useProjectQuery } from '../../app/projectquery';
import { useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { displayName, isTopic } from '../../lib/queuekind';
import { useHealth } from '../../live/health';
import { useLive } from '../../live/live';
import { HealthMark } from '../../parts/health';
import { Empty, Failure, useOnly } from '../../parts/states';
import { Table } from '../../parts/table';
import { Num, To } from '../../parts/text';
import { rows, troubleFirst } from '../queues';
import { CreateTopic } from './CreateTopic';

export default function Topics() {
  const t = useT();
  const f = useFormat();
  const { project } = useWho();
  const only = useOnly();
  const { pageSize } = usePreferences().preferences;
  const [params, setParams] = useSearchParams();
  const [find, setFind] = useState('');
  const [wantedPage, setPage] = useState(1);
  const queues = useQuery(listQueues(project.id));
  const latest = useProjectQuery({ ...showLatest(project.id), refetchInterval: useLive().every(10_000) });
  const alarms = useProjectQuery(listAlarms(project.id));
  const health = useHealth();
  const topics = queues.data?.queues.filter(isTopic) ?? [];
  const list = troubleFirst(rows(topics.filter((q) => displayName(q).toLowerCase().includes(find.trim().toLowerCase())), health.of, latest.data, alarms.data?.alarms));
  const pages = Math.max(1, Math.ceil(list.length / pageSize));
  const page = Math.min(pages, wantedPage);
  const setCreating = (creating: boolean) =>
    setParams((p) => {
      if (creating) p.set('create', '1');
      else p.delete('create');
      return p;
    }, { replace: true });
  return (
    <>
      <Table
        pageHeader={
          <PageHeader
            title={t('nav.topics')}
            counter={queues.data ? `(${f.count(topics.length)})` : ''}
            description={t('topics.lead')}
            actions={<Button variant="primary" {...only('manage')} onClick={() => setCreating(true)}>{t('topics.create')}</Button>}
          />
        }
        items={list.slice((page - 1) * pageSize, page * pageSize)}
        trackBy={(r) => r.queue.id}
        loading={queues.isPending}
        ariaLabels={{ tableLabel: t('nav.topics') }}
        filter={topics.length > 0 && <div data-filter><Input type="search" ariaLabel={t('topics.find')} placeholder={t('topics.find')} value={find} clearAriaLabel={t('action.clear')} onChange={(e) => setFind(e.detail.value)} /></div>}
        pagination={pages > 1 && <Pagination currentPageIndex={page} pagesCount={pages} onChange={(e) => setPage(e.detail.currentPageIndex)} />}
        columnDefinitions={[
          { id: 'name', header: t('queues.name'), isRowHeader: true, cell: (r) => <span className="breakable"><To path={`/queues/${r.queue.id}`}>{displayName(r.queue)}</To></span> },
          { id: 'state', header: t('queues.state'), cell: (r) => (r.health === 'idle' ? <span className="muted">{t('subscriptions.none')}</span> : <HealthMark health={r.health} alarms={[...new Set(r.alarms.map((a) => a.name))]} />) },
          { id: 'type', header: t('queues.type'), cell: (r) => t(`mode.${r.queue.queue_mode}`) },
          { id: 'subscriptions', header: t('topic.subscriptions'), cell: (r) => <Num of={r.queue.group_count}>{f.count(r.queue.group_count)}</Num> },
          { id: 'published', header: t('queues.sent'), cell: (r) => <Num of={r.sent}>{f.short(r.sent)}</Num> },
          { id: 'backlog', header: t('queues.backlog'), cell: (r) => <Num of={r.backlog}>{f.count(r.backlog)}</Num> },
        ]}
        empty={queues.error ? <Failure error={queues.error} retry={() => void queues.refetch()} /> : topics.length > 0 ? <Empty title={t('palette.none')} /> : <Empty title={t('topics.none')} text={t('topics.nonetext')} />}
      />
      {params.has('create') && queues.data && <CreateTopic topics={topics} onClose={() => setCreating(false)} />}
    </>
  );
}
