import Checkbox from '@cloudscape-design/components/checkbox';
import ExpandableSection from '@cloudscape-design/components/expandable-section';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { listQueues } from '../../api/queries';
import type { Queue } from '../../api/types';
import { useProject } from '../../app/session';
import { useT } from '../../i18n';
import { authorizationProblem, httpLimits, httpNumbers, isURL, type HTTPForm } from '../../lib/httptarget';
import { isTopic } from '../../lib/queuekind';
import { Choice } from '../../parts/choice';
import { NumberField } from '../../parts/numberfield';
import { SecretField } from '../../parts/secretfield';
import { wrongNumber } from '../../parts/wrong';

export function TargetQueueField({ source, value, onChange }: { source: Queue; value: string; onChange: (id: string) => void }) {
  const t = useT();
  const queues = useQuery(listQueues(useProject())).data?.queues ?? [];
  const options = queues.filter((q) => q.id !== source.id && !isTopic(q)).map((q) => ({ value: q.id, label: q.name }));
  return (
    <FormField label={t('target.queue')} constraintText={t('target.hint')} stretch>
      <Choice value={value} options={options} placeholder={t('subscribe.choose')} empty={t('subscribe.noqueues')} onChange={onChange} />
    </FormField>
  );
}

export function HTTPFields({ form, creating, onChange }: { form: HTTPForm; creating: boolean; onChange: (form: HTTPForm) => void }) {
  const t = useT();
  const problem = authorizationProblem(form);
  return (
    <SpaceBetween size="m">
      <FormField label="URL" constraintText={t('http.urlhint')} errorText={form.url !== '' && !isURL(form.url) && t('http.badurl')} stretch>
        <Input value={form.url} placeholder="https://example.com/events" spellcheck={false} autoComplete={false} onChange={(e) => onChange({ ...form, url: e.detail.value.trim() })} />
      </FormField>
      <SecretField value={form.secret} stored={!creating} onChange={(secret) => onChange({ ...form, secret })} />
      <FormField label={<>{t('http.authorization')} <i>– {t('create.optional')}</i></>} constraintText={t(form.authorizedHost ? 'http.keepauthorization' : 'http.authorizationhint')} errorText={problem && t(problem)} stretch>
        <Input value={form.authorization} placeholder="Bearer TOKEN" disabled={form.removeAuthorization} spellcheck={false} autoComplete={false} onChange={(e) => onChange({ ...form, authorization: e.detail.value })} />
      </FormField>
      {form.authorizedHost && <Checkbox checked={Boolean(form.removeAuthorization)} onChange={(e) => onChange({ ...form, removeAuthorization: e.detail.checked })}>{t('http.removeauthorization')}</Checkbox>}
      <Checkbox checked={form.raw} description={t('http.rawhint')} onChange={(e) => onChange({ ...form, raw: e.detail.checked })}>{t('http.raw')}</Checkbox>
      <ExpandableSection headerText={t('send.more')} defaultExpanded={!creating}>
        <div className="pair">
          {httpNumbers.map((name) => (
            <NumberField key={name} label={t(`http.${name}`)} error={form[name] && wrongNumber(t, form[name], 1, httpLimits[name])} value={form[name]} placeholder={t('delivery.default')} onChange={(value) => onChange({ ...form, [name]: value })} />
          ))}
        </div>
      </ExpandableSection>
    </SpaceBetween>
  );
}
