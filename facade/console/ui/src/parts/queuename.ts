import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { listQueues } from '../api/queries';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { isUUID } from '../lib/names';
import { displayName } from '../lib/queuekind';

/** useQueueName names a queue or topic of this project by its ID. Any other text stays as it is. */
export function useQueueName(enabled = true): (id: string) => string {
  const t = useT();
  const queues = useQuery({ ...listQueues(useProject()), enabled }).data?.queues;
  const names = useMemo(() => new Map(queues?.map((q) => [q.id, displayName(q)])), [queues]);
  return (id) => names.get(id) ?? (enabled && queues && isUUID(id) ? t('queue.gone', { id: id.slice(0, 8) }) : id);
}
