import Header from '@cloudscape-design/components/header';
import type { Group, GroupStatus, Queue } from '../../api/types';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { SettleActions } from '../../parts/settle';
import { Table } from '../../parts/table';
import { Num, To } from '../../parts/text';

interface Props {
  queue: Queue;
  group: Group;
  failing: NonNullable<GroupStatus['failing_messages']>;
}

/** FailingMessages shows the message of a standard queue that has failed most often, with the actions that remove it. */
export function FailingMessages({ queue, group, failing }: Props) {
  const t = useT();
  const f = useFormat();
  const backlog = `/queues/${queue.id}?tab=messages&source=backlog&group=${group.id}`;
  const { sequence, attempts, count } = failing;
  const link = sequence ? <To path={`${backlog}&at=${sequence}`}>{t('viewer.title', { n: sequence })}</To> : <To path={backlog}>{t('failing.redriven')}</To>;
  return (
    <Table
      items={[failing]}
      ariaLabels={{ tableLabel: t('failing.title') }}
      header={<Header counter={`(${f.count(count)})`} description={t('failing.lead')}>{t('failing.title')}</Header>}
      columnDefinitions={[
        { id: 'message', header: t('peek.sequence'), isRowHeader: true, cell: () => link },
        { id: 'attempts', header: t('failing.attempts'), cell: () => <Num>{f.count(attempts)}</Num> },
        { id: 'actions', header: t('alarms.actions'), minWidth: 180, cell: () => (sequence ? <SettleActions key={sequence} queue={queue} group={group} sequence={sequence} inline /> : null) },
      ]}
    />
  );
}
