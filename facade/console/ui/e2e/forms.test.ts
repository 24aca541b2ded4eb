// A form sends what was typed, or marks the field and says why.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AccessKey, Alarm, GroupList, ProjectList, QueueList } from '../src/api/types';
import { sqs } from './aws.mjs';
import { barriers } from './axe.mjs';
import { screen, type Screen } from './screen';
import { until, world, type Visitor, type World } from './world.mjs';

let w: World;
let s: Screen;
let go: Visitor['go'];
const crashes: string[] = [];

beforeAll(async () => {
  w = await world();
  const visitor = await w.open({ user: 'operator', width: 1440 });
  [s, go] = [screen(visitor.page), visitor.go];
  s.page.on('pageerror', (err) => crashes.push(err.message));
});

afterAll(async () => {
  await w?.stop();
  expect(crashes).toEqual([]);
});

type Received = { Messages?: { Body: string; MessageAttributes?: object }[] };

const queueNamed = async (name: string) => (await w.api<QueueList>('/queues')).queues.find((q) => q.name === name);
const groupsOf = async (queue: string) => (await w.api<GroupList>(`/queues/${queue}/groups`)).groups;
const stored = async (queue: string) => (await w.api<{ messages: { body: unknown }[] }>(`/queues/${queue}/messages`)).messages.map((m) => m.body);
const keysNamed = async (description: string) => (await w.api<{ access_keys: AccessKey[] }>('/access-keys')).access_keys.filter((k) => k.description === description);

async function sqsQueue(name: string, Attributes = {}) {
  const { QueueUrl } = await sqs<{ QueueUrl: string }>(w.env, 'CreateQueue', { QueueName: name, Attributes });
  const arn = (await sqs<{ Attributes: { QueueArn: string } }>(w.env, 'GetQueueAttributes', { QueueUrl, AttributeNames: ['QueueArn'] })).Attributes.QueueArn;
  return { QueueUrl, id: (await queueNamed(name))!.id, arn };
}

/** blocks checks that a button is disabled, and that the page shows the reason which describes it. */
async function blocks(button: string | RegExp, reason: string, on = s) {
  const found = on.role('button', button).last();
  await on.shows(reason, on.page.locator(`[id="${await found.getAttribute('aria-describedby')}"]`));
  expect(await found.isDisabled()).toBe(true);
}

/** rejects types a text into a field, which must then be marked with the reason, and block the button. */
async function rejects(label: string | RegExp, text: string, reason: string | RegExp, button: string | RegExp, on = s, marked = 'Correct the marked fields.') {
  await on.fill(label, text);
  await on.shows(reason);
  expect(await on.role('textbox', label).last().getAttribute('aria-invalid')).toBe('true');
  await blocks(button, marked, on);
}

/** endpoint serves a webhook on loopback until the test ends. */
async function endpoint() {
  const requests: { signature: unknown; body: string }[] = [];
  const server = createServer((request, response) => void request.toArray().then((parts) => (requests.push({ signature: request.headers['webhook-signature'], body: parts.join('') }), response.end())));
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`, requests };
}

test('Send marks duplicate, unnamed and invalid attributes, and so does the service', async () => {
  const { QueueUrl, id } = await sqsQueue('typed');
  await go(`/queues/${id}?tab=test`);
  await s.click('More options');
  await s.click('Add attribute');
  await s.fill('Value', 'abc');
  await rejects('Name', '', 'Enter a name.', 'Send');
  await rejects('Name', 'a b', 'Use letters, digits', 'Send');
  await s.fill('Name', 'n');
  await s.choose(/^Type/, 'Number');
  await rejects('Value', 'abc', 'Enter a number like', 'Send');
  await s.fill('Value', '007');
  await s.click('Add attribute');
  await rejects('Name', 'n', 'Another attribute has this name.', 'Send');
  expect(await barriers(s.page)).toEqual([]);
  await s.fill('Name', 's');
  await s.fill('Value', 'abc');
  await s.click('Send');
  await s.shows('1 message stored');
  const { Messages } = await sqs<Received>(w.env, 'ReceiveMessage', { QueueUrl, WaitTimeSeconds: 20, MessageAttributeNames: ['All'] });
  expect(Messages![0]!.MessageAttributes).toEqual({ n: { DataType: 'Number', StringValue: '007' }, s: { DataType: 'String', StringValue: 'abc' } });

  const post = (queue: string, attributes: string) => w.api(`/queues/${queue}/messages`, `{"messages": [{"body": "x", "attributes": ${attributes}}]}`);
  for (const attributes of ['{"a": 1, "a": 2}', '{"": 1}', '{"a b": 1}', '{"n": "abc", "AWS.Types": {"n": "Number"}}']) await expect(post(id, attributes)).rejects.toThrow(/: 400 .*attribute/);
  await expect(sqs(w.env, 'SendMessage', { QueueUrl, MessageBody: 'x', MessageAttributes: { n: { DataType: 'Number', StringValue: 'abc' } } })).rejects.toThrow('value to number');
  expect(await stored(id)).toHaveLength(1);
  await post((await w.queueWithGroup('free')).queue, '{"a b": ""}');
});

test('a dead letter is sent again to its source, and a message without a source is redriven to a chosen queue', async () => {
  const dlq = await sqsQueue('jobs-dlq');
  const source = await sqsQueue('jobs', { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: dlq.arn, maxReceiveCount: 1 }) });
  await sqs(w.env, 'SendMessage', { QueueUrl: source.QueueUrl, MessageBody: 'failed' });
  await until('a dead letter', async () => (await sqs(w.env, 'ReceiveMessage', { QueueUrl: source.QueueUrl, VisibilityTimeout: 1, WaitTimeSeconds: 1 }), (await stored(dlq.id)).length === 1));
  for (const path of [`/queues/${dlq.id}?tab=messages&at=1`, `/queues/${source.id}?tab=dead&at=1&in=${dlq.id}`]) {
    await go(path);
    await s.click('Send again…');
    await s.role('heading', 'Send').waitFor();
    expect(s.page.url()).toContain(source.id);
    await s.click('Send');
    await s.shows('1 message stored');
  }
  expect(await stored(dlq.id)).toEqual(['failed']);

  await go(`/queues/${dlq.id}?tab=test`);
  await s.shows('This is a dead-letter queue.');
  await s.fill('Body', 'stray');
  await s.click('Send');
  await s.shows('1 message stored');
  const { queue } = await w.queueWithGroup('rescued');
  await s.click(/[Rr]edrive/);
  await s.role('radio', /^Another queue/).check();
  await blocks('Redrive', 'Choose a queue first.');
  await s.choose(/^Queue/, 'rescued');
  await s.shows('1 message will be moved');
  await s.role('checkbox', /^Also move messages/).check();
  await rejects(/^Rate limit/, '-1', 'from 0 to 10,000', 'Redrive');
  await s.fill(/^Rate limit/, '');
  await s.confirm('Redrive');
  await until('both messages', async () => (await stored(queue)).length === 2);
});

test('an alarm gets a generated secret, keeps it in an edit, and calls a webhook on loopback', async () => {
  const { url, requests } = await endpoint();
  await go('/alarms');
  await s.click('Create alarm');
  await s.fill('Name', 'called');
  await rejects('Threshold', 'Infinity', 'Enter a number.', 'Create');
  await s.fill('Threshold', '1,000');
  await s.fill(/^Webhook/, url);
  expect(await s.role('textbox', 'Signing secret').inputValue()).toMatch(/^whsec_/);
  await rejects('Signing secret', 'short', 'Enter 16 to 256 characters.', 'Create');
  await s.fill('Signing secret', '');
  await s.click('Generate');
  await s.confirm('Create');
  const [alarm] = (await w.api<{ alarms: Alarm[] }>('/alarms')).alarms;
  expect(alarm).toMatchObject({ name: 'called', threshold: 1000 });
  await s.click('Actions for called');
  await s.role('menuitem', /^Edit/).click();
  await s.shows('Leave empty to keep the current secret.');
  await s.confirm('Save changes');
  await w.api(`/alarms/${alarm!.id}/test`, undefined, 'POST');
  await until('the notification', () => requests.length > 0);
  expect(requests[0]!.signature).toMatch(/^v1,/);
});

test('Send and the test consumer say why a number is rejected', async () => {
  const { queue } = await w.queueWithGroup('numbers');
  await go(`/queues/${queue}?tab=test`);
  await s.click('More options');
  await rejects('Copies', '20', 'Enter a whole number from 1 to 10.', 'Send');
  await rejects('Message count', '2,000', 'Enter a whole number from 1 to 1,000.', /^Receive/);
  await s.fill('Message count', '2');
  await s.click('Polling options');
  await rejects('Visibility timeout (s)', '5', 'Enter a whole number from 15 to 300.', /^Receive/);
});

test('a redrive by cause across groups asks for a group', async () => {
  const { queue } = await w.queueWithGroup('causes', { redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${queue}/groups`, { groups: [{ name: 'others' }] });
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 1 }] });
  for (const { id } of await groupsOf(queue)) {
    const [{ handler }] = await w.api<[{ handler: string }]>(`/queues/${queue}/groups/${id}/messages?time_wait=20`);
    await w.api(`/queues/${queue}/groups/${id}/ack`, { message: [{ handler, status: 'fail', reason: 'no account' }] });
  }
  await go(`/queues/${queue}?tab=dead`);
  await s.click('2 × no account');
  await s.shows('Choose a consumer group first.');
  expect(await s.role('button', 'Redrive 2…').isDisabled()).toBe(true);
  await s.choose(/^Consumer group/, /^others/);
  await s.click('Redrive 1…');
  await s.shows('1 message will be moved.');
});

test('a button that needs a permission names it', async () => {
  const viewer = await w.open({ user: 'viewer' });
  onTestFinished(viewer.close);
  await viewer.go('/queues');
  const { role, shows } = screen(viewer.page);
  await role('heading', /^Queues/).waitFor();
  await role('button', 'Create queue').focus();
  await shows('The “manage” permission is required.');
});

test('a key can have a prefix and all permissions, is created once despite a lost answer, and its secret stays on screen', async () => {
  await go('/access-keys');
  await s.click('Create access key');
  await s.fill('Description', 'once');
  await rejects('Expiry (days)', '9999999', 'Enter a number from 0.001 to 3,650.', 'Create');
  await s.fill('Expiry (days)', '30');
  await s.role('radio', 'Selected queues').check();
  await blocks('Create', 'Choose a queue, or enter a prefix or an ARN.');
  await rejects('Name prefixes', 'pay*ments', 'is not the start of a name', 'Create');
  await s.fill('Name prefixes', 'payments*, topic:payments*');
  await s.click(/^Permissions/, s.dialog);
  for (const permission of ['observe', 'consume', 'inspect', 'manage']) await s.role('option', permission).click();
  await s.click(/^Permissions/, s.dialog);

  await s.page.route(/\/access-keys$/, async (route) => (route.request().method() === 'POST' ? route.fetch().then(() => route.abort()) : route.continue()));
  await s.click('Create', s.dialog);
  await until('the first attempt', async () => (await keysNamed('once')).length === 1);
  await s.shows(/not respond|reach|network/i, s.dialog);
  await s.page.unrouteAll({ behavior: 'wait' });
  await s.click('Create', s.dialog);
  await s.shows('The secret is shown once');
  const keys = await keysNamed('once');
  expect(keys.map((k) => k.queues.map((q) => [q.queue_id, q.permissions.length]))).toEqual([[['payments*', 5], ['topic:payments*', 5]]]);

  await s.role('button', 'I have saved it').focus();
  await s.page.keyboard.press('Escape');
  await s.page.mouse.click(5, 450);
  const [id, secret] = await s.dialog.locator('.copy-inline > span:not([role])').allTextContents();
  expect(id).toBe(keys[0]!.id);
  await sqs({ ...w.env, AWS_ACCESS_KEY_ID: id!, AWS_SECRET_ACCESS_KEY: secret! }, 'ListQueues', {});
  await s.confirm('I have saved it');
});

test('in French on a phone, a project needs a name and takes 1,5 GiB', async () => {
  const phone = await w.open({ user: 'operator', locale: 'fr', width: 390 });
  onTestFinished(phone.close);
  const fr = screen(phone.page);
  await phone.go('/admin/projects');
  await fr.click('Créer un projet');
  await blocks('Créer', 'Saisissez un nom.', fr);
  await fr.fill('Nom', 'décimal');
  await rejects('Gio conservés', 'Infinity', /Saisissez un nombre de 0,001 à 8\s000\s000\./, 'Créer', fr, 'Corrigez les champs signalés.');
  expect(await fr.page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(390);
  expect(await barriers(fr.page)).toEqual([]);
  await fr.fill('Gio conservés', '1,5');
  await fr.click('Créer', fr.dialog);
  await fr.click('Je l’ai enregistré');
  const { projects } = await fr.page.evaluate(async () => (await (await fetch('/admin/v1/projects')).json()) as ProjectList);
  expect(projects.find((p) => p.name === 'décimal')?.limits.stored_bytes).toBe(1.5 * 1024 ** 3);
});

test('a new queue keeps its retention between SQS and REST', async () => {
  await go('/queues/create');
  await s.fill('Name', 'kept');
  await s.fill(/^Retention/, '90');
  await s.choose(/^Unit/, /minutes/i);
  await s.role('radio', /^REST/).check();
  await s.shows('A REST queue needs a whole number of hours.');
  await s.role('radio', /^SQS/).check();
  await s.fill(/^Retention/, '120');
  await s.role('radio', /^REST/).check();
  await s.click('Create queue');
  await s.role('heading', 'kept').waitFor();
  expect((await queueNamed('kept'))?.reservation).toBe(120);
});

test('settings that delete messages are saved only after a dialog that counts them', async () => {
  const { queue, group } = await w.queueWithGroup('trimmed');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 'a' }, { body: 'b' }, { body: 'c' }] });
  await w.api(`/queues/${queue}/groups/${group}/messages/1/skip`, {});
  await go(`/queues/${queue}?tab=settings`);
  await s.fill(/^Retention/, '1');
  await s.role('checkbox', /^Delete consumed messages/).check();
  await s.click('Save changes');
  await s.shows(/^Messages older than .* Up to 0 of 3 messages/, s.dialog);
  await s.shows(/have acknowledged .* Up to 1 of 3 messages/, s.dialog);
  expect(await barriers(s.page)).toEqual([]);
  await s.confirm('Cancel');
  expect((await queueNamed('trimmed'))?.reservation).toBe(3 * 1440);
  await s.click('Save changes');
  await s.shows('Up to 1 of 3 messages', s.dialog);
  await s.confirm('Save changes');
  await s.shows('The queue was updated');
  expect(await queueNamed('trimmed')).toMatchObject({ reservation: 1440, keep: 'until_consumed' });
});

test("a subscription's dead-letter queue can be removed, and a webhook can get only the body", async () => {
  const { url, requests } = await endpoint();
  await w.api('/definitions', { queues: ['inbox', 'lost'], topics: [{ name: 'news', subscriptions: [{ queue: 'inbox', dead_letter_queue: 'lost' }] }] });
  const topic = (await queueNamed('topic:news'))!.id;
  expect((await groupsOf(topic))[0]!.target?.dead_letter_queue_name).toBe('lost');
  await go(`/queues/${topic}`);
  await s.click('Actions for inbox');
  await s.role('menuitem', 'Edit filter and target…').click();
  await blocks('Save changes', 'Nothing has changed.');
  await s.choose(/^Dead-letter queue/, 'None');
  await s.confirm('Save changes');
  expect((await groupsOf(topic))[0]!.target?.dead_letter_queue_name).toBeUndefined();

  await s.click('Add webhook');
  await s.fill('Name', 'hook');
  await blocks('Create', 'Enter a URL.');
  await s.fill('URL', url);
  await s.role('checkbox', /^Post only the body/).check();
  await s.confirm('Create');
  await w.api(`/queues/${topic}/messages`, { messages: [{ body: 'just this' }] });
  await until('the request', () => requests.length > 0);
  expect(requests[0]!.body).toBe('just this');
});

test('a ticked queue that the filter hides is not deleted', async () => {
  for (const name of ['tick-hidden', 'tick-shown']) await w.api('/queues', { name });
  await go('/queues?find=tick');
  for (const name of [/tick-hidden/, /tick-shown/]) await s.role('checkbox', name).check();
  await s.page.locator('[data-filter] input').fill('tick-shown');
  await s.click(/^Delete 1/);
  await blocks('Delete', 'Type the confirmation first.');
  await s.fill(/^To confirm/, 'tick-shown');
  await s.confirm('Delete');
  expect([(await queueNamed('tick-hidden'))?.name, await queueNamed('tick-shown')]).toEqual(['tick-hidden', undefined]);
});

test('an import adopts objects without an owner, and those of another file', async () => {
  await w.api('/queues', { name: 'orphan' });
  const importAs = async (owner: string) => {
    await go('/queues');
    await s.click('More');
    await s.role('menuitem', 'Import definitions…').click();
    await blocks('Import', 'Choose a file.');
    await s.dialog.locator('input[type=file]').setInputFiles({ name: 'd.yaml', mimeType: 'application/yaml', buffer: Buffer.from(`{owner: ${owner}, queues: [orphan]}`) });
  };
  const planOf = (owner: string) => w.api<{ warnings: string[] }>('/definitions?dry_run=true', { owner, queues: ['orphan'] });
  await importAs('first');
  await s.shows('has no owner');
  await s.role('checkbox', /^Adopt existing objects/).check();
  await s.shows(/^adopt /, s.dialog);
  await s.confirm('Import');
  expect((await planOf('first')).warnings).toEqual([]);

  await importAs('second');
  await s.shows('belongs to "first"');
  await s.role('checkbox', /^Adopt existing objects/).check();
  await s.fill('Present owner', 'first');
  await blocks('Import', 'Validate the file with this owner first.');
  await s.click('Validate');
  await s.confirm('Import');
  await expect(planOf('first')).rejects.toThrow('second');
});
