import './call.css';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import Select from '@cloudscape-design/components/select';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { send } from '../api/http';
import { listGroups, listQueues } from '../api/queries';
import { useProject } from '../app/session';
import { useLocale, useT } from '../i18n';
import type { Request } from '../lib/code';
import { Submit } from '../parts/submit';
import { notes, sample, shape, typeName, type Document, type Operation, type Parameter } from './openapi';
import { pretty } from '../lib/rawjson';
import { displayName } from '../lib/queuekind';
import { Text } from '../parts/bodytext';
import { CodeTabs } from '../parts/codetabs';
import { Failure } from '../parts/states';

interface Props {
  operation: Operation;
  document: Document;
}

/** Call is an operation of the API, with everything about it when it is opened. */
export function Call({ operation: o, document }: Props) {
  const [open, setOpen] = useState(false);
  return (
    <details className="call" onToggle={(e) => setOpen(e.currentTarget.open)}>
      <summary><span className="method">{o.method}</span> <code>{o.path}</code> <span className="muted">{o.summary}</span></summary>
      {open && <Details operation={o} document={document} />}
    </details>
  );
}

/** The code and the session of the console are for a project or for the operator. */
const within = /^\/v2\/\{project_id\}|^\/admin\//;

function Details({ operation: o, document }: Props) {
  const t = useT();
  const locale = useLocale();
  const [values, setValues] = useState<Record<string, string>>({});
  const asked = o.parameters.filter((p) => p.name !== 'project_id' && p.in !== 'header');
  const path = o.path.replace(within, (start) => (start.startsWith('/admin') ? start : '')).replace(/\{(\w+)\}/g, (_, name: string) => (values[name] ? encodeURIComponent(values[name]) : name.toUpperCase()));
  const request: Request = {
    method: o.method,
    path,
    query: Object.fromEntries(asked.filter((p) => p.in === 'query').map((p) => [p.name, values[p.name]])),
    ...(o.body ? { body: JSON.stringify(sample(o.body, document)) } : {}),
  };
  const ready = asked.every((p) => p.in !== 'path' || values[p.name]);
  const good = o.answers.filter((a) => a.status < '300');
  const bad = o.answers.filter((a) => a.status >= '300');
  return (
    <div className="call-in">
      {o.description && <p className="call-words">{o.description.trim()}</p>}
      {o.parameters.length > 0 && (
        <table className="call-table">
          <thead><tr lang={locale}><th scope="col">{t('api.parameter')}</th><th scope="col">{t('api.in')}</th><th scope="col">{t('api.type')}</th><th scope="col">{t('api.about')}</th></tr></thead>
          <tbody>
            {o.parameters.map((p) => (
              <tr key={p.in + p.name}><th scope="row"><code>{p.name}</code>{p.required && ' *'}</th><td>{p.in}</td><td><code>{typeName(p.schema, document)}</code></td><td>{[p.description, notes(p.schema, document)].filter(Boolean).join('; ')}</td></tr>
            ))}
          </tbody>
        </table>
      )}
      {o.body && <Shape title={t('api.body')} text={shape(o.body, document)} />}
      {good.map((a) => <Shape key={a.status} title={t('api.answer', { status: a.status })} about={a.description} text={a.schema ? shape(a.schema, document) : ''} />)}
      {bad.length > 0 && <p className="muted"><span lang={locale}>{t('api.errors')}</span> {bad.map((a) => a.status).join(', ')}</p>}
      {within.test(o.path) && (
        <div lang={locale} className="call-in">
          {asked.length > 0 && (
            <div className="pair">
              {asked.map((p) => <Value key={p.name} parameter={p} queue={values.queue_id ?? ''} value={values[p.name] ?? ''} onChange={(v) => setValues({ ...values, [p.name]: v })} />)}
            </div>
          )}
          {o.harmless && <Try request={request} ready={ready} />}
          <CodeTabs request={request} />
        </div>
      )}
    </div>
  );
}

function Shape({ title, about, text }: { title: string; about?: string; text: string }) {
  const locale = useLocale();
  return (
    <div>
      <strong lang={locale}>{title}</strong> {about && <span className="muted">{about}</span>}
      {text && <pre className="call-shape" tabIndex={0} role="region" aria-label={title}>{text}</pre>}
    </div>
  );
}

/** Value is a field for a parameter, with a choice where the project has something to choose from. */
function Value({ parameter: p, queue, value, onChange }: { parameter: Parameter; queue: string; value: string; onChange: (v: string) => void }) {
  const project = useProject();
  const queues = useQuery({ ...listQueues(project), enabled: p.name === 'queue_id' });
  const groups = useQuery({ ...listGroups(project, queue), enabled: p.name === 'group_id' && queue !== '' });
  const options = (p.name === 'queue_id' ? queues.data?.queues : p.name === 'group_id' ? groups.data?.groups : undefined)?.map((x) => ({ value: x.id, label: displayName(x) }));
  return (
    <FormField label={<span lang="en">{p.name}</span>}>
      {options
        ? <Select selectedOption={options.find((x) => x.value === value) ?? null} options={options} filteringType="auto" onChange={(e) => onChange(e.detail.selectedOption.value!)} />
        : <Input value={value} onChange={(e) => onChange(e.detail.value)} spellcheck={false} autoComplete={false} />}
    </FormField>
  );
}

function Try({ request, ready }: { request: Request; ready: boolean }) {
  const t = useT();
  const project = useProject();
  const [answer, setAnswer] = useState<{ text: string; ms: number } | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [busy, setBusy] = useState(false);
  const go = async () => {
    setBusy(true);
    setError(null);
    const begun = performance.now();
    try {
      const text = await send(project, request, { headers: { Accept: '*/*' } });
      setAnswer({ text, ms: Math.round(performance.now() - begun) });
    } catch (err) {
      setAnswer(null);
      setError(err);
    }
    setBusy(false);
  };
  return (
    <>
      <div><Submit variant="normal" iconName="play" loading={busy} blocked={!ready && t('wrong.parameters')} onClick={() => void go()}>{t('api.try')}</Submit></div>
      {error !== null && <Failure error={error} />}
      {answer && <><span className="muted" role="status">{t('api.answered', { ms: answer.ms })}</span><Text text={pretty(answer.text)} label={t('api.answered', { ms: answer.ms })} /></>}
    </>
  );
}
