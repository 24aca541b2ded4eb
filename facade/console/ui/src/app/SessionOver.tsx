import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useT } from '../i18n';
import { loginURL, useWho } from './session';

/** SessionOver says that nobody is signed in any more, above the page as it is. */
export default function SessionOver() {
  const t = useT();
  const who = useWho();
  const client = useQueryClient();
  const [still, setStill] = useState(false);
  const back = async () => {
    const yes = await who.again();
    setStill(!yes);
    if (yes) await client.invalidateQueries();
  };
  return (
    <Modal
      visible
      header={t('session.ended')}
      closeAriaLabel={t('action.close')}
      onDismiss={() => void back()}
      footer={
        <Box float="right">
          <SpaceBetween direction="horizontal" size="xs">
            <Button onClick={() => void back()}>{t('session.back')}</Button>
            <Button variant="primary" href={loginURL()} target="_blank" iconName="external">{t('session.again')}</Button>
          </SpaceBetween>
        </Box>
      }
    >
      <SpaceBetween size="s">
        <span>{t('session.endedtext')}</span>
        {still && <Alert type="info">{t('session.still')}</Alert>}
      </SpaceBetween>
    </Modal>
  );
}
