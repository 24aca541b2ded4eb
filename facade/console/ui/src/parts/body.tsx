import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import SegmentedControl from '@cloudscape-design/components/segmented-control';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Tabs from '@cloudscape-design/components/tabs';
import { useQuery } from '@tanstack/react-query';
import { lazy, Suspense, useMemo, useState } from 'react';
import { useFormat } from '../app/words';
import { useT, type Key } from '../i18n';
import { documentOf, readable, sizeOf } from '../lib/content';
import { asText, encoded, isBase64, unwrap } from '../lib/decode';
import { hexRows } from '../lib/hex';
import { isKept } from '../lib/protobuf/kept';
import { pretty } from '../lib/rawjson';
import { Text } from './bodytext';
import { Skeleton } from './states';
import { Tree } from './tree';
import { Line } from './text';

const Protobuf = lazy(() => import('./protobuf'));

const hexFirst = 4096;

export function BodySize({ body }: { body: string }) {
  return useFormat().bytes(useMemo(() => sizeOf(body), [body]));
}

/** BodyLine is the start of a body, for a table cell. */
export function BodyLine({ body }: { body: string }) {
  return <Line text={useMemo(() => readable(body, false), [body])} />;
}

export function Hex({ text }: { text: string }) {
  const t = useT();
  const [shown, setShown] = useState(hexFirst);
  const bytes = useMemo(() => new TextEncoder().encode(text), [text]);
  const rows = useMemo(() => hexRows(bytes, 0, shown), [bytes, shown]);
  return (
    <SpaceBetween size="xs">
      <div className="scroll" tabIndex={0} role="region" aria-label={t('viewer.hex')}>
        <table className="hex">
          <tbody>
            {rows.map((r) => <tr key={r.offset}><td>{r.offset}</td><td>{r.bytes}</td><td>{r.text}</td></tr>)}
          </tbody>
        </table>
      </div>
      {shown < bytes.length && <Button onClick={() => setShown(shown * 4)}>{t('action.more')}</Button>}
    </SpaceBetween>
  );
}

export interface Extra {
  id: string;
  label: string;
  content: React.ReactNode;
}

/** Texts have no such characters, and Protobuf hardly ever lacks them. */
// eslint-disable-next-line no-control-regex
const binary = /[\u0000-\u0008\u000e-\u001f]/;

function InBase64({ body, queue }: { body: string; queue: string }) {
  const t = useT();
  const [way, setWay] = useState<string | null>(null);
  const found = useQuery({ queryKey: ['decoded', body], queryFn: () => unwrap(body), staleTime: Infinity, gcTime: 0 });
  if (found.isPending) return t('state.loading');
  if (!found.data) return t('viewer.notencoded');
  const { how, bytes } = found.data;
  const text = asText(bytes);
  const shown = text === null ? 'protobuf' : (way ?? (binary.test(text) || isKept(queue) ? 'protobuf' : 'text'));
  return (
    <SpaceBetween size="xs">
      <Box color="text-body-secondary">{t('viewer.decodedfrom', { how })}</Box>
      {text !== null && <SegmentedControl label={t('viewer.decoded')} selectedId={shown} options={[{ id: 'text', text: t('viewer.text') }, { id: 'protobuf', text: 'Protobuf' }]} onChange={(e) => setWay(e.detail.selectedId)} />}
      {shown === 'text' ? <Text text={pretty(text ?? '')} label={t('viewer.decoded')} /> : <Suspense fallback={<Skeleton />}><Protobuf queue={queue} bytes={bytes} /></Suspense>}
    </SpaceBetween>
  );
}

/** Body shows JSON in the ways there are, and changes nothing of it. */
export function Body({ body, queue, extra = [] }: { body: string; queue: string; extra?: Extra[] }) {
  const t = useT();
  const [tab, setTab] = useState('body');
  const [way, setWay] = useState('pretty');
  const shaped = useMemo(() => (way === 'pretty' ? readable(body) : ''), [way, body]);
  const ways = ['pretty', 'tree', 'raw', ...(encoded(body) || (isBase64(body) && isKept(queue)) ? ['decoded'] : []), 'hex'] as const;
  const shown = (
    <SpaceBetween size="xs">
      <SegmentedControl label={t('viewer.way')} selectedId={way} options={ways.map((id) => ({ id, text: t(`viewer.${id}` as Key) }))} onChange={(e) => setWay(e.detail.selectedId)} />
      {way === 'pretty' && <Text text={shaped} label={t('viewer.pretty')} />}
      {way === 'tree' && <Tree text={documentOf(body) ?? body} />}
      {way === 'raw' && <Text text={body} label={t('viewer.raw')} />}
      {way === 'decoded' && <InBase64 body={body} queue={queue} />}
      {way === 'hex' && <Hex text={body} />}
    </SpaceBetween>
  );
  if (extra.length === 0) return shown;
  return (
    <Tabs
      activeTabId={tab}
      onChange={(e) => setTab(e.detail.activeTabId)}
      tabs={[{ id: 'body', label: t('viewer.body'), content: tab === 'body' && shown }, ...extra.map((e) => ({ ...e, content: tab === e.id && e.content }))]}
    />
  );
}
