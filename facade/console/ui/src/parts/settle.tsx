import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { send } from '../api/http';
import type { Group, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { useWho } from '../app/session';
import { useT } from '../i18n';
import { Dialog } from './dialog';

interface Props {
  queue: Queue;
  group: Pick<Group, 'id' | 'name' | 'target'>;
  sequence: number;
  inline?: boolean;
  onDone?: () => void;
}

/** SettleActions lets a manager skip or dead-letter one message for one consumer group. */
export function SettleActions({ queue, group, sequence, inline, onDone }: Props) {
  const t = useT();
  const flash = useFlash();
  const client = useQueryClient();
  const { can, project } = useWho();
  const [action, setAction] = useState<'skip' | 'dead' | null>(null);
  if (!can('manage')) return null;
  const variant = inline ? 'inline-link' : 'normal';
  const values = { n: sequence, group: group.name };
  const path = `/queues/${queue.id}/groups/${group.id}/messages/${sequence}/${action === 'skip' ? 'skip' : 'dead-letter'}`;
  const request = { method: 'POST', path } as const;
  const run = async () => {
    await send(project.id, request);
    flash({ type: 'success', content: t(action === 'skip' ? 'settle.skipdone' : 'settle.deaddone', values) });
    onDone?.();
    await Promise.all(['peek', 'message'].map((name) => client.invalidateQueries({ queryKey: [name] })));
  };
  return (
    <>
      <SpaceBetween direction="horizontal" size="xs">
        {(queue.redrive_policy === 'enable' || group.target) && <Button variant={variant} onClick={() => setAction('dead')}>{t('settle.dead')}…</Button>}
        <Button variant={variant} onClick={() => setAction('skip')}>{t('settle.skip')}…</Button>
      </SpaceBetween>
      {action && (
        <Dialog title={`${t(`settle.${action}`)} – ${t('viewer.title', values)}`} act={t(`settle.${action}`)} code={{ request }} run={run} onClose={() => setAction(null)}>
          {t(`settle.${action}text`, values)}
        </Dialog>
      )}
    </>
  );
}
