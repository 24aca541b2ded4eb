import { access } from './access';
import { cluster } from './cluster';
import { definitions } from './definitions';
import { delivery } from './delivery';
import { errors } from './errors';
import { frame } from './frame';
import { groups } from './groups';
import { messages as bodies } from './bodies';
import { health } from './health';
import { outcomes } from './outcomes';
import { project } from './project';
import { queues } from './queues';
import { signin } from './signin';
import { sqs } from './sqs';
import { subscriptions } from './subscriptions';
import { targets } from './targets';
import { topics } from './topics';

export const messages = { ...frame, ...access, ...signin, ...definitions, ...errors, ...queues, ...bodies, ...groups, ...health, ...sqs, ...targets, ...topics, ...subscriptions, ...delivery, ...outcomes, ...project, ...cluster } satisfies Record<string, readonly [en: string, fr: string]>;
