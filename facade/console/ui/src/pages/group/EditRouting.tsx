import { useState } from 'react';
import { useT } from '../../i18n';
import { httpChange, httpForm, httpProblem } from '../../lib/httptarget';
import { Dialog } from '../../parts/dialog';
import { EditSubscription } from '../topic/Subscribe';
import { changeRequest, useGroupRequest, type GroupDialogProps } from './change';
import { ExpressionField } from './FilterFields';
import { HTTPFields, TargetQueueField } from './TargetFields';

/** EditRouting changes the filter and the target of a group or subscription. */
export function EditRouting(props: GroupDialogProps) {
  return props.group.target?.subscription ? <EditSubscription {...props} /> : <EditGroup {...props} />;
}

function EditGroup(props: GroupDialogProps) {
  const t = useT();
  const send = useGroupRequest();
  const { queue, group, onClose } = props;
  const [filter, setFilter] = useState<string>();
  const [targetQueue, setTargetQueue] = useState<string>();
  const [before] = useState(() => httpForm(group.target));
  const [http, setHTTP] = useState(before);
  const changed = targetQueue ? { queue_id: targetQueue } : httpChange(before, http);
  const target = Object.keys(changed).length > 0 ? changed : undefined;
  const request = changeRequest(props, { filter: filter?.trim(), target });
  const isHTTP = Boolean(group.target?.host);
  const problem = (isHTTP && httpProblem(http, false)) || (filter === undefined && !target && 'wrong.unchanged');
  return (
    <Dialog title={`${t('target.edit')} – ${group.name}`} act={t('action.save')} blocked={problem && t(problem)} code={{ request }} subject={request.body} run={() => send(request)} onClose={onClose}>
      <ExpressionField queue={queue} value={filter ?? group.filter ?? ''} onChange={setFilter} />
      {isHTTP && <HTTPFields form={http} creating={false} onChange={setHTTP} />}
      {group.target && !isHTTP && <TargetQueueField source={queue} value={targetQueue ?? group.target.queue_id ?? ''} onChange={setTargetQueue} />}
    </Dialog>
  );
}
