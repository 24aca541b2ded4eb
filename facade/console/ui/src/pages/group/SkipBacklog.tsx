import { useQuery, useQueryClient } from '@tanstack/react-query';
import { json } from '../../api/http';
import type { Purged } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useWho } from '../../app/session';
import { useT } from '../../i18n';
import { Dialog } from '../../parts/dialog';
import { Failure } from '../../parts/states';
import { unpreviewed } from '../../parts/wrong';

export function SkipBacklog({ queue, group, onClose }: { queue: string; group: { id: string; name: string }; onClose: () => void }) {
  const t = useT();
  const { project } = useWho();
  const client = useQueryClient();
  const flash = useFlash();
  const path = `/queues/${queue}/purge`;
  const body = { source: 'backlog', group_id: group.id };
  const dry = useQuery({ queryKey: ['dry', project.id, path, group.id], queryFn: ({ signal }) => json<Purged>(project.id, { method: 'POST', path, body: JSON.stringify({ ...body, dry_run: true }) }, { signal }) });
  const request = { method: 'POST', path, body: JSON.stringify(body) } as const;
  const run = async () => {
    const done = await json<Purged>(project.id, request);
    flash({ type: 'success', content: t('groups.purged', { n: done.messages }) });
    await client.invalidateQueries({ queryKey: ['groups'] });
  };
  return (
    <Dialog title={`${t('groups.purge')} – ${group.name}`} act={t('settle.skip')} word={group.name} code={{ request }} blocked={unpreviewed(t, dry, dry.data?.messages)} run={run} onClose={onClose}>
      {dry.error ? <Failure error={dry.error} retry={() => void dry.refetch()} /> : <span aria-live="polite">{dry.data ? t('groups.purgecount', { n: dry.data.messages }) : t('redrive.counting')}</span>}
    </Dialog>
  );
}
