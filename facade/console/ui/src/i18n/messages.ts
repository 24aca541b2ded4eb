import { cluster } from './cluster';
import { definitions } from './definitions';
import { errors } from './errors';
import { frame } from './frame';
import { groups } from './groups';
import { messages as bodies } from './bodies';
import { health } from './health';
import { project } from './project';
import { queues } from './queues';
import { signin } from './signin';
import { sqs } from './sqs';
import { targets } from './targets';

export const messages = { ...frame, ...signin, ...definitions, ...errors, ...queues, ...bodies, ...groups, ...health, ...sqs, ...targets, ...project, ...cluster } satisfies Record<string, readonly [en: string, fr: string]>;
