import type { QuotaList } from '../api/types';

export interface Quota {
  kind: 'queues' | 'storage' | 'topics';
  used: number;
  quota: number;
}

export function quotasOf(list: QuotaList | undefined): Quota[] {
  const found = { queues: list?.quotas.resources.find((r) => r.type === 'queue'), storage: list?.quotas.storage, topics: list?.quotas.topics };
  return (['queues', 'storage', 'topics'] as const).flatMap((kind) => (found[kind] ? [{ kind, used: found[kind].used, quota: found[kind].quota }] : []));
}

/** pressure tells a quota that is used up from one that is more than 90% used. A large send is rejected before storage is used up. */
export function pressure({ used, quota }: Omit<Quota, 'kind'>): 'error' | 'warning' | undefined {
  if (quota === 0 || used <= quota * 0.9) return undefined;
  return used >= quota ? 'error' : 'warning';
}
