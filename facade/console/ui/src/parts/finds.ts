import { useQueryClient } from '@tanstack/react-query';
import { useMemo } from 'react';
import { useNavigate } from 'react-router';
import type { Queue } from '../api/types';
import { useWho } from '../app/session';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { hasGeneratedName } from '../lib/subscription';
import { toldGroups } from '../live/patch';

interface Find {
  id: string;
  section: string;
  text: string;
  run: () => void;
}

/** useFinds is what the palette finds about queues beside their names: their groups, and how to redrive their dead letters. */
export function useFinds(queues: Queue[] | undefined): Find[] {
  const t = useT();
  const go = useNavigate();
  const client = useQueryClient();
  const { can, project } = useWho();
  return useMemo(() => {
    const names = new Map((queues ?? []).map((q) => [q.id, displayName(q)]));
    const groups = toldGroups(client, project.id).filter((g) => names.has(g.queue_id) && !hasGeneratedName(g));
    return [
      ...groups.map((g) => ({ id: g.id, section: t('queue.groups'), text: `${names.get(g.queue_id)} / ${g.name}`, run: () => void go(`/queues/${g.queue_id}/groups/${g.id}`) })),
      ...(can('manage') ? (queues ?? []) : []).filter((q) => q.redrive_policy === 'enable').map((q) => ({ id: `redrive ${q.id}`, section: t('queue.dead'), text: `${t('redrive.start')} ${displayName(q)}`, run: () => void go(`/queues/${q.id}?tab=dead`, { state: { redrive: true } }) })),
    ];
  }, [queues, client, project.id, can, go, t]);
}
