import { useQuery, type QueryKey, type UseQueryOptions } from '@tanstack/react-query';
import { useWho } from './session';

/** useProjectQuery is useQuery for metrics, alarms, quotas, jobs and tags. It stays pending for a key for single queues, which may not read them. */
export function useProjectQuery<T, K extends QueryKey>(options: UseQueryOptions<T, Error, T, K>) {
  const { canInProject } = useWho();
  return useQuery({ ...options, enabled: canInProject('observe') && (options.enabled ?? true) });
}
