import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import ExpandableSection from '@cloudscape-design/components/expandable-section';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Textarea from '@cloudscape-design/components/textarea';
import { useQueryClient } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import { outgoing, store } from '../../api/messages';
import { showUsage } from '../../api/queries';
import { useProjectQuery } from '../../app/projectquery';
import { useProject } from '../../app/session';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { attributeRows, attributesJSON, nameProblem, valueProblem } from '../../lib/attributes';
import { randomID } from '../../lib/browser';
import { textOf } from '../../lib/content';
import { hasTextBodies, isDeadLetterQueue, isTopic } from '../../lib/queuekind';
import { pretty, problem, skipSpace } from '../../lib/rawjson';
import { firstBad } from '../../lib/utf8';
import { AsCode } from '../../parts/code';
import { Copy } from '../../parts/copy';
import { NumberField } from '../../parts/numberfield';
import { Failure } from '../../parts/states';
import { Submit } from '../../parts/submit';
import { To } from '../../parts/text';
import { marked, wrongDecimal, wrongNumber } from '../../parts/wrong';
import { AttributeFields } from './AttributeFields';
import type { TabProps } from './tabprops';

export interface Draft {
  body?: string;
  attributes?: string;
  labels?: string[];
  group_key?: string;
}

const label = /^[A-Za-z0-9_-]{1,64}$/;
const longestGroupKey = 128;

export function Sender({ queue, draft, onSent }: TabProps & { draft: Draft | null; onSent?: (id: string | undefined) => void }) {
  const t = useT();
  const f = useFormat();
  const project = useProject();
  const client = useQueryClient();
  // A key for single queues cannot read the limits, so the service checks them alone.
  const limits = useProjectQuery({ ...showUsage(project), staleTime: Infinity }).data?.quotas.limits;
  const { send_bytes: largest = Infinity, delay_seconds: longestDelay = Infinity } = limits ?? {};
  const file = useRef<HTMLInputElement>(null);
  const topic = isTopic(queue);
  const plain = hasTextBodies(queue);
  const [body, setBody] = useState(draft?.body === undefined ? '{"order_id": 4711, "total": 19.90}' : plain ? textOf(draft.body) : draft.body);
  const [groupKey, setGroupKey] = useState(draft?.group_key ?? '');
  const [list, setList] = useState(() => attributeRows(draft?.attributes));
  const [labels, setLabels] = useState((draft?.labels ?? []).join(', '));
  const [delay, setDelay] = useState('');
  // A time is checked when it is entered, so that a retry with the same key stays possible after it.
  const [at, setAt] = useState({ text: '', bad: false });
  const [repeat, setRepeat] = useState('1');
  const [more, setMore] = useState((!topic && list.length > 0) || labels !== '' || (groupKey !== '' && queue.queue_mode !== 'FIFO'));
  const [busy, setBusy] = useState(false);
  const [result, setResult] = useState<{ stored: number; failed: number; text: string; ms: number; id?: string } | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [badFile, setBadFile] = useState('');
  // The key is kept until it is known what became of the request.
  const key = useRef<{ of: string; key: string } | null>(null);

  const notJSON = problem(body);
  const wrong = plain ? undefined : (notJSON ?? (body.trim() === 'null' ? 'null' : undefined));
  const size = new TextEncoder().encode(body).length;
  const names = labels.split(',').map((l) => l.trim()).filter(Boolean);
  const errors = {
    body: size > largest ? t('error.10540011') : wrong && body.trim() !== '' ? t('send.bad', { text: wrong }) : '',
    groupKey: [...groupKey].length > longestGroupKey ? t('wrong.long', { n: [...groupKey].length, most: longestGroupKey }) : '',
    attributes: list.some((row) => nameProblem(row, list, plain) ?? valueProblem(row, plain)),
    labels: names.length > 3 || names.some((n) => !label.test(n)) ? t('send.badlabels') : '',
    repeat: wrongNumber(t, repeat, 1, 10),
    delay: delay && wrongDecimal(t, delay, 0, longestDelay),
    at: at.bad ? (limits ? t('send.badat', { days: Math.floor(longestDelay / 86_400) }) : t('wrong.time')) : at.text && delay && t('send.atordelay'),
  };
  const blocked = (plain ? body : body.trim()) === '' ? t('send.nobody') : marked(t, ...Object.values(errors));
  const one = { body: plain ? JSON.stringify(body) : body, groupKey, tags: names, delay: delay === '' || errors.delay ? undefined : Number(delay), at: at.text && !errors.at ? new Date(at.text).toISOString() : undefined, attributes: attributesJSON(list, plain) };
  const request = outgoing(queue.id, Array.from({ length: blocked ? 1 : Number(repeat) }, () => one), true);

  const send = async () => {
    if (blocked || busy) return;
    setBusy(true);
    setError(null);
    setResult(null);
    const start = performance.now();
    if (key.current?.of !== request.body) key.current = { of: request.body!, key: randomID() };
    try {
      const answer = await store(project, request, key.current!.key);
      key.current = null;
      const failed = answer.messages.filter((m) => m.state !== 0);
      const id = answer.messages.findLast((m) => m.id)?.id;
      onSent?.(id);
      setResult({ id, stored: answer.messages.length - failed.length, failed: failed.length, text: failed[0]?.error ?? '', ms: Math.round(performance.now() - start) });
      void client.invalidateQueries({ queryKey: ['queue', project, queue.id] });
    } catch (err) {
      setError(err);
    }
    setBusy(false);
  };
  const take = async (chosen: File | undefined) => {
    if (!chosen) return;
    const bytes = new Uint8Array(await chosen.arrayBuffer());
    const bad = firstBad(bytes);
    setBadFile(bad === undefined ? '' : bad < bytes.length ? t('send.notutf8', { n: bad + 1, byte: bytes[bad]!.toString(16).padStart(2, '0') }) : t('send.cut'));
    if (bad !== undefined) return;
    const text = new TextDecoder().decode(bytes);
    setBody(plain ? text : text.slice(skipSpace(text, 0)));
  };
  const schedule = ({ value, validity }: HTMLInputElement) => {
    const ahead = (new Date(value).getTime() - Date.now()) / 1000;
    setAt({ text: value, bad: validity.badInput || (value !== '' && !(ahead > 0 && ahead <= longestDelay)) });
  };
  const fifo = queue.queue_mode === 'FIFO';
  const wrongOption = Boolean(errors.labels || errors.repeat || errors.delay || errors.at || (!fifo && errors.groupKey) || (!topic && errors.attributes));
  const groupField = (
    <FormField label={t('viewer.key')} constraintText={fifo && t('send.fifo')} errorText={errors.groupKey} stretch>
      <Input value={groupKey} spellcheck={false} autoComplete={false} onChange={(e) => setGroupKey(e.detail.value)} />
    </FormField>
  );
  return (
    <Container header={<Header variant="h2" actions={<AsCode request={request} />}>{t(topic ? 'topic.publish' : 'send.title')}</Header>}>
      <form onSubmit={(e) => (e.preventDefault(), void send())}>
        <SpaceBetween size="m">
          {isDeadLetterQueue(queue) && <Alert type="warning">{t('send.todlq')}</Alert>}
          <FormField
            label={t('send.body')}
            stretch
            description={t(plain ? 'send.texthint' : 'send.bodyhint')}
            errorText={errors.body}
            constraintText={wrong ? '' : notJSON ? f.bytes(size) : t('send.good', { size: f.bytes(size) })}
          >
            <Textarea value={body} rows={6} spellcheck={false} disableBrowserAutocorrect onChange={(e) => setBody(e.detail.value)} />
          </FormField>
          {fifo && groupField}
          {topic && <AttributeFields list={list} sqs={plain} onChange={setList} />}
          <SpaceBetween direction="horizontal" size="xs">
            <Submit iconName="send" loading={busy} blocked={blocked}>{t(topic ? 'topic.publish' : 'send.send')}</Submit>
            <Button formAction="none" disabled={!!notJSON} disabledReason={t('send.notjson')} onClick={() => setBody(pretty(body))}>{t('send.pretty')}</Button>
            <Button formAction="none" iconName="upload" onClick={() => file.current?.click()}>{t('send.file')}</Button>
            {wrong && body.trim() !== '' && <Button formAction="none" onClick={() => setBody(JSON.stringify(body))}>{t('send.asText')}</Button>}
          </SpaceBetween>
          {badFile && <Alert type="error">{badFile}</Alert>}
          <div aria-live="polite">
            {result && result.stored > 0 && (
              <Alert type="success">
                {t('send.sent', { n: result.stored, ms: result.ms })}
                {result.id && <div className="linked"><Copy variant="inline" text={result.id} label={t('queue.copyid')} /> <To path={`/messages/${result.id}?queue=${queue.id}`}>{t('send.follow')}</To></div>}
              </Alert>
            )}
            {result && result.failed > 0 && <Alert type="error">{t('send.failed', { n: result.failed, text: result.text })}</Alert>}
            {error !== null && <Failure error={error} retry={() => void send()} />}
          </div>
          <ExpandableSection headerText={t('send.more')} expanded={more || wrongOption} onChange={(e) => setMore(e.detail.expanded)}>
            <SpaceBetween size="m">
              {!fifo && groupField}
              <FormField label={t('send.labels')} constraintText={t('send.labelshint')} errorText={errors.labels} stretch>
                <Input value={labels} spellcheck={false} autoComplete={false} onChange={(e) => setLabels(e.detail.value)} />
              </FormField>
              <div className="pair">
                <NumberField label={t('send.repeat')} error={errors.repeat} value={repeat} onChange={setRepeat} />
                <NumberField label={t('send.delay')} error={errors.delay} value={delay} placeholder={queue.sqs_attributes?.DelaySeconds ?? '0'} onChange={setDelay} />
              </div>
              <FormField label={t('send.at')} constraintText={!errors.at && t('send.athint')} errorText={errors.at}>
                <input type="datetime-local" className="datetime" value={at.text} aria-label={t('send.at')} aria-invalid={Boolean(errors.at)} onChange={(e) => schedule(e.target)} onBlur={(e) => schedule(e.target)} />
              </FormField>
              {!topic && <AttributeFields list={list} sqs={plain} onChange={setList} />}
            </SpaceBetween>
          </ExpandableSection>
        </SpaceBetween>
        <input ref={file} type="file" hidden aria-label={t('send.file')} onChange={(e) => (void take(e.target.files?.[0]), (e.target.value = ''))} />
      </form>
    </Container>
  );
}
