// Queues and topics in the states that several tests look at.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { GroupList, HealthReport, Queue } from '../src/api/types';
import { sqs } from './aws.mjs';
import { until, type World } from './world.mjs';

type Client = Pick<World, 'api' | 'env'>;

export const create = async (w: Client, path: string, body: object) => (await w.api<{ id: string }>(path, body)).id;
export const groupsOf = async (w: Client, queue: string) => (await w.api<GroupList>(`/queues/${queue}/groups`)).groups;
export const healthOf = async (w: Client, queue: string) => (await w.api<HealthReport>(`/health?queue_id=${queue}`)).groups;

export function send(w: Client, queue: string, count: number, fields = {}) {
  return w.api(`/queues/${queue}/bulk/messages`, { messages: Array.from({ length: count }, (_, n) => ({ body: `m${n + 1}`, ...fields })) });
}

/** take receives messages for an hour, and settles them if an outcome is given. */
export async function take(w: Client, queue: string, group: string, count: number, outcome?: { status: string; reason?: string }) {
  const path = `/queues/${queue}/groups/${group}`;
  for (let left = count; left > 0; ) {
    const received = await w.api<{ handler: string }[]>(`${path}/messages?max_msgs=${Math.min(left, 10)}&time_wait=5&ack_wait=3600`);
    if (outcome && received.length > 0) await w.api(`${path}/ack`, { independent: true, message: received.map(({ handler }) => ({ handler, ...outcome })) });
    left -= received.length;
  }
}

/** brokenWebhook answers every request with a status until the test ends, and returns its URL on loopback. */
export async function brokenWebhook(status: number) {
  const server = createServer((request, response) => request.resume().on('end', () => response.writeHead(status).end()));
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** withDeadLetter creates an SQS queue and NAME-dlq, which holds one of its messages. */
export async function withDeadLetter(w: Client, name: string) {
  const describe = (id: string) => w.api<Queue>(`/queues/${id}?include_sqs=true`);
  const dlq = await create(w, '/sqs-queues', { name: `${name}-dlq` });
  const source = await create(w, '/sqs-queues', { name, attributes: { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: (await describe(dlq)).sqs_arn, maxReceiveCount: 1 }) } });
  const QueueUrl = (await describe(source)).sqs_url;
  await sqs(w.env, 'SendMessage', { QueueUrl, MessageBody: 'poison' });
  await until('the dead letter', async () => {
    await sqs(w.env, 'ReceiveMessage', { QueueUrl, VisibilityTimeout: 1, WaitTimeSeconds: 2 });
    return (await healthOf(w, dlq))[0]?.dead_letters === 1;
  });
  return { source, dlq };
}

/** limit changes the quotas of the project as an operator. */
export async function limit(w: World, limits: object) {
  const { page, go, close } = await w.open({ user: 'operator' });
  await go('/settings');
  const status = await page.evaluate(
    async ([id, body]) => (await fetch(`/admin/v1/projects/${id}`, { method: 'PATCH', headers: { 'Content-Type': 'application/json' }, body })).status,
    [w.env.DMS_PROJECT_ID, JSON.stringify({ limits })],
  );
  await close();
  if (status !== 200) throw new Error(`changing the limits: ${status}`);
}
