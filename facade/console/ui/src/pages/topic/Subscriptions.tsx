import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import { useState } from 'react';
import { useWho } from '../../app/session';
import { useT } from '../../i18n';
import { Empty, Failure } from '../../parts/states';
import { Table } from '../../parts/table';
import { useGroupColumns, useGroups } from '../group/columns';
import type { HealthTabProps } from '../queue/Queue';
import { Subscribe } from './Subscribe';

export default function Subscriptions({ queue, health }: HealthTabProps) {
  const t = useT();
  const { can } = useWho();
  const groups = useGroups(queue);
  const c = useGroupColumns(queue, health);
  const [subscribing, setSubscribing] = useState(false);
  const list = (groups.data?.groups ?? []).toSorted((a, b) => a.name.localeCompare(b.name));
  if (groups.error && !groups.data) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  return (
    <>
      <Table
        items={list}
        trackBy="id"
        loading={groups.isPending}
        ariaLabels={{ tableLabel: t('topic.subscriptions') }}
        header={
          <Header counter={groups.data ? `(${list.length})` : ''} actions={<Button variant="primary" disabled={!can('manage') || !groups.data} onClick={() => setSubscribing(true)}>{t('subscribe.title')}</Button>}>
            {t('topic.subscriptions')}
          </Header>
        }
        columnDefinitions={[c.name, c.state, c.filter, c.backlog, c.delivered, c.filtered, c.discarded, c.deadLettered, c.actions]}
        empty={<Empty title={t('subscriptions.none')} text={t('subscriptions.nonetext')} />}
      />
      {subscribing && <Subscribe topic={queue} groups={list} onClose={() => setSubscribing(false)} />}
    </>
  );
}
