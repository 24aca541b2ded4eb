import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import FormField from '@cloudscape-design/components/form-field';
import Select from '@cloudscape-design/components/select';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useMemo, useRef, useState } from 'react';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { keep, kept, type Kept } from '../lib/protobuf/kept';
import { messageNames, readSchema, type Schema } from '../lib/protobuf/schema';
import { WireError } from '../lib/protobuf/wire';
import { likeliest, writeMessage } from '../lib/protobuf/write';
import { pretty } from '../lib/rawjson';
import { Text } from './bodytext';

/** A file of types with everything that it imports is hardly ever larger. */
const largest = 8 << 20;

function schemaOf(set: Uint8Array): Schema | null {
  try {
    return readSchema(set);
  } catch {
    return null;
  }
}

/** Protobuf shows bytes by the types that were chosen for the queue, or by the numbers of their fields. */
export default function Protobuf({ queue, bytes }: { queue: string; bytes: Uint8Array }) {
  const t = useT();
  const f = useFormat();
  const [chosen, setChosen] = useState<Kept | null>(() => kept(queue));
  const [problem, setProblem] = useState('');
  const input = useRef<HTMLInputElement>(null);
  const schema = useMemo(() => (chosen ? schemaOf(chosen.set) : null), [chosen]);
  const names = useMemo(() => (schema ? messageNames(schema) : []), [schema]);
  const read = useMemo(() => {
    try {
      return { text: pretty(schema && chosen ? writeMessage(bytes, schema, chosen.type) : writeMessage(bytes)) };
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return { wrong: t('protobuf.wrong', { what: err.wrong, at: f.count(err.at + 1), size: f.count(bytes.length) }) };
    }
  }, [bytes, schema, chosen, t, f]);

  const choose = (next: Kept | null) => {
    setChosen(next);
    setProblem(keep(queue, next) ? '' : t('protobuf.noroom'));
  };
  const open = async (file: File) => {
    const set = file.size <= largest ? new Uint8Array(await file.arrayBuffer()) : null;
    const found = set && schemaOf(set);
    if (!found) return setProblem(t('protobuf.nofile', { file: file.name }));
    choose({ file: file.name, set, type: chosen && found.messages.has(chosen.type) ? chosen.type : likeliest(bytes, found) });
  };
  return (
    <SpaceBetween size="s">
      <div className="toolbar">
        <input ref={input} type="file" hidden aria-label={t('protobuf.choose')} onChange={(e) => { const file = e.target.files?.[0]; e.target.value = ''; if (file) void open(file); }} />
        {chosen && (
          <div className="grow">
            <FormField label={t('protobuf.type')} description={chosen.file} stretch>
              <Select selectedOption={{ value: chosen.type, label: chosen.type }} options={names.map((n) => ({ value: n, label: n }))} filteringType="auto" onChange={(e) => choose({ ...chosen, type: e.detail.selectedOption.value! })} />
            </FormField>
          </div>
        )}
        <Button iconName="upload" onClick={() => input.current?.click()}>{t(chosen ? 'protobuf.other' : 'protobuf.choose')}</Button>
        {chosen && <Button onClick={() => choose(null)}>{t('protobuf.forget')}</Button>}
      </div>
      {!chosen && <Box color="text-body-secondary">{t('protobuf.without')} <code>protoc --include_imports --descriptor_set_out=types.bin orders.proto</code></Box>}
      {problem && <Alert type="warning">{problem}</Alert>}
      {read.wrong ? <Alert type="error">{read.wrong}</Alert> : <Text text={read.text ?? ''} label="Protobuf" />}
    </SpaceBetween>
  );
}
