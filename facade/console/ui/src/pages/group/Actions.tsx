import ButtonDropdown from '@cloudscape-design/components/button-dropdown';
import { useState } from 'react';
import { useNavigate } from 'react-router';
import { useT } from '../../i18n';
import { isTopic } from '../../lib/queuekind';
import { isPaused } from '../../lib/subscription';
import { useOnly } from '../../parts/states';
import { Reset } from '../Reset';
import type { GroupProps } from './change';
import { DeleteGroup } from './DeleteGroup';
import { EditDelivery, usePause } from './Delivery';
import { EditRouting } from './EditRouting';
import { SkipBacklog } from './SkipBacklog';

/** GroupActions is the menu of a group or subscription, on its page, inline in a table row, or for an SQS queue that has no other group. */
export function GroupActions({ queue, group, inline, forQueue }: GroupProps & { inline?: boolean; forQueue?: boolean }) {
  const t = useT();
  const go = useNavigate();
  const only = useOnly();
  const [open, setOpen] = useState('');
  const pause = usePause({ queue, group });
  const path = `/queues/${queue.id}`;
  const changes = [
    { id: 'pause', text: t(isPaused(group) ? 'delivery.resume' : 'delivery.pause') },
    { id: 'delivery', text: `${t('delivery.edit')}…` },
    { id: 'routing', text: `${t(group.target ? 'target.edit' : 'target.editfilter')}…` },
    { id: 'reset', text: t('groups.reset') },
    { id: 'purge', text: `${t('groups.purge')}…` },
    { id: 'delete', text: `${t(isTopic(queue) && group.target ? 'subscriptions.delete' : 'groups.delete')}…` },
  ].map((item) => ({ ...item, ...only('manage') }));
  const items = forQueue
    ? [...changes.slice(0, 2), { id: 'open', text: t('remedy.consumers') }, { id: 'groups', text: t('groups.manage') }]
    : [...(group.target ? [] : [{ id: 'test', text: t('groups.test'), ...only('consume') }]), ...changes];
  const choose = (id: string) => {
    if (id === 'test') void go(`${path}?tab=test`, { state: { group: group.id } });
    else if (id === 'open') void go(`${path}/groups/${group.id}`);
    else if (id === 'groups') void go(`${path}?tab=groups`);
    else if (id === 'pause') void pause();
    else setOpen(id);
  };
  const dialog = { queue, group, onClose: () => setOpen('') };
  return (
    <>
      <ButtonDropdown items={items} variant={inline ? 'inline-icon' : 'normal'} ariaLabel={inline ? t('alarms.actionsof', { name: group.name }) : undefined} expandToViewport={inline} onItemClick={(e) => choose(e.detail.id)}>
        {!inline && t('alarms.actions')}
      </ButtonDropdown>
      {open === 'delivery' && <EditDelivery {...dialog} />}
      {open === 'routing' && <EditRouting {...dialog} />}
      {open === 'reset' && <Reset {...dialog} queue={queue.id} />}
      {open === 'purge' && <SkipBacklog {...dialog} queue={queue.id} />}
      {open === 'delete' && <DeleteGroup {...dialog} onDeleted={inline ? undefined : () => void go(`${path}?tab=groups`)} />}
    </>
  );
}
