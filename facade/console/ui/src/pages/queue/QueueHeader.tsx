import { lazy, Suspense, useState } from 'react';
import { holdsDeadLetters, leader, type Figure } from '../../api/health';
import { listOf } from '../../app/nav';
import { PageHeader } from '../../app/page';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { displayName, hasOnlySQSGroup, isDeadLetterQueue, isTopic, kinds } from '../../lib/queuekind';
import { DeadLetterQueueLink, Sources } from '../../parts/deadletterqueue';
import { GroupName } from '../../parts/groupname';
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

/** QueueHeader shows a queue's type, the state of its worst group, and the largest counts of its groups. */
export function QueueHeader({ queue, health }: HealthTabProps) {
  const t = useT();
  const f = useFormat();
  const only = useOnly();
  const [dialog, setDialog] = useState<'connect' | 'redrive' | null>(null);
  const [worst] = health.groups;
  const dlq = holdsDeadLetters(queue, health);
  const dead = queue.dead_letter_queue ? <>{health.dead ? `${f.short(health.dead)} + ` : ''}<DeadLetterQueueLink {...queue.dead_letter_queue} /></> : f.short(health.dead);
  // A figure names its group, unless all groups have it.
  const ofGroup = (text: string, figure: Figure) => {
    const group = leader(health.groups, figure);
    const differs = group && health.groups.some((g) => g[figure] !== group[figure]);
    return <>{text}{differs && <small className="muted breakable"> (<GroupName queue={queue.id} group={group} />)</small>}</>;
  };
  const counts = [
    { label: t('queues.backlog'), value: ofGroup(f.short(health.backlog), 'available_messages') },
    { label: t('queues.inflight'), value: ofGroup(f.short(health.inFlight), 'in_flight_messages') },
    { label: t('queues.delayed'), value: ofGroup(f.short(health.delayed), 'delayed_messages') },
    { label: t('queues.oldest'), value: ofGroup(f.duration(health.oldest), 'oldest') },
    { label: t('queues.dead'), value: dead },
    { label: t('queues.messages'), value: f.short(queue.produced_messages) },
  ];
  return (
    <SpaceBetween size="xs">
      <PageHeader
        title={displayName(queue)}
        above={[{ text: t(listOf(queue).key), path: listOf(queue).path }]}
        info={<>{kinds(queue).map((kind) => <span key={kind} className="kind">{t(kind)}</span>)}{!worst?.needs_attention && !health.shared[0]?.needs_attention && !(isTopic(queue) && health.health === 'idle') && <HealthMark health={health.health} reason={worst?.health_reason} />}</>}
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
      {health.shared.map((g) => g.needs_attention && <Problem key={g.id} queue={queue} group={g} linked />)}
      {!isTopic(queue) && <Tiles inline items={counts} />}
      {dlq && <Jobs queue={queue.id} />}
      {dialog === 'connect' && <Connect queue={queue} onClose={() => setDialog(null)} />}
      {dialog === 'redrive' && <Suspense><RedriveDialog queue={queue} name={displayName(queue)} selection={{}} onClose={() => setDialog(null)} /></Suspense>}
    </SpaceBetween>
  );
}
