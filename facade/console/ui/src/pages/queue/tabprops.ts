import type { QueueHealth } from '../../api/health';
import type { Queue } from '../../api/types';

export interface TabProps {
  queue: Queue;
}

export interface HealthTabProps extends TabProps {
  health: QueueHealth;
}
