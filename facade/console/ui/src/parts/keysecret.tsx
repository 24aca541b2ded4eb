import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useT } from '../i18n';
import type { Credential } from '../lib/clientcode';
import { Environment } from './codeblock';
import { Copy } from './copy';

/** KeySecret shows a new access key once, also as environment variables. Escape and a click beside it do not close it. */
export function KeySecret({ project, credential, onClose }: { project: string; credential: Credential; onClose: () => void }) {
  const t = useT();
  const fields = [{ label: t('signin.key'), text: credential.id }, { label: t('signin.secret'), text: credential.secret }];
  return (
    <Modal visible size="large" header={t('keys2.secret')} closeAriaLabel={t('action.close')} onDismiss={(e) => e.detail.reason === 'closeButton' && onClose()} footer={<Box float="right"><Button variant="primary" onClick={onClose}>{t('keys2.secretcopied')}</Button></Box>}>
      <SpaceBetween size="m">
        <Alert type="warning">{t('keys2.secrettext')}</Alert>
        <KeyValuePairs items={fields.map(({ label, text }) => ({ label, value: <Copy variant="inline" text={text} label={t('code.copy', { what: label })} /> }))} />
        <Environment project={project} credential={credential} />
      </SpaceBetween>
    </Modal>
  );
}
