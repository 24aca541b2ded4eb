import SpaceBetween from '@cloudscape-design/components/space-between';
import { useState } from 'react';
import { useLocation } from 'react-router';
import { useWho } from '../../app/session';
import { useT } from '../../i18n';
import { Needs } from '../../parts/states';
import { Trace } from '../../parts/trace';
import { useGroups } from '../group/columns';
import { Consumer } from '../queue/Consumer';
import type { TabProps } from '../queue/tabprops';
import { Sender, type Draft } from '../queue/Sender';

/** Publish shows what each subscription did with the last published message. */
export default function Publish({ queue }: TabProps) {
  const t = useT();
  const { can } = useWho();
  const draft = useLocation().state as (Draft & { group?: string }) | null;
  const polled = useGroups(queue).data?.groups.some((g) => !g.target);
  const [id, setId] = useState<string>();
  return (
    <div className="two">
      <Needs permission="produce"><Sender queue={queue} draft={draft} onSent={setId} /></Needs>
      <SpaceBetween size="l">
        {(can('inspect') || can('consume')) && (id ? <Trace key={id} queue={queue} id={id} /> : <p className="hint">{t('topic.tracehint')}</p>)}
        {polled && can('consume') && <Consumer queue={queue} group={draft?.group} />}
      </SpaceBetween>
    </div>
  );
}
