import FormField from '@cloudscape-design/components/form-field';
import Input, { type InputProps } from '@cloudscape-design/components/input';
import { useState } from 'react';
import { useLocale } from '../i18n';
import { parseNumber, writeNumber } from '../lib/number';

interface Props extends Pick<InputProps, 'placeholder' | 'disabled' | 'onFocus' | 'onBlur'> {
  label: string;
  hint?: string;
  error: string;
  /** In JavaScript's notation, as parseNumber returns it. */
  value: string;
  onChange: (value: string) => void;
}

/** NumberField is a text field, because a browser's number field ignores the console's language and hides what it cannot read. */
export function NumberField({ label, hint, error, value, onChange, ...input }: Props) {
  const locale = useLocale();
  const [typed, setTyped] = useState('');
  const edit = (text: string) => {
    setTyped(text);
    onChange(parseNumber(text, locale));
  };
  return (
    <FormField label={label} constraintText={!error && hint} errorText={error}>
      <Input {...input} inputMode="decimal" autoComplete={false} value={parseNumber(typed, locale) === value ? typed : writeNumber(value, locale)} onChange={(e) => edit(e.detail.value)} />
    </FormField>
  );
}
