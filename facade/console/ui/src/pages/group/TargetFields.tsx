import Button from '@cloudscape-design/components/button';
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
import { authorizationProblem, httpLimits, httpNumbers, inRange, isSecret, isURL, newSecret, type HTTPForm, type HTTPText } from '../../lib/httptarget';
import { isTopic } from '../../lib/queuekind';
import { Choice } from '../../parts/choice';
import { Copy } from '../../parts/copy';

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
  const input = (name: HTTPText, placeholder?: string) => (
    <Input value={form[name]} placeholder={placeholder} spellcheck={false} autoComplete={false} onChange={(e) => onChange({ ...form, [name]: e.detail.value.trim() })} />
  );
  return (
    <SpaceBetween size="m">
      <FormField label="URL" constraintText={t('http.urlhint')} errorText={form.url.length > 'https://'.length && !isURL(form.url) && t('http.badurl')} stretch>{input('url', 'https://example.com/events')}</FormField>
      <FormField label={t('http.secret')} constraintText={t(creating ? 'http.secrethint' : 'http.keepsecret')} errorText={form.secret !== '' && !isSecret(form.secret) && t('http.badsecret')} stretch>
        <div className="search">
          {input('secret')}
          {form.secret ? <Copy text={form.secret} label={t('code.copy', { what: t('http.secret') })} /> : <Button formAction="none" variant="link" onClick={() => onChange({ ...form, secret: newSecret() })}>{t('http.generate')}</Button>}
        </div>
      </FormField>
      <FormField label={<>{t('http.authorization')} <i>– {t('create.optional')}</i></>} constraintText={t(form.authorizedHost ? 'http.keepauthorization' : 'http.authorizationhint')} errorText={problem && t(problem)} stretch>
        <Input value={form.authorization} placeholder="Bearer TOKEN" disabled={form.removeAuthorization} spellcheck={false} autoComplete={false} onChange={(e) => onChange({ ...form, authorization: e.detail.value })} />
      </FormField>
      {form.authorizedHost && <Checkbox checked={Boolean(form.removeAuthorization)} onChange={(e) => onChange({ ...form, removeAuthorization: e.detail.checked })}>{t('http.removeauthorization')}</Checkbox>}
      <ExpandableSection headerText={t('send.more')} defaultExpanded={!creating}>
        <div className="pair">
          {httpNumbers.map((name) => (
            <FormField key={name} label={t(`http.${name}`)} errorText={!inRange(form, name) && t('wrong.number', { from: 1, to: httpLimits[name] })}>{input(name, t('delivery.default'))}</FormField>
          ))}
        </div>
      </ExpandableSection>
    </SpaceBetween>
  );
}
