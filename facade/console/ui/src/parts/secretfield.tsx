import Button from '@cloudscape-design/components/button';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import { useT } from '../i18n';
import { isSecret, newSecret } from '../lib/httptarget';
import { Copy } from './copy';

interface Props {
  value: string;
  stored: boolean;
  /** The stored secret belongs to another URL, so it cannot be kept. */
  newURL?: boolean;
  onChange: (secret: string) => void;
}

/** SecretField edits the signing secret of a webhook. If one is stored, an empty field keeps it. */
export function SecretField({ value, stored, newURL, onChange }: Props) {
  const t = useT();
  const warning = newURL ? t('http.newurlsecret') : stored && value !== '' && t('http.replacessecret');
  return (
    <FormField label={t('http.secret')} constraintText={t(stored && value === '' ? 'http.keepsecret' : 'http.secrethint')} errorText={!isSecret(value, stored) && t('http.badsecret')} warningText={warning} stretch>
      <div className="search">
        <Input value={value} spellcheck={false} autoComplete={false} onChange={(e) => onChange(e.detail.value.trim())} />
        {value ? <Copy text={value} label={t('code.copy', { what: t('http.secret') })} /> : <Button formAction="none" variant="link" onClick={() => onChange(newSecret())}>{t('http.generate')}</Button>}
      </div>
    </FormField>
  );
}
