import { cluster } from './cluster';
import { definitions } from './definitions';
import { errors } from './errors';
import { frame } from './frame';
import { groups } from './groups';
import { messages as bodies } from './bodies';
import { project } from './project';
import { queues } from './queues';
import { signin } from './signin';

export const messages = { ...frame, ...signin, ...definitions, ...errors, ...queues, ...bodies, ...groups, ...project, ...cluster } satisfies Record<string, readonly [en: string, fr: string]>;
