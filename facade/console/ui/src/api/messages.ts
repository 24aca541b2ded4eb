import type { Request } from '../lib/code';
import { member, members } from '../lib/rawjson';
import { ApiError, json, send, type Options } from './http';
import type { AckResult, Delivery, Message, MessageHistory, MessageLocation } from './types';

// Bodies and attributes are cut out of the answers as they stand there.

function fields(text: string): Record<string, string> {
  return Object.fromEntries(members(text).map((m) => [m.key, text.slice(m.start, m.end)]));
}

function message(text: string): Message {
  const { body, attributes, ...rest } = fields(text);
  const known = Object.fromEntries(Object.entries(rest).map(([k, v]) => [k, JSON.parse(v) as unknown]));
  return { ...known, body: body ?? 'null', ...(attributes === undefined ? {} : { attributes }) } as Message;
}

export interface Page {
  messages: Message[];
  scanned: number;
  next?: string;
}

export interface Look {
  source?: string;
  group_id?: string;
  order?: string;
  from_sequence?: number;
  numbering?: string;
  from_time?: string;
  limit?: number;
  cursor?: string;
  label?: string;
  attribute?: string;
  text?: string;
  filter?: string;
  group_key?: string;
  cause?: string;
}

export function lookRequest(queue: string, look: Look): Request {
  return { method: 'GET', path: `/queues/${queue}/messages`, query: { ...look } };
}

/** peek looks at messages and consumes nothing. */
export async function peek(project: string, queue: string, look: Look, o?: Options): Promise<Page> {
  const text = await send(project, lookRequest(queue, look), o);
  const { messages: list = '[]', scanned = '0', next } = fields(text);
  return {
    messages: members(list).map((m) => message(list.slice(m.start, m.end))),
    scanned: Number(scanned),
    ...(next === undefined ? {} : { next: JSON.parse(next) as string }),
  };
}

export interface History {
  message: Message;
  groups: MessageHistory['groups'];
}

export async function history(project: string, queue: string, sequence: number, o?: Options): Promise<History> {
  const text = await send(project, { method: 'GET', path: `/queues/${queue}/messages/${sequence}`, query: { explain: 'true' } }, o);
  return { message: message(member(text, 'message') ?? '{}'), groups: JSON.parse(member(text, 'groups') ?? '[]') as MessageHistory['groups'] };
}

export type Location = Omit<MessageLocation, 'message'> & { message?: Message };

export const locateRequest = (queue: string, id: string, cursor?: string): Request => ({ method: 'GET', path: `/queues/${encodeURIComponent(queue)}/messages/by-id/${id}`, query: { cursor, explain: 'true' } });

/** locate finds a message in one queue by its ID. */
export async function locate(project: string, queue: string, id: string, cursor: string | undefined, o?: Options): Promise<Location> {
  const text = await send(project, locateRequest(queue, id, cursor), o);
  const found = member(text, 'message');
  return { ...(JSON.parse(text) as MessageLocation), message: found ? message(found) : undefined };
}

export interface Outgoing {
  body: string;
  attributes?: string;
  tags: string[];
  /** In seconds. Without it, the queue's delay applies. */
  delay?: number;
  /** In RFC 3339, instead of a delay. */
  at?: string;
  groupKey?: string;
}

/** outgoing writes the request for messages whose bodies are JSON texts. */
export function outgoing(queue: string, messages: Outgoing[], returnIds = false): Request {
  const one = (m: Outgoing) =>
    `{"body": ${m.body.trim()}` +
    (m.attributes ? `, "attributes": ${m.attributes.trim()}` : '') +
    (m.tags.length > 0 ? `, "tags": ${JSON.stringify(m.tags)}` : '') +
    (m.groupKey ? `, "group_key": ${JSON.stringify(m.groupKey)}` : '') +
    (m.delay !== undefined ? `, "delay_time": ${Math.round(m.delay * 1000)}` : '') +
    (m.at ? `, "deliver_at": "${m.at}"` : '') +
    '}';
  return { method: 'POST', path: `/queues/${queue}/messages`, body: `{"messages": [${messages.map(one).join(', ')}]${returnIds ? ', "return_id": true' : ''}}` };
}

interface SendResult {
  messages: { state: number; error: string | null; id?: string }[];
}

/** store sends messages; key makes a repetition harmless. */
export function store(project: string, r: Request, key: string): Promise<SendResult> {
  return json(project, r, { headers: { 'Idempotency-Key': key } });
}

export interface Consume {
  group: string;
  dead: boolean;
  most: number;
  wait: number;
  ackWait: number;
}

/** consumeRequest receives with the group's own tag filter, and does not fix one for its real consumers. A timeout is no failed attempt. */
export function consumeRequest(queue: string, c: Consume): Request {
  return {
    method: 'GET',
    path: `/queues/${queue}/groups/${c.group}/${c.dead ? 'deadletters' : 'messages'}`,
    query: { max_msgs: c.most, time_wait: c.wait, ack_wait: c.ackWait, on_timeout: 'release', include: 'meta', tag_type: c.dead ? undefined : 'group' },
  };
}

export async function consume(project: string, queue: string, c: Consume, o?: Options): Promise<Delivery[]> {
  const text = await send(project, consumeRequest(queue, c), o);
  return members(text).map((m) => {
    const { message: inner = '{}', handler = '""', meta } = fields(text.slice(m.start, m.end));
    const { body = 'null', attributes, tags, group_key: key } = fields(inner);
    return {
      handler: JSON.parse(handler) as string,
      body,
      tags: tags ? (JSON.parse(tags) as string[]) : [],
      ...(attributes === undefined ? {} : { attributes }),
      ...(key === undefined ? {} : { group_key: JSON.parse(key) as string }),
      ...(meta === undefined ? {} : { meta: JSON.parse(meta) as NonNullable<Delivery['meta']> }),
    };
  });
}

export type AckStatus = 'success' | 'fail' | 'release';

export function ackRequest(queue: string, group: string, dead: boolean, handlers: string[], status: AckStatus, delay?: number): Request {
  const message = handlers.map((handler) => ({ handler, status, delay }));
  return { method: 'POST', path: `/queues/${queue}/groups/${group}/${dead ? 'deadletters/' : ''}ack`, body: JSON.stringify({ message, independent: true }) };
}

/** settleEach acknowledges, and returns for each handler why it had no effect, or undefined. */
export async function settleEach(project: string, r: Request, o?: Options): Promise<(ApiError | undefined)[]> {
  const { results = [] } = await json<AckResult>(project, r, o);
  return results.map((one) => (one.status === 'fail' ? new ApiError(200, one.error_code ?? '', one.error_msg ?? '', '') : undefined));
}

/** settle acknowledges, and fails with the first reason why a handler had no effect. */
export async function settle(project: string, r: Request, o?: Options): Promise<void> {
  const refused = (await settleEach(project, r, o)).find(Boolean);
  if (refused) throw refused;
}
