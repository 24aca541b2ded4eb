import { AlarmTable } from '../../parts/alarms';
import type { TabProps } from './tabprops';

export default function QueueAlarms({ queue }: TabProps) {
  return <AlarmTable queue={queue} />;
}
