import { Fragment } from 'react';
import type { Queue } from '../api/types';
import { useT } from '../i18n';
import { useHealth } from '../live/health';
import { To } from './text';

/** Sources links a dead-letter queue to the queues that feed it. */
export function Sources({ queue }: { queue: Queue }) {
  const t = useT();
  return (
    <span className="linked">
      {t('sqs.sources')}{' '}
      {queue.dead_letter_sources?.map((source, i) => <Fragment key={source.id}>{i > 0 && ', '}<To path={`/queues/${source.id}`}>{source.name}</To></Fragment>)}
    </span>
  );
}

/** DeadLetterQueueLink links a source queue to its dead-letter queue, with the depth if it is known. */
export function DeadLetterQueueLink({ id, name }: { id: string; name: string }) {
  const t = useT();
  const depth = useHealth(id).answer.data?.groups.find((g) => g.dead_letter_queue)?.available_messages;
  return <span className="linked"><To path={`/queues/${id}?tab=messages`}>{depth === undefined ? name : t('sqs.depth', { n: depth, name })}</To></span>;
}
