// The confirmation of queue settings that delete messages.
import Alert from '@cloudscape-design/components/alert';
import { useQuery } from '@tanstack/react-query';
import { peek, type Look } from '../../api/messages';
import { countContents, countGroupContents } from '../../api/queries';
import { useProject } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { mostConsumed, mostOlder, type Deletions } from '../../lib/queueform';
import { displayName } from '../../lib/queuekind';
import { Dialog } from '../../parts/dialog';
import type { TabProps } from './tabprops';

interface Props extends TabProps {
  deletions: Deletions;
  save: () => Promise<unknown>;
  onClose: () => void;
}

export function ConfirmDeletion({ queue, deletions: { olderThan, consumed }, save, onClose }: Props) {
  const t = useT();
  const f = useFormat();
  const project = useProject();
  const contents = useQuery(countContents(project, queue.id));
  const groups = useQuery({ ...countGroupContents(project, queue.id), enabled: consumed });
  const sequences = useQuery({
    queryKey: ['dry', project, 'older', queue.id, olderThan],
    enabled: olderThan > 0,
    queryFn: ({ signal }) => {
      const find = async (look: Look) => (await peek(project, queue.id, { ...look, limit: 1 }, { signal })).messages[0]?.sequence ?? 0;
      const cutoff = new Date(Date.now() - olderThan * 1000).toISOString();
      return Promise.all([find({}), find({ order: 'newest', from_time: cutoff })]);
    },
  });
  const counting = contents.isLoading || groups.isLoading || sequences.isLoading;
  const total = contents.data?.queues.find((q) => q.id === queue.id)?.messages;
  const backlogs = groups.data?.groups.map((g) => g.available_messages - (g.outcomes?.redriven.backlog ?? 0)) ?? [];
  const describe = (most: (total: number) => number) => {
    if (counting) return t('redrive.counting');
    return total === undefined ? t('delete.unknown') : t('settings.deletecount', { n: most(total), total });
  };
  return (
    <Dialog title={`${t('settings.deletemessages')} – ${displayName(queue)}`} act={t('action.save')} blocked={counting && t('wrong.waiting')} run={save} onClose={onClose}>
      {olderThan > 0 && (
        <Alert type="warning">
          {t('settings.deleteolder', { retention: f.duration(olderThan) })} <span aria-live="polite">{describe((n) => (sequences.data ? mostOlder(n, ...sequences.data) : n))}</span>
        </Alert>
      )}
      {consumed && (
        <Alert type="warning">
          {t('settings.deleteconsumed')} <span aria-live="polite">{describe((n) => mostConsumed(n, backlogs))}</span>
        </Alert>
      )}
    </Dialog>
  );
}
