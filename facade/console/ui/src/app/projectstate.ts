import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { showProjectState } from '../api/queries';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import type { Notice } from './flash';
import { useProject } from './session';

/** useProjectNotice reports a freeze or a hold, which every page of the project shows. */
export function useProjectNotice(): Notice | undefined {
  const t = useT();
  const { every, mode } = useLive();
  const { data, refetch } = useQuery({ ...showProjectState(useProject()), refetchInterval: ({ state }) => every(state.data?.frozen || state.data?.held ? 5000 : 30_000) });
  // A freeze ends the event stream, and the stream returns when the freeze ends.
  useEffect(() => void (mode !== 'paused' && refetch({ cancelRefetch: false })), [mode, refetch]);
  const id = data?.frozen ? 'frozen' : data?.held ? 'held' : undefined;
  return id && { id, type: 'warning', content: t(`project.${id}`) };
}
