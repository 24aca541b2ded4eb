import Button from '@cloudscape-design/components/button';
import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { send } from '../api/http';
import type { Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { useWho } from '../app/session';
import { useT } from '../i18n';
import { Dialog } from './dialog';

/** CancelMessage lets a producer cancel one delayed message. */
export function CancelMessage({ queue, id, onDone }: { queue: Queue; id: string; onDone?: () => void }) {
  const t = useT();
  const flash = useFlash();
  const client = useQueryClient();
  const { can, project } = useWho();
  const [open, setOpen] = useState(false);
  if (!can('produce')) return null;
  const request = { method: 'DELETE', path: `/queues/${queue.id}/delayed/${id}` } as const;
  const run = async () => {
    await send(project.id, request);
    flash({ type: 'success', content: t('cancel.done') });
    onDone?.();
    await Promise.all(['peek', 'message'].map((name) => client.invalidateQueries({ queryKey: [name] })));
  };
  return (
    <>
      <Button onClick={() => setOpen(true)}>{t('cancel.action')}…</Button>
      {open && <Dialog title={t('cancel.action')} act={t('cancel.action')} code={{ request }} run={run} onClose={() => setOpen(false)}>{t('cancel.text')}</Dialog>}
    </>
  );
}
