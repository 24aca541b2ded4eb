import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { locate, locateRequest, type Location } from '../api/messages';
import type { Queue } from '../api/types';
import { useWho } from '../app/session';
import { SubscriptionWording, useT } from '../i18n';
import { attributesOf } from '../lib/content';
import { displayName, isTopic } from '../lib/queuekind';
import { oneLine } from '../lib/visible';
import { useLive } from '../live/live';
import { BodyLine } from './body';
import { CancelMessage } from './cancel';
import { AsCode } from './code';
import { isPending, OutcomeTable } from './outcomes';
import { Failure, Skeleton } from './states';
import { Time, To, Visible } from './text';

interface Props {
  queue: Queue;
  id: string;
  /** The result of a search, and the cursor that it needed. */
  found?: Location;
  cursor?: string;
}

/** Trace shows where a message is in one queue and its outcome in each group. It updates until all outcomes are final. */
export function Trace(props: Props) {
  return <SubscriptionWording on={isTopic(props.queue)}><Located {...props} /></SubscriptionWording>;
}

function Located({ queue, id, found, cursor }: Props) {
  const t = useT();
  const live = useLive();
  const { project } = useWho();
  const answer = useQuery({
    queryKey: ['message', project.id, queue.id, id, cursor],
    queryFn: ({ signal }) => locate(project.id, queue.id, id, cursor, { signal }),
    initialData: found,
    refetchInterval: ({ state }) => isPending(state.data?.groups) && live.every(2000),
  });
  if (!answer.data) return answer.error ? <Failure error={answer.error} retry={() => void answer.refetch()} /> : <Skeleton />;
  const { status, sequence, due, groups, message } = answer.data;
  if (status === 'unknown') return <div className="muted linked">{t('trace.unknown', { queue: displayName(queue) })} <To path={`/messages/${id}`}>{t('find.everywhere')}</To></div>;
  const attributes = attributesOf(message?.attributes);
  const description = (
    <span className="linked">
      {t(`trace.${status}`)}
      {due && status === 'delayed' && <> <Time at={due} /></>}
      {message && <> · {t('viewer.sent')} <Time at={message.sent} /></>}
      {status === 'stored' && message && <> · <To path={`/queues/${queue.id}?tab=messages&at=${sequence}`}>{t('trace.open')}</To></>}
    </span>
  );
  return (
    <Container header={<Header description={description} actions={<AsCode request={locateRequest(queue.id, id, cursor)} />}>{t('trace.title', { queue: displayName(queue) })}</Header>}>
      <SpaceBetween size="s">
        {answer.error && <Failure error={answer.error} retry={() => void answer.refetch()} />}
        {message && <BodyLine body={message.body} />}
        {attributes.length > 0 && (
          <dl className="attributes" aria-label={t('viewer.attributes')}>
            {attributes.map((a) => <div key={a.name}><dt><Visible text={a.name} /></dt><dd><Visible text={oneLine(a.value, 200)} /></dd></div>)}
          </dl>
        )}
        {status === 'delayed' && <CancelMessage queue={queue} id={id} />}
        <OutcomeTable queue={queue} sequence={status === 'stored' ? sequence : undefined} groups={groups} />
      </SpaceBetween>
    </Container>
  );
}
