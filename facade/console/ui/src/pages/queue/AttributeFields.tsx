import AttributeEditor from '@cloudscape-design/components/attribute-editor';
import Box from '@cloudscape-design/components/box';
import Input from '@cloudscape-design/components/input';
import { useT } from '../../i18n';

export interface Pair {
  name: string;
  value: string;
}

/** AttributeFields edits the attributes of a message. */
export function AttributeFields({ list, onChange }: { list: Pair[]; onChange: (list: Pair[]) => void }) {
  const t = useT();
  return (
    <div>
      <Box variant="awsui-key-label">{t('send.attributes')}</Box>
      <AttributeEditor
        items={list}
        addButtonText={t('send.addattr')}
        removeButtonText={t('action.remove')}
        empty={t('send.noattrs')}
        onAddButtonClick={() => onChange([...list, { name: '', value: '' }])}
        onRemoveButtonClick={(e) => onChange(list.filter((_, i) => i !== e.detail.itemIndex))}
        definition={(['name', 'value'] as const).map((member) => ({
          label: t(`send.attr${member}`),
          control: (item: Pair, at: number) => <Input value={item[member]} onChange={(e) => onChange(list.map((p, i) => (i === at ? { ...p, [member]: e.detail.value } : p)))} />,
        }))}
      />
    </div>
  );
}
