import { useQuery } from '@tanstack/react-query';
import { subscriptionNames } from '../api/queries';
import { useProject } from '../app/session';
import { hasGeneratedName } from '../lib/subscription';

interface Named {
  id: string;
  name: string;
}

/** useGroupNames names the groups of health reports and message histories, which lack the endpoints of subscriptions. */
export function useGroupNames(queue: string, groups: Named[]): (group: Named) => string {
  const { data } = useQuery(subscriptionNames(useProject(), queue, groups.filter(hasGeneratedName).map((g) => g.id)));
  return (group) => data?.groups.find((g) => g.id === group.id)?.name ?? group.name;
}

export function GroupName({ queue, group }: { queue: string; group: Named }) {
  return useGroupNames(queue, [group])(group);
}
