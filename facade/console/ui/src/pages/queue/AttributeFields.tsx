import AttributeEditor from '@cloudscape-design/components/attribute-editor';
import Box from '@cloudscape-design/components/box';
import Input from '@cloudscape-design/components/input';
import { useT, type Key } from '../../i18n';
import { editRow, nameProblem, valueProblem, type AttributeRow } from '../../lib/attributes';
import { Choice } from '../../parts/choice';

/** AttributeFields edits the attributes of a message. With sqs, the rules of SQS and SNS apply. */
export function AttributeFields({ list, sqs, onChange }: { list: AttributeRow[]; sqs: boolean; onChange: (list: AttributeRow[]) => void }) {
  const t = useT();
  const edit = (at: number, change: Partial<AttributeRow>) => onChange(list.with(at, editRow(list[at]!, change)));
  const input = (field: 'name' | 'value', problem: (row: AttributeRow) => Key | undefined) => ({
    label: t(`send.attr${field}`),
    control: (row: AttributeRow, at: number) => <Input value={row[field]} spellcheck={false} onChange={(e) => edit(at, { [field]: e.detail.value })} />,
    errorText: (row: AttributeRow) => {
      const key = problem(row);
      return key && t(key);
    },
  });
  const types = (row: AttributeRow) => [...new Set(['String', 'Number', ...(sqs ? ['Binary'] : []), row.type])].map((value) => ({ value, label: value }));
  return (
    <div>
      <Box variant="awsui-key-label">{t('send.attributes')}</Box>
      <AttributeEditor
        items={list}
        addButtonText={t('send.addattr')}
        removeButtonText={t('action.remove')}
        empty={t('send.noattrs')}
        onAddButtonClick={() => onChange([...list, { name: '', type: 'String', value: '' }])}
        onRemoveButtonClick={(e) => onChange(list.filter((_, i) => i !== e.detail.itemIndex))}
        definition={[
          input('name', (row) => nameProblem(row, list, sqs)),
          { label: t('queues.type'), control: (row, at) => <Choice value={row.type} options={types(row)} onChange={(type) => edit(at, { type })} /> },
          input('value', (row) => valueProblem(row, sqs)),
        ]}
      />
    </div>
  );
}
