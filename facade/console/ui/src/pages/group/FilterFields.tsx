// Editors for the two kinds of filter. Each can try its filter on a sample message.
import ExpandableSection from '@cloudscape-design/components/expandable-section';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import Textarea from '@cloudscape-design/components/textarea';
import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../../api/http';
import type { FilterTestResult, Queue } from '../../api/types';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { hasTextBodies } from '../../lib/queuekind';
import { problem } from '../../lib/rawjson';
import type { PolicyScope } from '../../lib/subscription';
import { Failure } from '../../parts/states';
import { Submit } from '../../parts/submit';
import { Visible } from '../../parts/text';
import { marked } from '../../parts/wrong';
import { SegmentedControl } from '../../plain';

export function ExpressionField({ queue, value, onChange }: { queue: Queue; value: string; onChange: (value: string) => void }) {
  const t = useT();
  return (
    <SpaceBetween size="xs">
      <FormField label={<>{t('target.filter')} <i>– {t('create.optional')}</i></>} constraintText={t('target.filterhint')} stretch>
        <Input value={value} placeholder='attributes.region == "eu"' spellcheck={false} autoComplete={false} onChange={(e) => onChange(e.detail.value)} />
      </FormField>
      {value.trim() && <FilterTrial queue={queue} filter={{ filter: value.trim() }} />}
    </SpaceBetween>
  );
}

interface Policy {
  policy: string;
  scope: PolicyScope;
}

/** policyProblem returns the syntax error of a policy. An empty policy matches everything. */
export const policyProblem = (policy: string) => (policy.trim() ? problem(policy) : undefined);

export function PolicyField({ queue, value: { policy, scope }, onChange }: { queue: Queue; value: Policy; onChange: (value: Policy) => void }) {
  const t = useT();
  const wrong = policyProblem(policy);
  return (
    <SpaceBetween size="xs">
      <FormField label={<>{t('subscribe.policy')} <i>– {t('create.optional')}</i></>} constraintText={t('subscribe.policyhint')} errorText={wrong && t('send.bad', { text: wrong })} stretch>
        <Textarea value={policy} rows={3} placeholder='{"region": ["eu"]}' spellcheck={false} disableBrowserAutocorrect onChange={(e) => onChange({ scope, policy: e.detail.value })} />
      </FormField>
      <SegmentedControl
        label={t('subscribe.scope')}
        selectedId={scope}
        options={[{ id: 'MessageAttributes', text: t('subscribe.attributes') }, { id: 'MessageBody', text: t('subscribe.body') }]}
        onChange={(e) => onChange({ policy, scope: e.detail.selectedId as PolicyScope })}
      />
      {policy.trim() && !wrong && <FilterTrial queue={queue} filter={{ filter_policy: policy, filter_policy_scope: scope }} />}
    </SpaceBetween>
  );
}

const resultIcons = { match: 'success', no_match: 'stopped', error: 'warning' } as const;

/** FilterTrial tests a filter without sending anything. A result is shown only while the filter and the sample are unchanged. */
function FilterTrial({ queue, filter }: { queue: Queue; filter: Record<string, string> }) {
  const t = useT();
  const project = useProject();
  const [attributes, setAttributes] = useState('{"region": "eu"}');
  const [body, setBody] = useState('{"region": "eu"}');
  const trial = useMutation({ mutationFn: (test: string) => json<FilterTestResult>(project, { method: 'POST', path: `/queues/${queue.id}/filter-test`, body: test }) });
  const text = hasTextBodies(queue);
  const badAttributes = problem(attributes.trim() || '{}');
  const badBody = text ? undefined : problem(body);
  const test = `${JSON.stringify(filter).slice(0, -1)}, "message": {"body": ${text ? JSON.stringify(body) : body}, "attributes": ${attributes.trim() || '{}'}}}`;
  const { data, error } = trial.variables === test ? trial : { data: undefined, error: null };
  return (
    <ExpandableSection headerText={t('trial.title')}>
      <SpaceBetween size="xs">
        <FormField label={t('trial.attributes')} errorText={badAttributes && t('send.bad', { text: badAttributes })} stretch>
          <Textarea value={attributes} rows={1} spellcheck={false} onChange={(e) => setAttributes(e.detail.value)} />
        </FormField>
        <FormField label={t('trial.body')} errorText={badBody && t('send.bad', { text: badBody })} stretch>
          <Textarea value={body} rows={2} spellcheck={false} onChange={(e) => setBody(e.detail.value)} />
        </FormField>
        <Submit variant="normal" formAction="none" loading={trial.isPending} blocked={marked(t, badAttributes, badBody)} onClick={() => trial.mutate(test)}>{t('trial.run')}</Submit>
        <div aria-live="polite">
          {data && <StatusIndicator type={resultIcons[data.result]}>{t(`trial.${data.result}`)}</StatusIndicator>}
          {data?.reason && <div className="cell"><Visible text={data.reason} /></div>}
          {error && <Failure error={error} />}
        </div>
      </SpaceBetween>
    </ExpandableSection>
  );
}
