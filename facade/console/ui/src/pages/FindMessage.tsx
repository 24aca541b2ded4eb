import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { useParams, useSearchParams } from 'react-router';
import { locate } from '../api/messages';
import { listQueues } from '../api/queries';
import { firstLookups, isOriginal, pauses, searchStep } from '../api/search';
import type { Queue } from '../api/types';
import { PageHeader } from '../app/page';
import { useWho } from '../app/session';
import { sentence } from '../app/words';
import { useT } from '../i18n';
import { messageId } from '../lib/names';
import { displayName } from '../lib/queuekind';
import { Copy } from '../parts/copy';
import { Failure, Needs, NotFound, Skeleton } from '../parts/states';
import { To } from '../parts/text';
import { Trace } from '../parts/trace';
import { Alert, StatusIndicator } from '../plain';

/** FindMessage follows one message by its ID, in the queue that the address names or else in all. */
export default function FindMessage() {
  const t = useT();
  const { can, project } = useWho();
  const id = messageId(useParams().id ?? '');
  const only = useSearchParams()[0].get('queue') ?? '';
  const queues = useQuery(listQueues(project.id));
  return (
    <SpaceBetween size="m">
      <PageHeader title={t('find.title')} description={id && <Copy variant="inline" text={id} label={t('queue.copyid')} />} />
      <Needs permission={can('consume') ? 'consume' : 'inspect'}>
        {!id ? <NotFound />
          : queues.data ? <Search key={id + only} id={id} only={only} queues={queues.data.queues.filter((q) => !only || q.id === only)} />
          : queues.error ? <Failure error={queues.error} retry={() => void queues.refetch()} />
          : <Skeleton />}
      </Needs>
    </SpaceBetween>
  );
}

function Search({ id, only, queues }: { id: string; only: string; queues: Queue[] }) {
  const t = useT();
  const { project } = useWho();
  const { data, hasNextPage, isFetching, fetchNextPage, refetch } = useInfiniteQuery({
    queryKey: ['search', project.id, id, only],
    queryFn: ({ pageParam, signal }) => searchStep(pageParam, ({ queue, cursor }) => locate(project.id, queue.id, id, cursor, { signal })),
    initialPageParam: firstLookups(queues),
    getNextPageParam: (step) => (step.remaining.length > 0 ? step.remaining : undefined),
    gcTime: 0,
  });
  const steps = data?.pages ?? [];
  const count = steps.length;
  const continues = hasNextPage && !pauses(id, steps);
  useEffect(() => {
    if (continues && !isFetching) void fetchNextPage({ cancelRefetch: false });
  }, [continues, isFetching, count, fetchNextPage]);

  const searching = isFetching || continues;
  const remaining = steps.at(-1)?.remaining.length ?? queues.length;
  const hits = steps.flatMap((s) => s.hits).toSorted((a, b) => Number(isOriginal(id, b.location)) - Number(isOriginal(id, a.location)));
  const failures = steps.flatMap((s) => s.failures);
  const denied = steps.reduce((n, s) => n + s.denied, 0);
  return (
    <SpaceBetween size="m">
      {hits.map(({ queue, cursor, location }) => <Trace key={queue.id} queue={queue} id={id} cursor={cursor} found={location} />)}
      {!searching && hits.length === 0 && (
        <Alert type="info" header={t(remaining > 0 || failures.length > 0 ? 'find.notyet' : 'find.none')}>{t('find.nonetext')} {denied > 0 && t('find.denied', { n: denied })}</Alert>
      )}
      {failures[0] && (
        <Alert type="warning" header={t('find.failed', { n: failures.length, queue: displayName(failures[0].queue) })} action={<Button onClick={() => void refetch()}>{t('state.retry')}</Button>}>
          {sentence(t, failures[0].error)}
        </Alert>
      )}
      <div aria-live="polite">
        {searching ? <StatusIndicator type="loading">{t('find.searching')}</StatusIndicator>
          : hasNextPage ? <Button onClick={() => void fetchNextPage()}>{t('find.more', { n: remaining })}</Button>
          : only && <To path={`/messages/${id}`}>{t('find.everywhere')}</To>}
      </div>
    </SpaceBetween>
  );
}
