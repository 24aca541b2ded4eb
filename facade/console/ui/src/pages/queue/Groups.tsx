import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import { useState } from 'react';
import { useT } from '../../i18n';
import { Empty, Failure, useOnly } from '../../parts/states';
import { Table } from '../../parts/table';
import { anyFilter, useGroupColumns, useGroups } from '../group/columns';
import { CreateGroups } from '../group/CreateGroups';
import type { HealthTabProps } from './tabprops';

export default function Groups({ queue, health }: HealthTabProps) {
  const t = useT();
  const only = useOnly();
  const groups = useGroups(queue);
  const c = useGroupColumns(queue, health);
  const [creating, setCreating] = useState(false);
  const list = groups.data?.groups ?? [];
  if (groups.error && !groups.data) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  return (
    <>
      <Table
        items={list}
        trackBy="id"
        loading={groups.isPending}
        ariaLabels={{ tableLabel: t('queue.groups') }}
        header={
          <Header counter={groups.data ? `(${list.length})` : ''} actions={<Button variant="primary" {...only('manage')} onClick={() => setCreating(true)}>{t('groups.create')}</Button>}>
            {t('queue.groups')}
          </Header>
        }
        columnDefinitions={[c.name, c.state, ...(anyFilter(list) ? [c.filter] : []), c.backlog, c.inFlight, c.oldest, c.dead, c.in, c.out, c.actions]}
        empty={<Empty title={t('groups.none')} text={t('groups.nonetext')} />}
      />
      {creating && <CreateGroups queue={queue} onClose={() => setCreating(false)} />}
    </>
  );
}
