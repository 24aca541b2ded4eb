import Select from '@cloudscape-design/components/select';

export interface Option<V extends string> {
  value: V;
  label: string;
}

interface Props<V extends string> {
  value: V;
  options: Option<V>[];
  onChange: (value: V) => void;
  placeholder?: string;
  empty?: string;
}

const searchFrom = 8;

/** Choice selects one value, and is searchable if the list is long. */
export function Choice<V extends string>({ value, options, onChange, placeholder, empty }: Props<V>) {
  return (
    <Select
      selectedOption={options.find((o) => o.value === value) ?? null}
      options={options}
      placeholder={placeholder}
      empty={empty}
      filteringType={options.length >= searchFrom ? 'auto' : 'none'}
      expandToViewport
      onChange={(e) => onChange(e.detail.selectedOption.value as V)}
    />
  );
}
