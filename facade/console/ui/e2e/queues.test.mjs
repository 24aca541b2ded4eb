// The console with every kind of queue, against one service with real traffic.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { sqs } from './aws.mjs';
import { barriers } from './axe.mjs';
import { consume, findQueue, harmless, hasCounts, mixedTraffic, quickStates, send, sqsQueue, withDeadLetterQueue, withTopic } from './traffic.mjs';
import { until, world } from './world.mjs';

let w, page, go;
const crashes = [];
before(async () => {
  w = await world(quickStates);
  ({ page, go } = await w.open({ width: 1440 }));
  page.on('pageerror', (err) => crashes.push(err.message));
});
after(async () => {
  await w?.stop();
  assert.deepEqual(crashes, []);
});

const role = (kind, name, within = page) => within.getByRole(kind, { name, exact: true });
const button = (name, within) => role('button', name, within);
const dialog = () => page.getByRole('dialog');
const shows = (text, within = page) => within.getByText(text).filter({ visible: true }).first().waitFor();
const accessible = async () => assert.deepEqual(await barriers(page), []);
const equals = (read, expected) => until(JSON.stringify(expected), async () => {
  const actual = await read();
  return isDeepStrictEqual(actual, expected) || actual;
});
const tile = (label, value) => equals(() => page.locator('.tile', { hasText: label }).locator('dd').textContent(), value);
const rowCount = (n) => equals(() => page.locator('main tbody th').count(), n);
const groupPage = ({ queue, group }) => `/queues/${queue}/groups/${group}`;

async function choose(select, option, within) {
  await button(select, within).click();
  await page.getByRole('option', { name: option }).click();
}

async function confirm(action) {
  await button(action, dialog()).click();
  await dialog().waitFor({ state: 'detached' });
}

async function search(by, text) {
  await choose(/^Search by/, by);
  await role('searchbox', 'Search').fill(text);
  await page.keyboard.press('Enter');
}

async function exported(format) {
  await button(/^Export \d/).click();
  const [file] = await Promise.all([page.waitForEvent('download'), role('menuitem', `As ${format}`).click()]);
  return readFile(await file.path(), 'utf8');
}

test('the first steps use an SQS queue and an AWS SDK', async () => {
  await go('/');
  await shows('sqs.create_queue');
  for (const step of ['Create and continue', 'Send message', 'Receive message']) await button(step).click();
  await shows('Your first message was delivered');
  assert.ok((await w.api('/queues')).queues[0].sqs_attributes);
});

test('the overview is green only while its data is current', async (t) => {
  t.after(() => page.unrouteAll());
  await go('/');
  for (const endpoint of [/\/health/, /\/metrics/]) {
    await shows('No issues');
    await page.route(endpoint, (route) => route.fulfill({ status: 503, json: {} }));
    await page.keyboard.press('r');
    await shows('Queue health is unknown: metrics are unavailable');
    assert.equal(await page.locator('main .status-success').count(), 0);
    await page.unrouteAll();
    await page.keyboard.press('r');
  }
  await shows('No issues');
  await button(/Pause live/).click();
  await page.getByText('No issues').waitFor({ state: 'detached' });
});

describe('with mixed traffic', () => {
  let traffic;
  before(async () => {
    traffic = await mixedTraffic(w);
  });
  after(() => traffic?.stop());

  const attention = () => role('table', 'Needs attention').locator('tbody tr').evaluateAll((rows) => rows.map((r) => `${r.cells[0].textContent.trim()}: ${r.cells[1].textContent}`));
  const problems = ['Stuck: webhooks / readers', 'Blocked: postings / readers', 'Falling behind: thumbnails / readers', 'Dead letters: email-jobs-dlq / sqs'];

  test('the overview lists exactly the four groups that need attention', async () => {
    await go('/');
    await equals(attention, problems);
    await tile('Dead letters', '3');
    assert.doesNotMatch(await role('list', 'Recent activity').textContent(), /CreateQueue/);
    await accessible();
    await role('link', 'Queues').click();
    for (const name of harmless) await shows('Healthy', page.getByRole('row').filter({ has: role('link', name) }));
    await role('row', /email-jobs-dlq.*SQS DLQ/).waitFor();
    await role('link', 'long-job').click();
    await tile('In flight', '1');
    await tile('Backlog', '1');
  });

  test('an alarm previews the present, and firing adds a bell but no row', async () => {
    await go(`/queues/${traffic.dead.queue}`);
    await shows('No consumer is receiving');
    await button('Actions for Backlog').waitFor();
    await shows(/\/s in, [\d.]+\/s out, (no|1) consumer/);
    await accessible();
    await role('link', 'Alarms').click();
    await button('Create alarm').first().click();
    await shows(/would .*fire/i, dialog());

    // The metric's history arrives while the suggested threshold is selected. Typing must still replace it.
    let release;
    const selected = new Promise((done) => (release = done));
    await page.route(/stuck_for/, (route) => selected.then(() => route.continue()));
    await choose(/^Metric/, 'Time stuck');
    const threshold = role('textbox', 'Threshold');
    await threshold.click({ clickCount: 3 });
    release();
    await shows(/would .*fire/i, dialog());
    await page.unrouteAll({ behavior: 'wait' });
    await page.keyboard.type('12');
    assert.equal(await threshold.inputValue(), '12');

    await page.getByLabel('Duration (s)').fill('0');
    await shows('Would fire now for 1 consumer group.');
    await confirm('Create');
    await role('link', 'Overview').click();
    await role('img', /^Alarm firing/, role('row', /webhooks/)).waitFor();
    await equals(attention, problems);
    await role('link', 'Queues').click();
    await button('Stuck 1').waitFor();
  });

  test('a blocked group key is listed, searched, exported and unblocked', async () => {
    await traffic.stop();
    const { queue } = traffic.blocked;
    await go(groupPage(traffic.blocked));
    await role('row', /acct-42.*account is frozen.*≥ 4/).waitFor();
    await accessible();
    await button('Move to dead letters…').click();
    await confirm('Move to dead letters');
    await hasCounts(w, traffic.blocked, { dead_letters: 1 });

    await button('View backlog').click();
    await search('Group key', 'acct-42');
    await rowCount(4);
    assert.match(await exported('NDJSON'), /"group_key":"acct-42"/);
    assert.match(await exported('CSV'), /,acct-42,/);
    await button('Message 2').click();
    await button('Skip…').click();
    await confirm('Skip');
    await rowCount(3);

    await button('Message 3').click();
    await button('Send again…').click();
    await button('Send').click();
    await shows('1 message stored');
    assert.equal((await w.api(`/queues/${queue}/messages?order=newest&limit=1`)).messages[0].group_key, 'acct-42');
  });

  test('delayed messages are counted, also before a delete', async () => {
    await go(`/queues/${traffic.delayed.queue}?tab=messages`);
    await tile('Delayed', '120');
    await button('Show 120 delayed messages').click();
    await rowCount(100);
    await role('tab', 'Settings').click();
    await button('Delete…').click();
    await shows('0 stored messages, 120 delayed messages, 0 dead letters, 1 consumer group', dialog());
  });
});

test('a dead-letter queue is linked, readable and redriven to its source', async () => {
  const { source, dlq } = await withDeadLetterQueue(w, 'mail');
  await go('/dead-letters');
  await role('row', /^mail-dlq 3 /).waitFor();
  await go(`/queues/${source.queue}?tab=settings`);
  await page.getByLabel('Maximum receives').fill('9');
  await button('Save changes').click();
  await shows(/"maxReceiveCount":"?9/);
  await role('link', 'mail-dlq (3 from all sources)').click();
  await search('CEL expression', 'body.template == "welcome"');
  await rowCount(1);
  await button(/^Message \d/).click();
  assert.equal(await page.locator('pre.body').textContent(), '{\n  "template": "welcome",\n  "name": "Zoé"\n}');
  await role('tab', 'Attributes').click();
  await role('row', 'priority Number 7').waitFor();
  assert.equal(await page.getByText('AWS.Types').count(), 0);
  await accessible();
  await shows('Source queue');
  await go(`/queues/${source.queue}?tab=dead`);
  await rowCount(3);
  await search('CEL expression', 'body.template == "welcome"');
  await rowCount(1);
  await button('Redrive 1…').click();
  await shows('1 message will be moved');
  await confirm('Redrive');
  await hasCounts(w, dlq, { dead_letters: 2 });
  await go(`/queues/${dlq.queue}?tab=dead`);
  await rowCount(2);
  await accessible();
  await button('Redrive to source').click();
  await shows('2 messages will be moved');
  await confirm('Redrive');
  await hasCounts(w, source, { ready_messages: 3 });
  await hasCounts(w, dlq, { dead_letters: 0 });
});

test('the test consumer deletes nothing by default', async () => {
  const made = await sqsQueue(w, 'precious');
  await w.api(`/queues/${made.queue}`, { redrive_policy: 'enable', max_consume_count: 1 }, 'PATCH');
  await send(w, made, 1);
  const intact = { ready_messages: 1, in_flight_messages: 0, dead_letters: 0 };
  await go(`/queues/${made.queue}?tab=test`);
  await button('Automatic').click();
  await button('Receive and delete 5').waitFor();
  await page.reload();
  await button('Polling options').click();
  await page.getByLabel('Visibility timeout (s)').fill('300');
  for (const leave of [button('Stop and release'), role('tab', 'Alarms')]) {
    await button('Receive 5').click();
    assert.match(await page.locator('.taken > [data-fate=held]').textContent(), /Sent .*\d:\d\d.*Body size 7\sB.*\{"n":0\}/);
    await hasCounts(w, made, { in_flight_messages: 1 });
    await accessible();
    await leave.click();
    await hasCounts(w, made, intact);
  }
});

test('causes cover all dead letters, and a cause that is gone stops filtering', async () => {
  const made = await w.queueWithGroup('invoices', { redrive_policy: 'enable', max_consume_count: 1 });
  await send(w, made, 110);
  const fail = ({ body: { n } }) => ({ status: 'fail', reason: n < 7 ? `customer ${1250 + n} not found` : 'font missing' });
  for (let failed = 0; failed < 110; ) failed += await consume(w, made, 10, fail);
  await hasCounts(w, made, { dead_letters: 110 });
  const { messages: [oldest] } = await w.api(`/queues/${made.queue}/messages?source=dead_letters&order=oldest&limit=1`);
  await go(`/queues/${made.queue}?tab=dead&at=${oldest.sequence}`);
  await role('heading', `Dead letter ${oldest.dead.source_sequence}`).waitFor();
  await button('103 × font missing').click();
  await button('Redrive 103…').click();
  await shows('103 messages will be moved');
  await confirm('Redrive');
  await page.getByRole('button', { name: 'All causes', pressed: true }).waitFor();
  await rowCount(7);
  await accessible();
  await search('Body text or ID', 'absent');
  await shows('No matches');
  await role('searchbox', 'Search').fill('');
  await rowCount(7);
  assert.match(await exported('CSV'), /customer 1256 not found/);
  await button('7 × customer <n> not found').click();
  await button('Delete…').click();
  await shows('Delete 7 dead letters?');
  await page.getByLabel('To confirm').fill('delete');
  await confirm('Delete');
  await shows('No dead letters');
});

test('an SQS queue is created, connected to and sent to', async () => {
  await go('/queues');
  await button('Create queue').first().click();
  await role('heading', 'Create queue').waitFor();
  await page.keyboard.type('payments');
  assert.equal(await role('textbox', 'Name').inputValue(), 'payments');
  await role('radio', 'FIFO').check();
  await page.getByLabel('Visibility timeout (s)').fill('45');
  await accessible();
  await button('Create queue').click();
  const { y, height } = await button('Send').boundingBox();
  assert.ok(y + height < 900, `Send is at ${y}`);
  await role('textbox', 'Body').fill('plain "text"');
  await page.getByLabel('Group key').fill('a');
  await button('Send').click();
  await shows('1 message stored');
  assert.equal(await role('tab', 'Consumer groups').count(), 0);
  await button('Connect').click();
  await shows('sqs.delete_message');
  const copy = (what) => button(`Copy ${what}`).click().then(() => page.evaluate(() => navigator.clipboard.readText()));
  const QueueUrl = await copy('URL');
  const { Attributes } = await sqs(w.env, 'GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] });
  assert.deepEqual([Attributes.QueueArn, Attributes.VisibilityTimeout, Attributes.MessageRetentionPeriod], [await copy('ARN'), '45', '345600']);
  assert.equal((await sqs(w.env, 'ReceiveMessage', { QueueUrl, WaitTimeSeconds: 20 })).Messages[0].Body, 'plain "text"');
  await accessible();
});

test('a short retention does not block saving, an empty queue is followed, and its deletion is noticed', async (t) => {
  const made = await sqsQueue(w, 'brief', { MessageRetentionPeriod: '300' });
  await go(`/queues/${made.queue}?tab=settings`);
  assert.equal(await page.getByLabel('Retention period').inputValue(), '5');
  await page.getByLabel(/^Description/).fill('Five minutes');
  await button('Save changes').click();
  await shows('The queue was updated');

  t.after(() => page.setViewportSize({ width: 1440, height: 900 }));
  await page.setViewportSize({ width: 390, height: 844 });
  await go(`/queues/${made.queue}?tab=messages`);
  await button('Watch').click();
  await shows('No messages');
  await send(w, made, 1);
  const { y, height } = await role('row', /"n":0/).boundingBox();
  assert.ok(y + height < 844, `on a phone the first message is at ${y}`);
  await accessible();

  await w.api(`/queues/${made.queue}`, undefined, 'DELETE');
  await shows('This queue was deleted');
  assert.equal(await page.locator('#content button').count(), 0);
  await go('/');
  await shows('Queue deleted brief');
});

test('a filter and a target are created and edited', async () => {
  const target = await w.queueWithGroup('large-orders');
  const { id: queue } = await w.api('/queues', { name: 'orders' });
  await go(`/queues/${queue}?tab=groups`);
  await button('Create consumer groups').first().click();
  await page.getByLabel('Names').fill('large');
  await role('textbox', /^Filter/).fill('body.n > 0');
  await button('Queue').click();
  await choose(/^Target queue/, 'large-orders');
  await confirm('Create');
  await send(w, { queue }, 3);
  await hasCounts(w, target, { ready_messages: 2 });
  await button('Actions for large').click();
  await role('menuitem', 'Pause').waitFor();
  assert.equal(await role('menuitem', 'Test consumer').count(), 0);
  await go(groupPage(await findQueue(w, 'orders')));
  await shows(/Delivered2Filtered out1$/);
  await accessible();
  await button('Edit').click();
  await role('textbox', /^Filter/).fill('body.n > 5');
  await confirm('Save changes');
  await shows('body.n > 5');
});

test('a topic is shown with its subscriptions', async () => {
  await withTopic(w, 'signups');
  await go('/topics');
  await role('link', 'signups').click();
  await role('row', /signups-eu.*"region"/).waitFor();
  await role('tab', 'Publish').click();
  await shows('Publish a message to see what each subscription does');
});
