import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { peek } from '../api/messages';
import { listQueues } from '../api/queries';
import { PageHeader } from '../app/page';
import { useProject, useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName, isDeadLetterQueue } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { Sources } from '../parts/deadletterqueue';
import { Jobs } from '../parts/jobs';
import { AllClear, Failure } from '../parts/states';
import { Table } from '../parts/table';
import { Ago, Line, Num, To } from '../parts/text';
import { rows } from './queues';

/** Newest is why the last message of a queue died, and when. */
function Newest({ queue }: { queue: string }) {
  const project = useProject();
  const found = useQuery({ queryKey: ['groups', project, queue, 'dead', 'newest'], queryFn: async ({ signal }) => (await peek(project, queue, { source: 'dead_letters', order: 'newest', limit: 1 }, { signal })).messages[0] ?? null });
  const dead = found.data?.dead;
  return dead ? <><Line text={dead.reason || '–'} /> {dead.died && <Ago at={dead.died} />}</> : '–';
}

export default function DeadLetters() {
  const t = useT();
  const f = useFormat();
  const { can } = useWho();
  const project = useProject();
  const queues = useQuery(listQueues(project));
  const health = useHealth();
  const [all, setAll] = useState(false);
  const every = rows(queues.data?.queues ?? [], health.of)
    .filter((r) => r.dead || isDeadLetterQueue(r.queue) || (r.queue.redrive_policy === 'enable' && !r.queue.dead_letter_queue))
    .sort((a, b) => (b.dead ?? -1) - (a.dead ?? -1));
  const some = every.filter((r) => r.dead !== 0);
  const list = all ? every : some;
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('nav.dead')} />
      <Jobs />
      {queues.error && <Failure error={queues.error} retry={() => void queues.refetch()} />}
      {health.answer.error && <Failure error={health.answer.error} retry={() => void health.answer.refetch()} />}
      <Table
        items={list}
        trackBy={(r) => r.queue.id}
        loading={queues.isPending}
        enableKeyboardNavigation
        ariaLabels={{ tableLabel: t('nav.dead') }}
        columnDefinitions={[
          { id: 'name', header: t('queues.name'), isRowHeader: true, cell: (r) => <To path={`/queues/${r.queue.id}?tab=dead`}>{displayName(r.queue)}</To> },
          { id: 'dead', header: t('queues.dead'), cell: (r) => <Num of={r.dead}>{f.count(r.dead)}</Num> },
          { id: 'cause', header: t('deadall.cause'), wide: true, cell: (r) => <>{r.dead && can('inspect') ? <Newest queue={r.queue.id} /> : '–'}{isDeadLetterQueue(r.queue) && <div><Sources queue={r.queue} /></div>}</> },
          { id: 'max', header: t('deadall.max'), cell: (r) => <Num>{f.count(r.queue.max_consume_count)}</Num> },
        ]}
        empty={<AllClear answers={[queues, health.answer]} complete={health.answer.data?.complete ?? false} title={t('dead.none')} />}
        footer={!all && every.length > some.length && <Button variant="inline-link" onClick={() => setAll(true)}>{t('deadall.without', { n: every.length - some.length })}</Button>}
      />
    </SpaceBetween>
  );
}
