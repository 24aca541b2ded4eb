// What the console does with figures, tags and bodies beyond what it has to (acceptance.test.mjs). "make console-soak" runs these, too.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { until, world } from './world.mjs';

let w;
before(async () => {
  w = await world();
}, { timeout: 180_000 });
after(() => w?.stop());

const slow = { timeout: 120_000 };

test('the list of queues has tags to find them by, and the last hour of those that are shown', slow, async () => {
  const { queue: tagged } = await w.queueWithGroup('tagged');
  const { queue: other } = await w.queueWithGroup('untagged');
  await w.api(`/queue/${tagged}/tags`, { tag: { key: 'env', value: 'prod' } });
  const { page, complaints, go, close } = await w.open({ width: 1440 });
  const asked = [];
  await page.route(/\/metrics\?.*queues=/, async (route) => {
    const url = new URL(route.request().url());
    const queues = url.searchParams.get('queues').split(',');
    asked.push(queues);
    const answer = await route.fetch();
    assert.equal(answer.status(), 200);
    const { from, to, step } = await answer.json();
    const points = [3, null, 12, 7].map((value, i) => ({ timestamp: from + i, value }));
    await route.fulfill({ response: answer, json: { from, to, step, series: queues.filter((q) => q === tagged).map((queue_id) => ({ metric: 'available_messages', unit: 'count', queue_id, group_id: 'g', points })) } });
  });
  await go('/queues');
  const row = page.getByRole('row', { name: /tagged.*env=prod/ });
  await row.getByRole('img', { name: 'Backlog in the last hour: latest 7, peak 12' }).waitFor();
  assert.deepEqual(asked.map((q) => q.toSorted()), [[tagged, other].toSorted()]); // one request for all that are shown
  await page.getByRole('group', { name: 'Quick filters' }).getByRole('button', { name: 'env=prod 1' }).click();
  await until('the other one is gone', async () => (await page.getByRole('row', { name: /untagged/ }).count()) === 0);
  await row.waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

/** measured gives a page figures that take hours to come about: what waits is low, but for an hour in the middle. */
async function measured(page, queue, group) {
  await page.route(/\/metrics\?.*metric=/, async (route) => {
    const answer = await route.fetch();
    const body = await answer.json();
    const metrics = new URL(route.request().url()).searchParams.get('metric').split(',');
    const at = Array.from({ length: Math.floor((body.to - body.from) / 1000 / body.step) }, (_, i) => body.from + i * body.step * 1000);
    const middle = (t) => body.to - body.from > 3_600_000 && Math.abs(t - (body.from + body.to) / 2) < (body.to - body.from) / 24;
    body.series = metrics.filter((m) => m !== 'produced_messages' && m !== 'stored_bytes').map((metric) => ({ metric, unit: 'count', queue_id: queue, group_id: group, points: at.map((timestamp) => ({ timestamp, value: metric === 'oldest_message_age' ? 3100 : middle(timestamp) ? 900 : 20 })) }));
    await route.fulfill({ response: answer, json: body });
  });
}

test('a body in Protobuf has numbers, and names once a file of types is chosen', slow, async () => {
  const { queue } = await w.queueWithGroup('protobuf');
  // As protoc writes them: type old.Old with a group and an extension, and a message of it.
  const types = Buffer.from('CosBCglvbGQucHJvdG8SA29sZCJZCgNPbGQSIQoEcGFydBgBIAEoCjINLm9sZC5PbGQuUGFydFIEcGFydBISCgRub3RlGAMgASgJUgRub3RlGhQKBFBhcnQSDAoBbhgCIAEoBVIBbioFCGQQyQE6HgoFZXh0cmESCC5vbGQuT2xkGGQgASgJUgVleHRyYQ==', 'base64');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 'CxAHDBoBeKIGBG1vcmU=' }, { body: Buffer.from('CxAHDBoBeKIGBG1vcmU=', 'base64').subarray(0, 13).toString('base64') }] });
  const { page, complaints, go, close } = await w.open({ width: 1440 });
  const says = (want) => until(want, async () => { const text = (await page.locator('pre.body').allTextContents()).join(); return text.includes(want) || text; });
  await go(`/queues/${queue}/messages/1`);
  await page.getByRole('button', { name: 'Decoded', exact: true }).click();
  await says('"1 (group)": {');
  const choose = page.locator('input[type=file]');
  await choose.setInputFiles({ name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('no types') });
  await page.getByText('notes.txt is not a Protobuf descriptor file.').waitFor();
  await choose.setInputFiles({ name: 'types.bin', mimeType: 'application/octet-stream', buffer: types });
  await says('"[old.extra]": "more"');
  await page.reload();
  await page.getByRole('button', { name: 'Decoded', exact: true }).click();
  await says('"[old.extra]": "more"'); // it is remembered
  await go(`/queues/${queue}/messages/2`);
  await page.getByRole('button', { name: 'Decoded', exact: true }).click();
  await page.getByText(/Invalid Protobuf at byte \d+ of 13/).waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

test('a peak is enlarged by dragging over it, and there is a way back', slow, async () => {
  const { queue, group } = await w.queueWithGroup('peak');
  const { page, complaints, go, close } = await w.open({ width: 1440 });
  await measured(page, queue, group);
  await go(`/queues/${queue}?range=6h`);
  const chart = page.locator('.chart .u-over').first();
  await chart.scrollIntoViewIfNeeded();
  const box = await chart.boundingBox();
  await page.mouse.move(box.x + box.width * 0.4, box.y + 50);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * 0.6, box.y + 60, { steps: 5 });
  await page.mouse.up();
  await page.waitForURL(/from=.*to=/);
  const minutes = async (want) => {
    await page.getByRole('button', { name: 'Actions for Backlog' }).click();
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('menuitem', { name: 'Export as CSV' }).click()]);
    const at = (await readFile(await file.path(), 'utf8')).trim().split('\n').slice(1).map((line) => Date.parse(line.split(',')[0]) / 60_000);
    const shown = at.length * (at[1] - at[0]);
    return Math.abs(shown - want) < 5 || shown;
  };
  await until('a fifth of six hours', () => minutes(72));
  await page.getByLabel('From', { exact: true }).waitFor();
  await page.goBack();
  await until('six hours', () => minutes(360));
  await page.goForward();
  await page.getByRole('button', { name: 'Back to 6h' }).click();
  await page.getByLabel('From', { exact: true }).waitFor({ state: 'detached' });
  assert.match(page.url(), /range=6h/);
  assert.deepEqual(complaints, []);
  await close();
});

test('an alarm begins at a chart, and says how often it would have fired', slow, async () => {
  const { queue, group } = await w.queueWithGroup('alarmed');
  const { page, complaints, go, close } = await w.open({ width: 1440 });
  await measured(page, queue, group);
  await go(`/queues/${queue}`);
  await page.getByRole('button', { name: 'Actions for Backlog' }).click();
  await page.getByRole('menuitem', { name: 'Add alarm' }).click();
  const dialog = page.getByRole('dialog');
  const line = dialog.getByRole('slider', { name: 'Threshold' });
  await dialog.getByText('it would not have fired').waitFor(); // it is proposed above what was measured
  assert.match(await dialog.getByLabel('Name').inputValue(), /^alarmed: Backlog > 1,\d00$/);
  await dialog.getByText('no notification is sent').waitFor();
  const box = await line.boundingBox();
  await page.mouse.move(box.x + 200, box.y);
  await page.mouse.down();
  await page.mouse.move(box.x + 200, box.y + 45, { steps: 4 });
  await page.mouse.up();
  await dialog.getByText('it would have fired once.').waitFor();
  const dragged = Number(await dialog.getByLabel('Threshold', { exact: true }).and(page.locator('input')).inputValue());
  assert.ok(dragged > 20 && dragged < 900, `dragged to ${dragged}`);
  await dialog.getByLabel('Threshold', { exact: true }).and(page.locator('input')).fill('10');
  await dialog.getByText('Would fire now for 1 consumer group').waitFor();
  await dialog.getByRole('button', { name: /Consumer group/ }).click();
  await page.getByRole('option', { name: 'readers' }).click();
  await dialog.getByRole('button', { name: 'Create', exact: true }).click();
  await dialog.waitFor({ state: 'detached' });
  const [made] = (await w.api('/alarms')).alarms;
  assert.deepEqual([made.metric, made.threshold, made.queue_id, made.group_id], ['available_messages', 10, queue, group]);
  assert.deepEqual(complaints, []);
  await close();
});

test('the reference shows what a call takes and answers, and sends a GET', slow, async () => {
  const { queue } = await w.queueWithGroup('referred');
  const { page, complaints, go, close } = await w.open();
  await go('/api');
  await page.getByPlaceholder('Find an operation').fill('listGroups');
  const call = page.locator('details.call').first();
  await call.locator('summary').click();
  await call.getByText('include_deadletter', { exact: true }).first().waitFor();
  await call.getByRole('region', { name: 'Response 200' }).getByText(/"groups"/).waitFor();
  await call.getByRole('button', { name: /queue_id/ }).click();
  await page.getByRole('option', { name: 'referred' }).click();
  await call.locator('.code pre', { hasText: `/queues/${queue}/groups` }).first().waitFor();
  await call.getByRole('button', { name: 'Send request' }).click();
  await call.locator('pre.body', { hasText: '"readers"' }).waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

test('the palette finds groups, and a redrive by the name of its queue', slow, async () => {
  const { queue, group } = await w.queueWithGroup('failing-one', { redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 1 }] });
  const [{ handler }] = await w.api(`/queues/${queue}/groups/${group}/messages?max_msgs=1&time_wait=5`);
  await w.api(`/queues/${queue}/groups/${group}/ack`, { message: [{ handler, status: 'fail' }] });
  const { page, complaints, go, close } = await w.open();
  await go('/queues');
  await page.getByRole('button', { name: /Live\. Pause/ }).waitFor();
  await page.getByRole('row', { name: /failing-one.*Dead letters/ }).waitFor();
  const find = async (text, option) => {
    await page.keyboard.press('Control+K');
    await page.keyboard.type(text);
    await page.getByRole('option', { name: option }).first().waitFor();
    await page.keyboard.press('Enter');
  };
  await find('failing-one / read', /^failing-one \/ readers/);
  await page.getByRole('heading', { name: 'readers', level: 1 }).waitFor();
  await find('redrive failing', /^Redrive failing-one/);
  const dialog = page.getByRole('dialog');
  await dialog.getByText('1 message will be moved').waitFor();
  await dialog.getByRole('button', { name: 'Redrive', exact: true }).click();
  await page.getByText(/failing-one \/ readers, started/).waitFor();
  await page.locator('.job').getByRole('button', { name: 'Close' }).click();
  await page.locator('.job').waitFor({ state: 'detached' });
  assert.deepEqual(complaints, []);
  await close();
});

test('a wrong name is refused in words, once, with a better one', slow, async () => {
  const { page, go, close } = await w.open();
  await go('/queues/create');
  await page.getByLabel('Name', { exact: true }).first().fill('my invoices!');
  await page.getByText('Names cannot contain spaces, "!". Try my-invoices').waitFor();
  assert.equal(await page.getByText('1 to 80 letters').count(), 0);
  await close();
});
