import { Fragment } from 'react';
import type { Message, Queue } from '../api/types';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { Place } from './groupname';
import { Ago, Line, Time, To } from './text';

/** Sources links a dead-letter queue to the queues that feed it. */
export function Sources({ queue }: { queue: Queue }) {
  const t = useT();
  return (
    <span className="linked">
      {t('sqs.sources')}{' '}
      {queue.dead_letter_sources?.map((source, i) => <Fragment key={source.id}>{i > 0 && ', '}<To path={`/queues/${source.id}`}>{displayName(source)}</To></Fragment>)}
    </span>
  );
}

/** DeadLetterQueueLink links a source queue to its dead-letter queue, with the depth if it is known. The depth includes other sources' messages. */
export function DeadLetterQueueLink({ id, name }: { id: string; name: string }) {
  const t = useT();
  const depth = useHealth(id).answer.data?.groups.find((g) => g.dead_letter_queue)?.available_messages;
  return <span className="linked"><To path={`/queues/${id}?tab=messages`}>{depth === undefined ? name : t('sqs.depth', { n: depth, name })}</To></span>;
}

/** DeadFacts says where, when and after how many attempts a dead letter failed, for a list that has no columns for it. */
export function DeadFacts({ message: { dead, sent }, withReason }: { message: Message; withReason?: boolean }) {
  const t = useT();
  if (!dead) return null;
  return (
    <div className="muted dead-facts">
      {withReason && <Line text={dead.reason.split('\n')[0] || t('dead.noreason')} />}
      {dead.queue_name && <div><Place {...dead} /> · {t('trace.failures', { n: dead.failures })}</div>}
      <div>{t('viewer.firstsent')} <Time at={sent} />{dead.died && <> · {t('viewer.died')} <Ago at={dead.died} /></>}</div>
    </div>
  );
}
