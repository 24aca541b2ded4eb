import { useQuery } from '@tanstack/react-query';
import { countGroupContents } from '../../api/queries';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { isTopic } from '../../lib/queuekind';
import { Dialog } from '../../parts/dialog';
import { useGroupRequest, type GroupDialogProps } from './change';

export function DeleteGroup({ queue, group, onClose, onDeleted }: GroupDialogProps & { onDeleted?: () => void }) {
  const t = useT();
  const flash = useFlash();
  const send = useGroupRequest();
  const contents = useQuery(countGroupContents(useProject(), queue.id));
  const counts = contents.data?.groups.find((g) => g.id === group.id);
  const kind = isTopic(queue) && group.target ? 'subscriptions' : 'groups';
  const request = { method: 'DELETE', path: `/queues/${queue.id}/groups/${group.id}` } as const;
  const run = async () => {
    await send(request);
    flash({ type: 'success', content: t(`${kind}.deleted`, { name: group.name }) });
    onDeleted?.();
  };
  return (
    <Dialog title={t(`${kind}.delete`)} act={t('action.delete')} word={group.name} blocked={contents.isPending && t('wrong.waiting')} code={{ request }} run={run} onClose={onClose}>
      <span>{t(`${kind}.deletetext`)}</span>
      <span aria-live="polite">{counts ? t('groups.deletecount', { backlog: counts.available_messages, dead: counts.available_deadletters ?? 0 }) : t(contents.isPending ? 'redrive.counting' : 'delete.unknown')}</span>
    </Dialog>
  );
}
