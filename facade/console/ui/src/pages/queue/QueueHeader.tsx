import { lazy, Suspense, useState } from 'react';
import { holdsDeadLetters } from '../../api/health';
import { listOf } from '../../app/nav';
import { PageHeader } from '../../app/page';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { displayName, hasOnlySQSGroup, isDeadLetterQueue, isTopic, kinds } from '../../lib/queuekind';
import { DeadLetterQueueLink, Sources } from '../../parts/deadletterqueue';
import { HealthMark, Problem } from '../../parts/health';
import { Jobs } from '../../parts/jobs';
import { useOnly } from '../../parts/states';
import { Tiles } from '../../parts/tiles';
import { Button, SpaceBetween } from '../../plain';
import { GroupActions } from '../group/Actions';
import { useGroups } from '../group/columns';
import { Connect } from './Connect';
import type { HealthTabProps, TabProps } from './tabprops';

const RedriveDialog = lazy(() => import('./Redrive').then((m) => ({ default: m.RedriveDialog })));

/** SQSActions offers the actions of the group sqs while the tab of consumer groups is hidden. */
function SQSActions({ queue }: TabProps) {
  const group = useGroups(queue).data?.groups[0];
  return group && <GroupActions queue={queue} group={group} forQueue />;
}

/** QueueHeader shows a queue's type and the state and counts of its worst group. */
export function QueueHeader({ queue, health }: HealthTabProps) {
  const t = useT();
  const f = useFormat();
  const only = useOnly();
  const [dialog, setDialog] = useState<'connect' | 'redrive' | null>(null);
  const [worst] = health.groups;
  const dlq = holdsDeadLetters(queue, health);
  const dead = queue.dead_letter_queue ? <>{health.dead ? `${f.short(health.dead)} + ` : ''}<DeadLetterQueueLink {...queue.dead_letter_queue} /></> : f.short(health.dead);
  const counts = [
    { label: t('queues.backlog'), value: f.short(worst?.available_messages) },
    { label: t('queues.inflight'), value: f.short(worst?.in_flight_messages) },
    { label: t('queues.delayed'), value: f.short(health.delayed) },
    { label: t('queues.oldest'), value: f.duration(worst?.oldest) },
    { label: t('queues.dead'), value: dead },
    { label: t('queues.messages'), value: f.short(queue.produced_messages) },
  ];
  return (
    <SpaceBetween size="xs">
      <PageHeader
        title={displayName(queue)}
        above={[{ text: t(listOf(queue).key), path: listOf(queue).path }]}
        info={<>{kinds(queue).map((kind) => <span key={kind} className="kind">{t(kind)}</span>)}{!worst?.needs_attention && !(isTopic(queue) && health.health === 'idle') && <HealthMark health={health.health} reason={worst?.health_reason} />}</>}
        description={isDeadLetterQueue(queue) ? <>{queue.description && `${queue.description} · `}<Sources queue={queue} /></> : queue.description}
        actions={
          <SpaceBetween direction="horizontal" size="xs">
            {hasOnlySQSGroup(queue, health.groups) && <SQSActions queue={queue} />}
            <Button onClick={() => setDialog('connect')}>{t('connect.title')}</Button>
            {dlq && <Button variant="primary" {...only('manage')} onClick={() => setDialog('redrive')}>{t('sqs.redrive')}</Button>}
          </SpaceBetween>
        }
      />
      {worst?.needs_attention && <Problem queue={queue} group={worst} linked />}
      {!isTopic(queue) && <Tiles inline items={counts} />}
      {dlq && <Jobs queue={queue.id} />}
      {dialog === 'connect' && <Connect queue={queue} onClose={() => setDialog(null)} />}
      {dialog === 'redrive' && <Suspense><RedriveDialog queue={queue} name={queue.name} selection={{}} onClose={() => setDialog(null)} /></Suspense>}
    </SpaceBetween>
  );
}
