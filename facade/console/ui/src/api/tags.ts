import { queryOptions } from '@tanstack/react-query';
import { json } from './http';
import type { FoundQueues } from './types';

const page = 1000;

/** listTags are the tags of all queues, each as key=value, or as its key if it has no value. */
export const listTags = (project: string) =>
  queryOptions({
    queryKey: ['tags', project],
    staleTime: 60_000,
    queryFn: async ({ signal }) => {
      const tags = new Map<string, string[]>();
      for (let offset = 0, total = 1; offset < total; offset += page) {
        const found = await json<FoundQueues>(project, { method: 'POST', path: '/queue/resource_instances/action', body: JSON.stringify({ action: 'filter', limit: page, offset }) }, { signal });
        total = found.total_count;
        for (const r of found.resources ?? []) if (r.tags.length > 0) tags.set(r.resource_id, r.tags.map((x) => (x.value ? `${x.key}=${x.value}` : x.key)));
      }
      return tags;
    },
  });
