import { useQuery, useQueryClient } from '@tanstack/react-query';
import { json } from '../../api/http';
import type { Purged } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { Dialog } from '../../parts/dialog';
import { Failure } from '../../parts/states';
import { unpreviewed } from '../../parts/wrong';

/** Dead letters of one consumer group, or without a group, of a dead-letter queue: those listed, those with a cause, or all. */
export interface Selection {
  /** The dead-letter queue that numbers them, if that is not the queue shown. */
  queue?: string;
  group_id?: string;
  sequences?: number[];
  cause?: string;
}

export function DeleteLetters({ queue, selection: { queue: holder, ...selection }, onClose, onDone }: { queue: string; selection: Selection; onClose: () => void; onDone: () => void }) {
  const t = useT();
  const flash = useFlash();
  const client = useQueryClient();
  const project = useProject();
  const body = { source: 'dead_letters', ...selection };
  const request = { method: 'POST', path: `/queues/${holder ?? queue}/purge`, body: JSON.stringify(body) } as const;
  const dry = useQuery({ queryKey: ['dry', project, request], queryFn: ({ signal }) => json<Purged>(project, { ...request, body: JSON.stringify({ ...body, dry_run: true }) }, { signal }) });
  const run = async () => {
    const { messages, in_flight: left } = await json<Purged>(project, request);
    const deleted = t('dead.deleted', { n: messages });
    flash(left ? { type: 'warning', content: `${deleted} ${t('dead.leftinflight', { n: left })}` } : { type: 'success', content: deleted });
    onDone();
    await Promise.all(['groups', 'peek'].map((name) => client.invalidateQueries({ queryKey: [name] })));
  };
  return (
    <Dialog
      title={dry.data ? t('dead.deletetitle', { n: dry.data.messages }) : t('redrive.counting')}
      act={t('action.delete')}
      word={selection.sequences ? undefined : t('delete.word')}
      blocked={unpreviewed(t, dry, dry.data?.messages)}
      code={{ request }}
      run={run}
      onClose={onClose}
    >
      {dry.error ? <Failure error={dry.error} retry={() => void dry.refetch()} /> : t('dead.deletetext')}
      {dry.data?.in_flight ? <div>{t('dead.leftinflight', { n: dry.data.in_flight })}</div> : null}
    </Dialog>
  );
}
