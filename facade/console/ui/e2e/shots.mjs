// Takes pictures of pages, with the real service and something in it:
//   node e2e/shots.mjs FOLDER          those that the manual shows
//   node e2e/shots.mjs FOLDER all      every page, light and dark, wide and narrow
// With "all" more words choose pages by their names, and LOCALE the language.
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { sns } from './aws.mjs';
import { mixedTraffic } from './traffic.mjs';
import { settled, world } from './world.mjs';

const [folder = 'shots', all, ...only] = process.argv.slice(2);
mkdirSync(folder, { recursive: true });
const w = await world();
const retired = createServer((request, response) => request.resume().on('end', () => response.writeHead(410).end('API v1 was retired; use /v2/invoices'))).listen(0, '127.0.0.1');
let traffic;
try {
  traffic = await mixedTraffic(w);
  const made = { ...traffic, ...(await furnish()) };
  const { page, go } = await w.open({ user: 'operator', theme: 'system', locale: process.env.LOCALE ?? 'en' });
  for (const { name, path } of all === 'all' ? every(made) : chosen(made)) {
    for (const [i, width] of (all === 'all' ? [1440, 390] : [1440]).entries()) {
      await page.setViewportSize({ width, height: 900 });
      if (i === 0) {
        await go(path);
        await settled(page);
      }
      for (const theme of all === 'all' ? ['light', 'dark'] : ['light']) {
        await page.emulateMedia({ colorScheme: theme });
        await page.waitForTimeout(700); // charts are drawn, and focus marks fade
        const png = await page.screenshot({ fullPage: all === 'all' });
        if (all === 'all') writeFileSync(join(folder, `${name}-${theme}-${width}.png`), png);
        else writeFileSync(join(folder, `${name}-${theme}.webp`), await webp(png));
      }
    }
  }
} finally {
  await traffic?.stop();
  await w.stop();
  retired.close();
}

/** webp makes a third of a picture's bytes; no page of ours may hold it, so an empty one does. */
async function webp(png) {
  const { page, close } = await w.open({ user: null });
  const text = await page.evaluate(async (data) => {
    const picture = await createImageBitmap(await (await fetch(data)).blob());
    const canvas = Object.assign(document.createElement('canvas'), { width: picture.width, height: picture.height });
    canvas.getContext('2d').drawImage(picture, 0, 0);
    return canvas.toDataURL('image/webp', 0.92);
  }, 'data:image/png;base64,' + png.toString('base64'));
  await close();
  return Buffer.from(text.slice(text.indexOf(',') + 1), 'base64');
}

// Every page, in so far as it was asked for.
function every({ orders, payments, group, webhook, blocked, dlq, topic, published }) {
  const pages = {
    overview: '/', queues: '/queues', create: '/queues/create',
    ...Object.fromEntries(['monitoring', 'messages', 'test', 'groups', 'alarms', 'settings'].map((t) => [t, `/queues/${orders}?tab=${t}`])), dead: `/queues/${payments}?tab=dead`, message: `/queues/${orders}/messages/3`,
    group: `/queues/${orders}/groups/${group}`, deadletters: '/dead-letters', allalarms: '/alarms', keys: '/access-keys', usage: '/usage', audit: '/audit', api: '/api', preferences: '/settings',
    webhook, blocked: `/queues/${blocked.queue}/groups/${blocked.group}`, dlq: `/queues/${dlq.queue}?tab=messages`,
    topics: '/topics', topic: `/queues/${topic}`, publish: `/queues/${topic}?tab=test`, follow: `/messages/${published}`,
    cluster: '/admin/cluster', node: '/admin/cluster/dev', projects: '/admin/projects', events: '/admin/events', missing: '/nothing',
  };
  return Object.entries(pages).filter(([name]) => only.length === 0 || only.includes(name)).map(([name, path]) => ({ name, path }));
}

function chosen({ webhook }) {
  return [
    { name: 'group', path: webhook },
    { name: 'overview', path: '/' },
  ];
}

/** furnish makes a project in which something happens, for long enough to be drawn. */
async function furnish() {
  const queue = async (name, groups, more = {}) => {
    const { id } = await w.api('/queues', { name, ...more });
    const made = groups.length > 0 ? (await w.api(`/queues/${id}/groups`, { groups: groups.map((name) => ({ name })) })).groups : [];
    return { id, groups: made.map((g) => g.id) };
  };
  const dead = { redrive_policy: 'enable', max_consume_count: 1 };
  const orders = await queue('orders', ['billing', 'shipping'], { ...dead, max_consume_count: 3, description: 'Orders of the web shop' });
  const payments = await queue('payments', ['ledger'], { ...dead, description: 'Captured payments' });
  const ledger = await queue('ledger-postings', ['bookkeeping'], { queue_mode: 'FIFO' });
  const invoices = await queue('invoices', []);
  const target = { url: `http://127.0.0.1:${retired.address().port}/v1/invoices`, secret: 'sixteen characters' };
  const [hook] = (await w.api(`/queues/${invoices.id}/groups`, { groups: [{ name: 'accounting', target }] })).groups;
  const subscription = (queue, policy) => ({ queue, attributes: { FilterPolicy: JSON.stringify(policy) } });
  const subscriptions = [subscription('crm-europe', { region: ['eu'] }), subscription('crm-america', { region: ['us'] }), { queue: 'old-reports' }];
  await w.api('/definitions', { queues: ['crm-europe', 'crm-america'].map((name) => ({ name, sqs_attributes: {} })), topics: [{ name: 'customer-events', subscriptions }] });
  const topic = (await w.api('/queues?include_sqs=true')).queues.find((q) => q.name === 'topic:customer-events');
  await w.api(`/queues/${orders.id}/groups/${orders.groups[0]}`, { delivery: { max_in_flight: 20, retry: { min_seconds: 1, max_seconds: 60 } } }, 'PATCH');
  let published;
  const publish = async (n) => {
    const region = { 'MessageAttributes.entry.1.Name': 'region', 'MessageAttributes.entry.1.Value.DataType': 'String', 'MessageAttributes.entry.1.Value.StringValue': n % 3 ? 'eu' : 'us' };
    [, published] = /<MessageId>(.*?)</.exec(await sns(w.env, 'Publish', { TopicArn: topic.sqs_arn, Message: `{"event": "signup", "customer": ${n}}`, ...region }));
  };
  const send = (id, messages) => w.api(`/queues/${id}/messages`, { messages });
  const take = async (id, group, status, most) => {
    const found = await w.api(`/queues/${id}/groups/${group}/messages?max_msgs=${most}`);
    if (found.length > 0 && status) await w.api(`/queues/${id}/groups/${group}/ack`, { message: found.map(({ handler }) => ({ handler, status, ...(status === 'fail' ? { reason: 'the bank does not know this account' } : {}) })) });
  };
  await w.api('/alarms', { name: 'billing-is-late', metric: 'available_messages', comparison: '>', threshold: 120, for_seconds: 0, severity: 'major', queue_id: orders.id });
  await w.api('/alarms', { name: 'dead-payments', metric: 'dead_avail_messages', comparison: '>', threshold: 0, for_seconds: 0, severity: 'minor', queue_id: payments.id });
  await w.api('/access-keys', { description: 'web shop', roles: ['producer'] });
  const order = (n) => ({ body: { order_id: 4700 + n, customer: { id: 9007199254740993n.toString(), name: 'Zoé Lefèvre' }, items: [{ sku: 'A-17', count: 1 + (n % 3) }], total: 19.9 + n }, tags: [n % 2 ? 'eu' : 'us'], attributes: { priority: n % 5 ? 'normal' : 'high' } });
  const seconds = Number(process.env.SECONDS_OF_TRAFFIC ?? (all === 'all' ? 25 : 90));
  for (let n = 0; n < seconds; n++) {
    await send(orders.id, Array.from({ length: 2 + Math.round(4 + 3 * Math.sin(n / 7)) }, (_, i) => order(10 * n + i)));
    await publish(n);
    await send(invoices.id, [{ body: { invoice: 2000 + n } }]);
    await send(ledger.id, [{ body: { posting: n, amount: '12.50' } }]);
    await take(orders.id, orders.groups[0], 'success', 2 + Math.round(2 + 2 * Math.sin(n / 5)));
    await take(orders.id, orders.groups[1], 'success', 7);
    await take(ledger.id, ledger.groups[0], 'success', 1);
    if (n % 5 === 0) {
      await send(payments.id, [{ body: { payment: 800 + n, iban: 'FR76 3000 6000 0112 3456 7890 189', amount: 42.5 } }]);
      await take(payments.id, payments.groups[0], 'fail', 1);
    }
    await new Promise((done) => setTimeout(done, 1000));
  }
  return { orders: orders.id, payments: payments.id, group: orders.groups[0], webhook: `/queues/${invoices.id}/groups/${hook.id}`, topic: topic.id, published };
}
