// The columns that the tables of groups and subscriptions choose from.
import { useQuery } from '@tanstack/react-query';
import type { GroupHealth, QueueHealth } from '../../api/health';
import { listGroups } from '../../api/queries';
import type { Group, Queue } from '../../api/types';
import { useProject } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT, type Key } from '../../i18n';
import { outcomeWord, type CountedOutcome } from '../../lib/outcomes';
import { filterOf } from '../../lib/subscription';
import { useLive } from '../../live/live';
import { HealthMark } from '../../parts/health';
import type { Column } from '../../parts/table';
import { Num, To } from '../../parts/text';
import { GroupActions } from './Actions';
import { OutcomeCount } from './Outcomes';
import { FilterText, TargetLink } from './Routing';

/** useGroups polls, because outcomes can change without a change of the backlog, and so without an event. */
export function useGroups(queue: Queue) {
  return useQuery({ ...listGroups(useProject(), queue.id), refetchInterval: useLive().every(5000) });
}

export function useGroupColumns(queue: Queue, health: QueueHealth) {
  const t = useT();
  const f = useFormat();
  const status = (g: Group) => health.groups.find((x) => x.id === g.id);
  const figure = (label: Key, pick: (s: GroupHealth) => number | null, write = f.count): Column<Group> => ({
    id: label,
    header: t(label),
    cell: (g) => {
      const s = status(g);
      const n = s && pick(s);
      return <Num of={n}>{write(n)}</Num>;
    },
  });
  const outcome = (name: CountedOutcome): Column<Group> => ({ id: name, header: t(`outcome.${outcomeWord(name)}`), cell: (g) => <OutcomeCount group={g} outcome={name} /> });
  const columns = {
    name: {
      id: 'name', header: t('groups.name'), isRowHeader: true, minWidth: 140,
      cell: (g) => <div className="breakable"><To path={`/queues/${queue.id}/groups/${g.id}`}>{g.name}</To>{g.target && !g.target.subscription && <div className="linked">→ <TargetLink target={g.target} /></div>}</div>,
    },
    state: { id: 'state', header: t('queues.state'), cell: (g) => <HealthMark health={status(g)?.health ?? 'unknown'} reason={status(g)?.health_reason} /> },
    filter: { id: 'filter', header: t('target.filter'), wide: true, minWidth: 150, cell: (g) => <FilterText group={g} /> },
    backlog: figure('queues.backlog', (s) => s.available_messages),
    inFlight: figure('groups.inflight', (s) => s.in_flight_messages),
    oldest: figure('groups.oldest', (s) => s.oldest, f.duration),
    dead: figure('groups.dead', (s) => s.dead_letters),
    in: figure('queues.sent', (s) => s.in_per_second, f.short),
    out: figure('queues.settled', (s) => s.out_per_second, f.short),
    actions: { id: 'actions', header: <span className="quiet">{t('alarms.actions')}</span>, width: 48, cell: (g) => <GroupActions queue={queue} group={g} inline /> },
  } satisfies Record<string, Column<Group>>;
  return { ...columns, outcome };
}

export const anyFilter = (groups: Group[]) => groups.some((g) => filterOf(g));
