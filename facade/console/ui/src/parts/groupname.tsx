import { useQuery } from '@tanstack/react-query';
import { subscriptionNames } from '../api/queries';
import { useProject } from '../app/session';
import { displayName } from '../lib/queuekind';
import { hasGeneratedName } from '../lib/subscription';

interface Named {
  id: string;
  name: string;
}

/** useGroupNames looks up the groups that have a generated name, as subscriptions in health reports do, or none, as in dead letters. */
export function useGroupNames(queue: string, groups: Named[]): (group: Named) => string {
  const { data } = useQuery(subscriptionNames(useProject(), queue, groups.filter((g) => !g.name || hasGeneratedName(g)).map((g) => g.id)));
  return (group) => data?.groups.find((g) => g.id === group.id)?.name ?? (group.name || '–');
}

export function GroupName({ queue, group }: { queue: string; group: Named }) {
  return useGroupNames(queue, [group])(group);
}

interface PlaceProps {
  queue_id?: string;
  queue_name?: string;
  group_id?: string;
  group_name?: string;
}

/** Place names a queue or topic and one of its groups, as alarms and dead letters record them. */
export function Place({ queue_id: queue, queue_name: name = '–', group_id: id, group_name: group = '' }: PlaceProps) {
  return <>{displayName({ name })}{queue && id ? <> / <GroupName queue={queue} group={{ id, name: group }} /></> : group && ` / ${group}`}</>;
}
