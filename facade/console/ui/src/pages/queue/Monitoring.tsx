import SpaceBetween from '@cloudscape-design/components/space-between';
import { useT } from '../../i18n';
import { Charts } from '../../parts/charts';
import { Table } from '../../parts/table';
import { To } from '../../parts/text';
import { useGroupColumns, useGroups } from '../group/columns';
import type { HealthTabProps } from './Queue';

const mostRows = 6;

/** Monitoring lists the input, output and delivery policy of the worst groups above the charts. */
export default function Monitoring({ queue, health }: HealthTabProps) {
  const t = useT();
  const groups = useGroups(queue);
  const c = useGroupColumns(queue, health);
  const all = groups.data?.groups ?? [];
  const worst = new Set(health.groups.slice(0, mostRows).map((g) => g.id));
  const list = all.length > mostRows ? all.filter((g) => worst.has(g.id)) : all;
  return (
    <SpaceBetween size="m">
      {queue.group_count > 0 && (
        <Table
          items={list}
          trackBy="id"
          loading={groups.isPending}
          ariaLabels={{ tableLabel: t('flow.title') }}
          columnDefinitions={[c.name, c.state, c.backlog, c.in, c.out, c.policy, c.actions]}
          empty={groups.error ? t('state.failed') : undefined}
          footer={list.length < all.length && <To path={`/queues/${queue.id}?tab=groups`}>{t('flow.all', { n: all.length })}</To>}
        />
      )}
      <div><Charts queue={queue} health={health} forwards={Boolean(all[0]?.target)} /></div>
    </SpaceBetween>
  );
}
