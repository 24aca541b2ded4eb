import Box from '@cloudscape-design/components/box';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useT } from '../i18n';
import type { CodeProps } from './codeblock';
import { CodeTabs } from './codetabs';

/** CodeDialog shows a request as code. */
export default function CodeDialog({ request, onClose }: CodeProps & { onClose: () => void }) {
  const t = useT();
  return (
    <Modal visible header={t('code.title')} size="large" closeAriaLabel={t('action.close')} onDismiss={onClose}>
      <SpaceBetween size="s">
        <Box color="text-body-secondary">{t('code.lead')}</Box>
        <CodeTabs request={request} />
      </SpaceBetween>
    </Modal>
  );
}
