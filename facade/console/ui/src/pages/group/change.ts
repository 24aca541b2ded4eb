import { useQueryClient } from '@tanstack/react-query';
import { json } from '../../api/http';
import type { components } from '../../api/schema';
import type { Group, Queue } from '../../api/types';
import { useProject } from '../../app/session';
import type { Request } from '../../lib/code';

export interface GroupProps {
  queue: Queue;
  group: Group;
}

export interface GroupDialogProps extends GroupProps {
  onClose: () => void;
}

export function changeRequest({ queue, group }: GroupProps, change: components['schemas']['GroupChange']): Request {
  return { method: 'PATCH', path: `/queues/${queue.id}/groups/${group.id}`, body: JSON.stringify(change) };
}

/** useGroupRequest sends a request that creates, changes or deletes groups, and reloads the pages that show them. */
export function useGroupRequest() {
  const project = useProject();
  const client = useQueryClient();
  return async <T>(request: Request) => {
    const response = await json<T>(project, request);
    for (const name of ['queue', 'queues', 'health']) void client.invalidateQueries({ queryKey: [name] });
    await client.invalidateQueries({ queryKey: ['groups'] });
    return response;
  };
}
