// What the console has to do, a test for each, in so far as it is quick. "make test-browser" runs these; those
// that take longer are in acceptance-long.test.mjs.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { english, sentences, wordsOf } from './catalogue.mjs';
import { speedBound } from './speed.mjs';
import { hasCounts, quickStates } from './traffic.mjs';
import { fillIn, furnish, routes, settled, signInButton, until, visit, world } from './world.mjs';

let w;
before(async () => {
  w = await world(quickStates);
}, { timeout: 180_000 });
after(() => w?.stop());

const slow = { timeout: 180_000 };
const best = (list) => Math.round(Math.min(...list));

// The guide is there as long as there is no queue, so this comes first.
/** timed counts the clicks on a page from now on; the function that it returns says how many there were, in how many seconds. */
async function timed(page) {
  let clicks = 0;
  await page.exposeFunction('noteClick', () => clicks++);
  const note = () => addEventListener('click', (e) => e.isTrusted && e.detail > 0 && globalThis.noteClick(), true);
  await page.addInitScript(note);
  await page.evaluate(note);
  const start = Date.now();
  return () => ({ seconds: (Date.now() - start) / 1000, clicks });
}

/** concern is the line of the overview that says what a queue needs. */
const concern = (page, queue) => page.getByRole('table', { name: 'Needs attention' }).getByRole('row').filter({ hasText: queue });

test('01: from the first visit to the first message consumed, in 60 s and 8 clicks', slow, async () => {
  const { page, close } = await w.open({ user: null });
  const task = await timed(page);
  await page.goto(w.env.DMS_ENDPOINT);
  await signInButton(page).click();
  await fillIn(page, 'demo');
  await page.getByRole('button', { name: 'Create and continue' }).click();
  await page.getByRole('button', { name: 'Send message' }).click();
  await page.getByRole('button', { name: 'Receive message' }).click();
  await page.getByText('Your first message was delivered').waitFor();
  const { seconds, clicks } = task();
  assert.match(await page.locator('.code pre').last().textContent(), /"hello": "world"/);
  const { queues } = await w.api('/queues?include_sqs=true');
  assert.equal((await w.api(`/queues/${queues[0].id}/groups?include_outcomes=true`)).groups[0].outcomes.acknowledged, 1);
  console.log(`  ${seconds.toFixed(1)} s and ${clicks} clicks`);
  assert.ok(clicks >= 4 && clicks <= 8, `${clicks} clicks`);
  speedBound(seconds <= 60, `${seconds} s`);
  await close();
});

// The best of some tries is what the console can do; what a busy machine adds is not its own.
test('02: of 10,000 queues the first rows show within 500 ms, a filter within 200 ms, and no more than 200 rows are there', slow, async () => {
  const { queues: [real] } = await w.api('/queues?include_deadletter=true');
  const queues = Array.from({ length: 10_000 }, (_, i) => ({ ...real, id: `00000000-0000-4000-8000-${String(i).padStart(12, '0')}`, name: `queue-${String(i).padStart(5, '0')}`, created: real.created + i, produced_messages: i }));
  const body = JSON.stringify({ total: queues.length, queues });
  const { page, complaints, go, close } = await w.open();
  await page.route(/\/v2\/[^/]+\/queues\?/, (route) => route.fulfill({ body, contentType: 'application/json' }));
  await page.addInitScript(() => {
    const look = () => document.querySelector('tbody a[href*="/console/queues/"]') ? (globalThis.firstRows = performance.now()) : requestAnimationFrame(look);
    look();
  });
  const loads = [];
  for (let i = 0; i < 2; i++) {
    await go('/queues');
    await page.waitForFunction(() => globalThis.firstRows);
    loads.push(await page.evaluate(() => globalThis.firstRows - performance.getEntriesByType('resource').find((r) => /\/queues\?/.test(r.name)).responseEnd));
  }
  await page.getByRole('link', { name: 'queue-00000' }).waitFor();
  const filters = [];
  for (const [text, rows] of [['queue-04711', 1], ['queue-0123', 10], ['queue-09998', 1], ['queue-077', 50], ['queue-00042', 1]]) {
    filters.push(await page.evaluate(async ([wanted, many]) => {
      const field = document.querySelector('[data-filter] input');
      const set = Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value').set;
      const start = performance.now();
      set.call(field, wanted);
      field.dispatchEvent(new Event('input', { bubbles: true }));
      for (;;) {
        const names = [...document.querySelectorAll('tbody a[href*="/console/queues/"]')].map((a) => a.textContent);
        if (names.length === many && names.every((n) => n.includes(wanted))) return performance.now() - start;
        if (performance.now() - start > 10_000) throw new Error(`${wanted}: ${names.length} rows after 10 s`);
        await new Promise(requestAnimationFrame);
      }
    }, [text, rows]));
  }
  console.log(`  first rows ${best(loads)} ms after the answer, filtered in ${best(filters)} ms`);
  speedBound(best(loads) < 500, `first rows after ${loads}`);
  speedBound(best(filters) < 200, `filtered in ${filters}`);
  await page.getByPlaceholder('Find by name, type, state or /expression/').fill('');
  await page.evaluate(() => localStorage.setItem('dms.preferences', JSON.stringify({ ...JSON.parse(localStorage.getItem('dms.preferences')), pageSize: 200 })));
  await go('/queues');
  await until('200 rows', async () => (await page.locator('tbody tr').count()) === 200 || page.locator('tbody tr').count());
  assert.deepEqual(complaints, []);
  await close();
});

test('04: looking at messages a thousand times changes nothing', slow, async () => {
  const { queue, group } = await w.queueWithGroup('looked-at', { redrive_policy: 'enable', max_consume_count: 2 });
  await w.api(`/queues/${queue}/messages`, { messages: Array.from({ length: 3 }, (_, n) => ({ body: { n }, tags: ['eu'] })) });
  // One has failed once, one is a dead letter, one nobody has seen.
  for (const times of [2, 1]) {
    for (let i = 0; i < times; i++) {
      const [{ handler }] = await w.api(`/queues/${queue}/groups/${group}/messages?max_msgs=1&time_wait=5`);
      await w.api(`/queues/${queue}/groups/${group}/ack`, { message: [{ handler, status: 'fail' }] });
    }
  }
  const state = async () => ({
    groups: await w.api(`/queues/${queue}/groups?include_deadletter=true`),
    messages: await Promise.all([1, 2, 3].map((n) => w.api(`/queues/${queue}/messages/${n}`))),
    dead: await w.api(`/queues/${queue}/messages?source=dead_letters`),
  });
  await until('one dead letter', async () => { const { groups } = await w.api(`/queues/${queue}/groups?include_deadletter=true`); return groups[0].available_deadletters === 1 || groups[0]; });
  const before = await state();
  const fresh = await w.queueWithGroup('looked-at-2');
  await w.api(`/queues/${fresh.queue}/messages`, { messages: [{ body: 1 }] });
  const { page, complaints, go, close } = await w.open();
  await go(`/queues/${queue}?tab=messages`);
  await page.getByRole('row', { name: /"n":2/ }).click();
  await page.getByRole('tab', { name: 'History' }).click();
  await page.getByRole('table', { name: 'History' }).getByText('readers').waitFor();
  const own = [fresh.queue, queue].map((q) => `/${q}/messages`);
  const looks = [own[0], `${own[0]}/1`, ...['', '?order=oldest', `?source=backlog&group_id=${group}`, `?source=in_flight&group_id=${group}`, '?source=dead_letters', '?source=delayed', '?label=eu', '?text=2', '/1', '/3'].map((p) => own[1] + p)];
  const bad = await page.evaluate(async ([root, paths]) => {
    const wrong = [];
    const worker = async (from) => {
      for (let i = from; i < 1000; i += 4) {
        const answer = await fetch(root + paths[i % paths.length]);
        await answer.text();
        if (!answer.ok) wrong.push(`${paths[i % paths.length]}: ${answer.status}`);
      }
    };
    await Promise.all([0, 1, 2, 3].map(worker));
    return wrong;
  }, [`/v2/${w.env.DMS_PROJECT_ID}/queues`, looks]);
  assert.deepEqual(bad, []);
  assert.deepEqual(await state(), before);
  // Deliveries are counted where nobody has consumed yet.
  const taken = await w.api(`/queues/${fresh.queue}/groups/${fresh.group}/messages?include=meta`);
  assert.deepEqual(taken.map((d) => d.meta.delivery_count), [1]);
  assert.deepEqual(complaints, []);
  await close();
});

test('07: a queue is created, filled, read, redriven and deleted with the keyboard alone', slow, async () => {
  const { page, go, close } = await w.open();
  await go('/');
  await settled(page);
  await page.exposeFunction('notePointer', () => assert.fail('a pointer was used'));
  await page.evaluate(() => addEventListener('pointerdown', () => globalThis.notePointer(), true));
  const press = (key) => page.keyboard.press(key);
  const type = (text) => page.keyboard.type(text);
  const here = () => page.evaluate(() => {
    const at = document.activeElement;
    return { role: at?.getAttribute('role') ?? at?.tagName.toLowerCase(), name: (at?.getAttribute('aria-label') || at?.labels?.[0]?.textContent || document.getElementById(at?.getAttribute('aria-labelledby'))?.textContent || at?.textContent || '').trim() };
  });
  const tabTo = async (role, name, key = 'Tab') => {
    const seen = [];
    for (let i = 0; i < 120; i++) {
      const at = await here();
      if (at.role === role && name.test(at.name)) return;
      seen.push(`${at.role} ${at.name.slice(0, 30)}`);
      await press(key);
    }
    throw new Error(`no ${role} ${name} to be reached with ${key}; seen: ${seen.slice(-40).join(' | ')}`);
  };
  const fill = async (name, text) => {
    await tabTo('input', name);
    await press('Control+A');
    await type(text);
  };
  const openTab = async (name) => {
    await tabTo('tab', /./, 'Shift+Tab');
    const before = page.url();
    await tabTo('tab', name, 'ArrowRight');
    assert.equal(page.url(), before, 'a tab that the focus passes is opened');
    await press('Enter');
  };
  await press('c');
  await page.getByRole('heading', { name: 'Create queue', level: 1 }).waitFor();
  await fill(/^Name/, 'by-keys');
  await tabTo('input', /Enable dead-lettering/);
  await press('Space');
  await fill(/Maximum receives/, '1');
  await press('Enter');
  await page.getByRole('heading', { name: 'by-keys', level: 1 }).waitFor();
  await page.locator('textarea').first().waitFor();
  await tabTo('button', /^Send$/);
  await press('Enter');
  await page.getByText(/1 message stored/).waitFor();
  await fill(/Message count/, '1');
  await tabTo('button', /^Receive 1$/);
  await press('Enter');
  await page.locator('.taken > li[data-fate=held]').waitFor();
  await tabTo('button', /^Fail/);
  await press('Enter');
  await page.locator('.taken > li[data-fate=failed]').waitFor();
  const { id: queue } = (await w.api('/queues')).queues.find((q) => q.name === 'by-keys');
  const dead = async () => (await w.api(`/queues/${queue}/groups?include_deadletter=true`)).groups[0].available_deadletters;
  await until('a dead letter', async () => (await dead()) === 1 || dead());
  await openTab(/^Dead letters/);
  await page.getByRole('heading', { name: /^Dead letters/, level: 2 }).waitFor();
  await page.getByRole('row', { name: /order_id/ }).waitFor();
  await tabTo('button', /^Redrive…/);
  await press('Enter');
  await page.getByRole('dialog').getByText(/1 message will be moved/).waitFor();
  await tabTo('button', /^Redrive$/);
  await press('Enter');
  await until('no dead letter', async () => (await dead()) === 0 || dead());
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByText('No dead letters').waitFor();
  await openTab(/^Settings/);
  await page.getByText('Delete this queue').waitFor();
  await tabTo('button', /^Delete…/);
  await press('Enter');
  await page.getByRole('dialog').waitFor();
  await fill(/To confirm, type/, 'by-keys');
  await tabTo('button', /^Delete$/);
  await press('Enter');
  await page.getByRole('heading', { name: /^Queues/, level: 1 }).waitFor();
  await until('the queue is gone', async () => (await w.api('/queues')).queues.every((q) => q.name !== 'by-keys') || 'there');
  await close();
});

test('08: in French no key shows, no English word of ours, and numbers are French', slow, async () => {
  const { queue, group } = await furnish(w, 'en-francais');
  for (let i = 0; i < 10; i++) await Promise.all(Array.from({ length: 10 }, () => w.api(`/queues/${queue}/messages`, { messages: Array.from({ length: 10 }, () => ({ body: 1 })) })));
  const { page, complaints, go, close } = await w.open({ user: 'operator', locale: 'fr' });
  const keys = new Set(sentences.map((s) => s.key));
  // What is written the same in both is no slip, and neither is what people or programs have named.
  const ours = new Set(['demo', 'other', 'orders', 'late', 'operator', 'manager', 'first', 'readers', 'bodies', 'looked', 'keys', 'account']);
  const whole = sentences.filter((s) => s.en !== s.fr && !s.en.includes('{') && s.en.length > 12).map((s) => s.en);
  await go('/');
  for (const route of routes({ queue, group })) {
    await visit(page, route);
    const text = await page.evaluate(() => {
      const leave = '[lang=en], code, pre, kbd, textarea, .cell, .hex, script, noscript, style';
      const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
      const parts = [];
      while (walker.nextNode()) if (!walker.currentNode.parentElement.closest(leave)) parts.push(walker.currentNode.data);
      for (const e of document.querySelectorAll('[aria-label], [title], [placeholder], img[alt]')) if (!e.closest(leave)) parts.push(...['aria-label', 'title', 'placeholder', 'alt'].map((n) => e.getAttribute(n) ?? ''));
      return parts.join('\n');
    });
    const raw = (text.match(/\b[a-z0-9]+\.[A-Za-z0-9_]+\b/g) ?? []).filter((k) => keys.has(k));
    assert.deepEqual(raw, [], route);
    assert.deepEqual(whole.filter((s) => text.includes(s)), [], route);
    assert.deepEqual([...new Set(wordsOf(text))].filter((word) => english.has(word) && !ours.has(word)), [], route);
  }
  assert.equal(await page.evaluate(() => document.documentElement.lang), 'fr');
  await visit(page, '/queues');
  await page.getByRole('row', { name: /en-francais/ }).getByText('1\u202f001', { exact: true }).first().waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

test('09: the policy is strict, and no route complains', slow, async () => {
  const made = await furnish(w, 'quiet');
  const { page, complaints, go, close } = await w.open({ user: 'operator' });
  const elsewhere = [];
  page.on('request', (r) => new URL(r.url()).origin !== w.gate.url && !/^(data|blob):/.test(r.url()) && elsewhere.push(r.url()));
  await go('/');
  for (const route of routes(made)) {
    const policy = (await page.request.get(`${w.gate.url}/console${route}`)).headers()['content-security-policy'] ?? '';
    assert.match(policy, /default-src 'none'/, route);
    assert.doesNotMatch(policy, /unsafe|\*|https?:/, route);
    await visit(page, route);
    assert.deepEqual(complaints, [], route);
  }
  assert.deepEqual(elsewhere, []);
  await close();
});

test('11: markup, 512 KB, bytes that are no UTF-8, control characters and long numbers are shown as they are', slow, async () => {
  const { queue } = await w.queueWithGroup('bodies');
  const bodies = ['"<script>window.harmed = true</script><img src=x onerror=window.harmed=true>"', '{"n":9007199254740993,"s":"a\\u0000\\u001b[31m\\u202eb","half":"\\ud800"}', `{"big":"${'x'.repeat(511 * 1024)}"}`];
  for (const body of bodies) await w.api(`/queues/${queue}/messages`, `{"messages":[{"body":${body}}]}`);
  const { page, complaints, go, close } = await w.open();
  // Not innerText: the browser leaves out of it what it has not laid out yet.
  const body = page.locator('pre.body');
  const shown = async (want) => until('the body', async () => (await body.count()) === 1 && (want instanceof RegExp ? want.test(await body.textContent()) : (await body.textContent()) === want) || (await body.allTextContents())[0]?.slice(0, 200));
  await go(`/queues/${queue}/messages/1`);
  await shown(JSON.parse(bodies[0]));
  await page.getByRole('button', { name: 'Tree', exact: true }).click();
  await page.locator('.tree').getByText('<script>window.harmed = true</script>').waitFor();
  await visit(page, '/settings');
  await visit(page, `/queues/${queue}/messages/2`);
  await shown(/"n": 9007199254740993/);
  await page.getByRole('button', { name: 'Tree', exact: true }).click();
  await page.locator('.tree').getByText('9007199254740993').waitFor();
  assert.deepEqual(await page.locator('.tree .named').allTextContents(), ['NUL', 'ESC', 'RLO', 'U+D800']);
  await page.getByRole('button', { name: 'Raw', exact: true }).click();
  await shown(bodies[1]);
  await page.getByRole('button', { name: 'Hex', exact: true }).click();
  await page.locator('.hex').getByText('7b 22 6e 22 3a 39 30').waitFor();
  const times = [];
  for (let i = 0; i < 3; i++) {
    await visit(page, '/settings');
    await visit(page, `/queues/${queue}/messages/3`);
    await body.waitFor();
    times.push(await page.evaluate(async () => {
      const button = [...document.querySelectorAll('button')].find((b) => /Show all/.test(b.textContent));
      const start = performance.now();
      button.click();
      while (document.querySelector('pre.body').textContent.length <= 511 * 1024) await new Promise(requestAnimationFrame);
      return performance.now() - start;
    }));
  }
  console.log(`  512 KB in ${best(times)} ms`);
  speedBound(best(times) < 200, `${times}`);
  await shown(/^\{\n {2}"big": "x{523264}"\n\}$/);
  assert.equal(await page.evaluate(() => globalThis.harmed), undefined);

  // The service takes no bytes that are no UTF-8, and the console does not pass others off as them.
  const bytes = Buffer.from([0x22, 0xff, 0xfe, 0x22]);
  const refused = await fetch(`${w.env.DMS_ENDPOINT}/v2/${w.env.DMS_PROJECT_ID}/queues/${queue}/messages`, { method: 'POST', redirect: 'error', headers: { 'X-Auth-Token': w.env.DMS_TOKEN, 'Content-Type': 'application/json' }, body: Buffer.concat([Buffer.from('{"messages":[{"body":'), bytes, Buffer.from('}]}')]) });
  assert.equal(refused.status, 400);
  await visit(page, `/queues/${queue}?tab=test`);
  const field = page.locator('textarea').first();
  const before = await field.inputValue();
  await page.locator('input[type=file]').setInputFiles({ name: 'latin.json', mimeType: 'application/json', buffer: bytes });
  await page.getByText('The file is not UTF-8 text: byte 2 is ff.').waitFor();
  assert.equal(await field.inputValue(), before);
  assert.deepEqual(complaints, []);
  await close();
});

test('13: a session that ends is said in words, and the page stays as it is', slow, async () => {
  const { queue } = await w.queueWithGroup('kept');
  const { page, close } = await w.open({ own: true });
  await page.goto(`${w.env.DMS_ENDPOINT}/console/queues/${queue}?tab=test`);
  const body = page.locator('textarea').first();
  await body.fill('{"typed": "with care"}');
  await page.context().request.delete(`${w.env.DMS_ENDPOINT}/console/session`);
  // Figures that are asked for may find out first, and then the button is behind the words.
  await page.getByRole('button', { name: 'Send', exact: true }).evaluate((b) => b.click());
  const dialog = page.getByRole('dialog').filter({ hasText: 'Your session has expired' });
  await dialog.getByText('Your input is preserved').waitFor();
  await dialog.getByRole('button', { name: 'I have signed in' }).click();
  await dialog.getByText('You are not signed in yet.').waitFor();
  const [second] = await Promise.all([page.context().waitForEvent('page'), dialog.getByRole('link', { name: /Sign in again/ }).or(dialog.getByRole('button', { name: /Sign in again/ })).first().click()]);
  await fillIn(second, 'demo');
  await second.getByRole('heading', { name: 'kept', level: 1 }).waitFor();
  await second.close();
  await dialog.getByRole('button', { name: 'I have signed in' }).click();
  await dialog.waitFor({ state: 'detached' });
  assert.equal(await body.inputValue(), '{"typed": "with care"}');
  await page.getByRole('button', { name: 'Send', exact: true }).click();
  await page.getByText(/1 message stored/).waitFor();
  // Before it ends, it is said as well.
  await page.route('**/console/session', async (route) => {
    const answer = await route.fetch();
    await route.fulfill({ response: answer, json: { ...(await answer.json()), expires_at: new Date(Date.now() + 100_000).toISOString() } });
  });
  await page.reload();
  await page.getByText(/Your session expires in 1\smin/).waitFor();
  await close();
});

test('14: what belongs to another project gives the same page as what never was', slow, async () => {
  const call = (path, body) => w.api(path, body, 'POST', w.env.DMS_PROJECT2_ID, w.env.DMS_TOKEN2);
  const theirs = (await call('/queues', { name: 'theirs' })).id;
  const group = (await call(`/queues/${theirs}/groups`, { groups: [{ name: 'theirs' }] })).groups[0].id;
  await call(`/queues/${theirs}/messages`, { messages: [{ body: 'secret' }] });
  const { queue } = await w.queueWithGroup('ours');
  const never = '00000000-0000-4000-8000-000000000000';
  const { page, go, close } = await w.open();
  const refusals = [];
  page.on('response', (r) => r.status() === 404 && refusals.push(r.text().catch(String)));
  for (const [foreign, missing] of [
    [`/queues/${theirs}`, `/queues/${never}`], [`/queues/${theirs}?tab=messages`, `/queues/${never}?tab=messages`], [`/queues/${theirs}/messages/1`, `/queues/${never}/messages/1`],
    [`/queues/${theirs}/groups/${group}`, `/queues/${never}/groups/g-${never}`], [`/queues/${queue}/groups/${group}`, `/queues/${queue}/groups/g-${never}`],
  ]) {
    const seen = [];
    for (const path of [foreign, missing]) {
      await page.goto('about:blank'); // a late response to the previous page must not count
      refusals.length = 0;
      await go(path); // anew, or the page would show what it remembers before it has asked
      await page.getByRole('heading', { name: 'Not found', level: 1 }).waitFor();
      await settled(page);
      const answers = (await Promise.all(refusals)).map((text) => text.replace(/"request_id":"[^"]*"/, ''));
      seen.push({ title: await page.title(), text: await page.locator('#content').innerText(), path: await page.locator('nav[aria-label="Breadcrumbs"]').innerText(), answers: [...new Set(answers)] });
    }
    assert.deepEqual(seen[0], seen[1]);
    assert.doesNotMatch(seen[0].text, /theirs|secret/);
  }
  // It stands while it is asked for again.
  for (const path of [`/queues/${never}`, `/queues/${never}/groups/g-${never}`]) {
    await go(path);
    await page.getByRole('heading', { name: 'Not found', level: 1 }).waitFor();
    let asked = false;
    let answer;
    const answered = new Promise((resolve) => (answer = resolve));
    await page.route(`**/queues/${never}?*`, async (route) => {
      asked = true;
      await answered;
      await route.continue();
    });
    // The key does nothing while an earlier request is on its way.
    await until('the page asks again', () => asked || page.keyboard.press('r'));
    await page.locator('.busy.on').waitFor({ state: 'attached' });
    assert.equal(await page.getByRole('heading', { level: 1 }).innerText(), 'Not found');
    answer();
    await settled(page);
    await page.unroute(`**/queues/${never}?*`);
  }
  await close();
});

test('15: a page that cannot be loaded leaves the rest in place, and comes by itself', slow, async () => {
  const { page, go, close } = await w.open();
  await go('/');
  await page.locator('h1', { hasText: 'Overview' }).waitFor();
  await page.route(/\/assets\//, (route) => route.abort()); // as when the service is away, or was upgraded
  await page.getByRole('link', { name: 'Audit' }).first().click();
  await page.getByText('This page could not be loaded').waitFor();
  await page.getByRole('link', { name: 'Queues', exact: true }).first().waitFor();
  await page.unroute(/\/assets\//);
  await page.locator('h1', { hasText: 'Audit' }).waitFor();
  await close();
});

test('16: a filter has every letter that is typed, also on a slow machine', slow, async () => {
  const { page, go, close } = await w.open();
  await go('/queues');
  const field = page.getByPlaceholder('Find by name, type, state or /expression/');
  await field.waitFor();
  const slower = await page.context().newCDPSession(page);
  await slower.send('Emulation.setCPUThrottlingRate', { rate: 6 });
  await field.pressSequentially('payments captured', { delay: 30 });
  await slower.send('Emulation.setCPUThrottlingRate', { rate: 1 });
  assert.equal(await field.inputValue(), 'payments captured');
  await page.waitForURL(/find=payments(\+|%20)captured/);
  assert.equal(await field.inputValue(), 'payments captured');
  await close();
});

test('17: a consumer that acknowledges nothing is stuck, and the overview says since when', slow, async () => {
  const { queue } = await w.queueWithGroup('stuck-one');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 1 }] });
  const { page, complaints, go, close } = await w.open();
  await hasCounts(w, { queue }, { state: 'stuck' });
  await go('/queues?find=stuck-one');
  await page.getByRole('row', { name: /stuck-one.*Stuck/ }).waitFor();
  await go('/');
  const line = concern(page, 'stuck-one');
  await until('the stuck consumer', async () => { const text = await line.textContent(); return /No consumer is receiving.* ago/.test(text) || text; });
  await line.getByRole('link').click();
  await page.locator('h1', { hasText: 'readers' }).waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

test('18: no text has the font that browsers take when none is named', slow, async () => {
  const { page, go, close } = await w.open();
  for (const path of ['/', '/queues', '/alarms', '/settings']) {
    await go(path);
    await settled(page);
    const odd = await page.evaluate(() => {
      const found = new Set();
      const walk = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
      while (walk.nextNode()) {
        const at = walk.currentNode.parentElement;
        if (!walk.currentNode.textContent.trim() || at.closest('script, style, noscript')) continue;
        if (!/system-ui|monospace/.test(getComputedStyle(at).fontFamily)) found.add(`${at.tagName} ${getComputedStyle(at).fontFamily}: ${walk.currentNode.textContent.slice(0, 40)}`);
      }
      return [...found];
    });
    assert.deepEqual(odd, [], path);
  }
  await close();
});

test('19: a message is shown beside the list, its address opens it for others, and Back closes it', slow, async () => {
  const { queue } = await w.queueWithGroup('beside');
  const packed = gzipSync('{"who": "somebody"}').toString('base64');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: { n: 1 } }, { body: packed }] });
  const { page, complaints, go, close } = await w.open();
  await page.setViewportSize({ width: 1440, height: 900 });
  await go(`/queues/${queue}?tab=messages`);
  const row = page.getByRole('row', { name: /"n":1/ });
  await row.click();
  await page.getByRole('heading', { name: 'Message 1' }).waitFor();
  const list = await row.boundingBox();
  const body = await page.locator('pre.body').boundingBox();
  assert.ok(body.x > list.x && body.y < 700 && body.height > 20, `the body is at ${JSON.stringify(body)}, the row at ${JSON.stringify(list)}`);
  assert.ok(await row.isVisible());
  await page.getByRole('checkbox', { name: 'Select message 2' }).click({ force: true });
  await page.getByRole('button', { name: 'Export 1' }).click();
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('menuitem', { name: /JSON/ }).click()]);
  assert.deepEqual((await readFile(await file.path(), 'utf8')).trim().split('\n').map((l) => JSON.parse(l).sequence), [2]);
  const address = new URL(page.url());
  assert.equal(address.searchParams.get('at'), '1');
  assert.ok(address.searchParams.get('project'));
  await page.goBack();
  await page.locator('pre.body').waitFor({ state: 'detached' });
  assert.match(page.url(), /tab=messages/);

  // Somebody who had another project open sees the same.
  await page.evaluate(() => localStorage.setItem('dms.project', 'another'));
  await page.goto(address.href);
  await until('the message', async () => (await page.locator('pre.body').allTextContents()).join().includes('"n": 1') || page.url());
  await page.goto(address.href.replace('at=1', 'at=2'));
  await page.getByRole('button', { name: 'Decoded', exact: true }).click();
  await until('the decoded body', async () => (await page.locator('pre.body').allTextContents()).join().includes('"who": "somebody"') || page.url());

  // New messages come by themselves while the list is watched.
  await go(`/queues/${queue}?tab=messages`);
  await page.getByRole('button', { name: 'Watch', exact: true }).click();
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: { later: true } }] });
  await page.getByRole('row', { name: /"later":true/ }).waitFor();
  assert.deepEqual(complaints, []);
  await close();
});

test('20: the dead letters of one cause are redriven together, and one is deleted where it is seen', slow, async () => {
  const { queue, group } = await w.queueWithGroup('causes', { redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${queue}/messages`, { messages: Array.from({ length: 5 }, (_, n) => ({ body: { n } })) });
  for (let i = 0; i < 5; i++) {
    const [{ handler }] = await w.api(`/queues/${queue}/groups/${group}/messages?max_msgs=1&time_wait=5`);
    await w.api(`/queues/${queue}/groups/${group}/ack`, { message: [{ handler, status: 'fail', reason: i < 3 ? 'no such account' : 'line 1\nline 2' }] });
  }
  const dead = async () => (await w.api(`/queues/${queue}/groups?include_deadletter=true`)).groups[0].available_deadletters;
  await until('dead letters', async () => (await dead()) === 5 || dead());
  const { page, complaints, go, close } = await w.open();
  await go(`/queues/${queue}?tab=dead`);
  await page.getByRole('button', { name: '3 × no such account' }).click();
  await page.getByRole('button', { name: 'Redrive 3…' }).click();
  await page.getByRole('dialog').getByText('3 messages will be moved').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Redrive', exact: true }).click();
  await until('two are left', async () => (await dead()) === 2 || dead());
  await go(`/queues/${queue}?tab=dead`);
  await page.getByRole('button', { name: /^Dead letter \d/ }).first().click();
  assert.equal(await page.locator('pre.reason').textContent(), 'line 1\nline 2');
  await page.getByRole('button', { name: 'Delete…' }).last().click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete', exact: true }).click();
  await until('one is left', async () => (await dead()) === 1 || dead());
  const said = page.getByText('1 dead letter was deleted.', { exact: true });
  await said.waitFor();
  await said.waitFor({ state: 'detached' }); // a success goes by itself
  assert.deepEqual(complaints, []);
  await close();
});

test('21: in the list of queues trouble comes first, long names leave room, and one click finds the kind', slow, async () => {
  const long = `a-${'very-'.repeat(11)}long`;
  await w.queueWithGroup(long);
  const { queue, group } = await w.queueWithGroup('in-trouble', { redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 1 }] });
  const [{ handler }] = await w.api(`/queues/${queue}/groups/${group}/messages?max_msgs=1&time_wait=5`);
  await w.api(`/queues/${queue}/groups/${group}/ack`, { message: [{ handler, status: 'fail' }] });
  const { page, complaints, go, close } = await w.open();
  await page.setViewportSize({ width: 1440, height: 900 });
  await go('/queues');
  await until('trouble first', async () => { const text = await page.locator('tbody tr').first().textContent(); return /Dead letters|Stuck|No consumer|Alarm|Expires/.test(text) || text; });
  const last = await page.getByRole('columnheader').last().boundingBox();
  assert.ok(last.x + last.width <= 1440, `the last column ends at ${last.x + last.width}`);
  await page.getByRole('group', { name: 'Quick filters' }).getByRole('button', { name: /^Dead letters \d/ }).click();
  await page.getByRole('row', { name: /in-trouble/ }).waitFor();
  await until('the others are gone', async () => (await page.getByRole('row', { name: long }).count()) === 0);
  assert.deepEqual(complaints, []);
  await close();
});

test('22: the definitions of a project are exported, and another one gets what it lacks', slow, async () => {
  const { queue } = await w.queueWithGroup('exported', { redrive_policy: 'enable', max_consume_count: 7 });
  await w.api(`/queue/${queue}/tags`, { tag: { key: 'team', value: 'billing' } });
  const { page, complaints, go, close } = await w.open();
  await go('/queues');
  await page.getByRole('button', { name: 'More', exact: true }).click();
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('menuitem', { name: 'Export all definitions' }).click()]);
  const text = await readFile(await file.path(), 'utf8');
  const one = JSON.parse(text).queues.find((q) => q.name === 'exported');
  assert.deepEqual([one.groups, one.tags, one.max_consume_count], [[{ name: 'readers' }], { team: 'billing' }, 7]);
  await w.api(`/queues/${queue}`, undefined, 'DELETE');
  await go('/queues');
  await page.getByRole('button', { name: 'More', exact: true }).click();
  await page.getByRole('menuitem', { name: 'Import definitions…' }).click();
  for (const [buffer, shown] of [
    [Buffer.from('{"queues":[{"name":"a","description":"Café"}]}', 'latin1'), 'line 1: invalid UTF-8'],
    [Buffer.from('\ufeff{"queues":[{"name":"a"},{"name":"b"}]}', 'utf16le'), '2 to create'],
    [Buffer.from('queues:\n- a\n- {name: b, retention_hours: 720}'), 'line 3: queue "b": retention_hours'],
    [Buffer.from('{"queues":[{"name":"a","grops":[]}]}'), 'unknown field "grops"'],
    [Buffer.from(text), '1 to create, 0 to update'],
  ]) {
    await page.getByRole('dialog').locator('input[type=file]').setInputFiles({ name: 'definitions.json', mimeType: 'application/json', buffer });
    await page.getByRole('dialog').getByText(shown).waitFor();
    assert.equal(await page.getByText('This file cannot be imported').count(), shown.includes('to create') ? 0 : 1);
  }
  await page.getByRole('dialog').getByRole('button', { name: 'Import', exact: true }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  const made = (await w.api('/queues?include_deadletter=true')).queues.find((q) => q.name === 'exported');
  assert.equal(made.max_consume_count, 7);
  assert.deepEqual((await w.api(`/queue/${made.id}/tags`)).tags, [{ key: 'team', value: 'billing' }]);
  assert.equal((await w.api(`/queues/${made.id}/groups`)).groups[0].name, 'readers');
  assert.deepEqual(complaints.filter((c) => !/400.*dry_run=true/.test(c)), []);
  await close();
});

test('23: among 40 queues the stuck consumer is found with one click, and the dead letters of one cause are redriven with four', slow, async () => {
  const operator = await w.open({ user: 'operator' });
  await operator.go('/');
  const status = await operator.page.evaluate(async (id) => (await fetch(`/admin/v1/projects/${id}`, { method: 'PATCH', headers: { 'Content-Type': 'application/json' }, body: '{"limits":{"queues":100}}' })).status, w.env.DMS_PROJECT_ID);
  assert.equal(status, 200);
  await operator.close();
  for (let i = 0; i < 38; i++) await w.api('/queues', { name: `quiet-${i}` });
  const { queue } = await w.queueWithGroup('night-one');
  await w.api(`/queues/${queue}/messages`, { messages: [{ body: 1 }] });
  const failed = await w.queueWithGroup('night-two', { redrive_policy: 'enable', max_consume_count: 1 });
  await w.api(`/queues/${failed.queue}/messages`, { messages: Array.from({ length: 10 }, (_, n) => ({ body: { n } })) });
  for (let i = 0; i < 10; i++) {
    const [{ handler }] = await w.api(`/queues/${failed.queue}/groups/${failed.group}/messages?max_msgs=1&time_wait=5`);
    await w.api(`/queues/${failed.queue}/groups/${failed.group}/ack`, { message: [{ handler, status: 'fail', reason: i < 8 ? 'no such account' : 'late' }] });
  }
  const { page, complaints, go, close } = await w.open();
  await hasCounts(w, { queue }, { state: 'stuck' });
  await go('/');
  await settled(page);
  const find = await timed(page);
  await concern(page, 'night-one').getByRole('link').click();
  await page.locator('h1', { hasText: 'readers' }).waitFor();
  await until('since when', async () => { const text = await page.locator('main').textContent(); return /No consumer is receivingStarted .* ago/.test(text) || text; });
  const found = find();
  await close();

  const second = await w.open();
  await second.go('/');
  await settled(second.page);
  const redrive = await timed(second.page);
  await concern(second.page, 'night-two').getByRole('link').click();
  await second.page.getByRole('button', { name: '8 × no such account' }).click();
  await second.page.getByRole('button', { name: 'Redrive 8…' }).click();
  await second.page.getByRole('dialog').getByRole('button', { name: 'Redrive', exact: true }).click();
  await until('eight went', async () => { const n = (await w.api(`/queues/${failed.queue}/groups?include_deadletter=true`)).groups[0].available_deadletters; return n === 2 || n; });
  const redriven = redrive();
  console.log(`  found: ${found.clicks} clicks, ${found.seconds.toFixed(1)} s; redriven: ${redriven.clicks} clicks, ${redriven.seconds.toFixed(1)} s`);
  assert.equal(found.clicks, 1);
  assert.equal(redriven.clicks, 4);
  assert.deepEqual([...complaints, ...second.complaints], []);
  await second.close();
});

for (const empty of [false, true]) {
  test(`24: the first visit ${empty ? 'of an empty project' : 'with queues'} takes at most 200 KiB of scripts, 40 KiB of styles and nine files`, slow, async () => {
    await w.queueWithGroup(`weighed-${empty}`);
    const { page, complaints, go, close } = await w.open();
    if (empty) await page.route(/\/v2\/[^/]+\/queues\?/, (route) => route.fulfill({ json: { total: 0, queues: [] } }));
    // What came over the wire, with its headers.
    const files = new Map();
    const wire = await page.context().newCDPSession(page);
    await wire.send('Network.enable');
    wire.on('Network.responseReceived', ({ requestId, response, type }) => type !== 'Fetch' && files.set(requestId, { path: new URL(response.url).pathname, type, size: 0 }));
    wire.on('Network.loadingFinished', ({ requestId, encodedDataLength }) => files.has(requestId) && (files.get(requestId).size = encodedDataLength));
    await go('/');
    await settled(page);
    await page.locator(empty ? '.guide' : '.chart, .chart-empty').first().waitFor();
    await page.waitForTimeout(2000); // what comes a moment later is part of it
    const list = [...files.values()];
    const kib = (type) => list.filter((f) => f.type === type).reduce((sum, f) => sum + f.size, 0) / 1024;
    console.log(`  ${kib('Script').toFixed(0)} KiB of scripts, ${kib('Stylesheet').toFixed(0)} KiB of styles, ${list.length} files`);
    const seen = list.map((f) => `${f.path} ${f.size}`).join('\n');
    assert.ok(kib('Script') > 0 && kib('Script') <= 200, seen);
    assert.ok(kib('Stylesheet') > 0 && kib('Stylesheet') <= 40, seen);
    assert.ok(list.length < 10, seen);
    assert.deepEqual(complaints, []);
    await close();
  });
}

test('25: the start is never blank: a frame at once, and words when it takes long', slow, async () => {
  for (const [locale, held, words] of [['en', /\/assets\/.*\.js$/, ['Connecting to the service…', 'The service is responding slowly']], ['fr', /\/console\/session$/, ['Connexion au service…', 'Le service répond lentement']]]) {
    const { page, close } = await w.open({ locale });
    let answer;
    const answered = new Promise((resolve) => (answer = resolve));
    await page.route(held, async (route) => {
      await answered;
      await route.continue();
    });
    await page.goto(`${w.gate.url}/console/`, { waitUntil: 'commit' });
    await page.locator('.bar').getByText('DMS').waitFor();
    for (const text of words) await page.getByText(text).waitFor();
    answer();
    await page.locator('h1').waitFor();
    await page.getByText(words[1]).waitFor({ state: 'detached' });
    await close();
  }
});

test('26: another project is shown on the same kind of page', slow, async () => {
  const { queue } = await w.queueWithGroup('here-only');
  const { page, complaints, go, close } = await w.open({ user: 'operator' });
  for (const [path, heading] of [[`/queues/${queue}?tab=messages`, 'Queues'], ['/dead-letters', 'Dead letters'], ['/admin/cluster', 'Cluster']]) {
    await go(path);
    await settled(page);
    const menu = page.getByRole('button', { name: /: switch project$/ });
    const before = await menu.textContent();
    await menu.click();
    await page.getByRole('menuitemradio', { checked: false }).first().click();
    await page.getByRole('heading', { name: heading, level: 1 }).waitFor();
    await until('the other project', async () => (await menu.textContent()) !== before || before);
  }
  assert.deepEqual(complaints, []);
  await close();
});
