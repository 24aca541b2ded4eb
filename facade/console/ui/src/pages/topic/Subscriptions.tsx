import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useState } from 'react';
import { useT } from '../../i18n';
import { countedOutcomes, countOf } from '../../lib/outcomes';
import { Empty, Failure, useOnly } from '../../parts/states';
import { Table } from '../../parts/table';
import { useGroupColumns, useGroups } from '../group/columns';
import type { HealthTabProps } from '../queue/tabprops';
import { AddWebhook, Subscribe } from './Subscribe';

export default function Subscriptions({ queue, health }: HealthTabProps) {
  const t = useT();
  const only = useOnly();
  const groups = useGroups(queue);
  const c = useGroupColumns(queue, health);
  const [open, setOpen] = useState<'queue' | 'webhook'>();
  const list = (groups.data?.groups ?? []).toSorted((a, b) => a.name.localeCompare(b.name));
  if (groups.error && !groups.data) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  const actions = (
    <SpaceBetween direction="horizontal" size="xs">
      <Button {...only('manage')} onClick={() => setOpen('webhook')}>{t('subscribe.webhook')}</Button>
      <Button variant="primary" loading={groups.isPending} disabled={!groups.data} disabledReason={t('state.failed')} {...only('manage')} onClick={() => setOpen('queue')}>{t('subscribe.title')}</Button>
    </SpaceBetween>
  );
  return (
    <>
      <Table
        items={list}
        trackBy="id"
        loading={groups.isPending}
        ariaLabels={{ tableLabel: t('topic.subscriptions') }}
        header={<Header counter={groups.data ? `(${list.length})` : ''} actions={actions}>{t('topic.subscriptions')}</Header>}
        columnDefinitions={[c.name, c.state, c.filter, c.backlog, ...countedOutcomes.filter((o) => o === 'acknowledged' || list.some((g) => countOf(g, o).n)).map(c.outcome), c.actions]}
        empty={<Empty title={t('subscriptions.none')} text={t('subscriptions.nonetext')} />}
      />
      {open === 'queue' && <Subscribe topic={queue} groups={list} onClose={() => setOpen(undefined)} />}
      {open === 'webhook' && <AddWebhook topic={queue} onClose={() => setOpen(undefined)} />}
    </>
  );
}
