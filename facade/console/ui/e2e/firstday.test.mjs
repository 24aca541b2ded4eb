// An operator's first day with the release tarball. A temporary directory stands in for the root directory.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { binary, launch, run } from './world.mjs';

const deploy = join(import.meta.dirname, '../../../../deploy');
const root = mkdtempSync(join(tmpdir(), 'dms-firstday-'));
const prefix = join(root, 'usr/local');
const patience = 300_000;
after(() => rmSync(root, { recursive: true, force: true }));

const read = (...path) => readFileSync(join(...path), 'utf8');
const relocate = (text) => text.replaceAll(/(?<=^|\s)\//g, `${root}/`);

/** Returns the CLI of a user who has no other program on the PATH. */
function cli(user) {
  const env = { PATH: join(prefix, 'bin'), HOME: join(root, 'home', user) };
  return (command, input = '') => execFileSync('dms', relocate(command).split(' '), { env, input, encoding: 'utf8', stdio: 'pipe' });
}

function install() {
  const tarball = join(root, 'dms.tar.gz');
  execFileSync(join(deploy, 'package/archive'), [binary, tarball]);
  for (const dir of ['usr/local', 'etc/dms', 'var/lib/dms']) mkdirSync(join(root, dir), { recursive: true });
  execFileSync('tar', ['-xf', tarball, '-C', prefix, '--no-overwrite-dir']);
  const [, fromManual] = read(deploy, 'docs/operations/install.md').match(/<<END\n(.*?)^END$/ms);
  const forTests = 'api: {listen: "127.0.0.1:0"}\nadmin: {listen: "127.0.0.1:0"}\nstop: {drain: 0s}\ndisk: {keep_free: 64MiB, reserve: 1MiB}\n';
  writeFileSync(join(root, 'etc/dms/dms.yaml'), relocate(read(prefix, 'share/doc/dms/dms.yaml') + fromManual) + forTests);
}

/** Runs the command of the systemd unit, and returns the API's URL. */
async function startUnit(t) {
  const [, command] = read(prefix, 'lib/systemd/system/dms.service').match(/^ExecStart=(.*)$/m);
  const [program, ...args] = relocate(command).split(' ');
  assert.equal(program, join(prefix, 'bin/dms'));
  const ready = /^.*"msg":"ready".*\n/m;
  const node = await run(args, (log) => ready.test(log) || log, patience, program);
  t.after(() => node.stop());
  return JSON.parse(node.output().match(ready)[0]).api;
}

async function signIn(browser, url, key) {
  const page = await browser.newPage({ locale: 'en' });
  page.setDefaultTimeout(patience);
  await page.goto(`${url}/console/`);
  await page.getByLabel('Access key ID').fill(key.id);
  await page.getByLabel('Secret access key').fill(key.secret);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
  return page;
}

test('from the tarball to a second tenant in the console, without curl or an identity provider', async (t) => {
  install();
  const operator = cli('operator');
  operator('keys init --dir /var/lib/dms/keys --secret /var/lib/dms/keys/firstkey');
  operator('check --config /etc/dms/dms.yaml');
  const url = await startUnit(t);
  operator(`login --endpoint ${url} --access-key FIRSTKEY`, read(root, 'var/lib/dms/keys/firstkey'));
  operator('queue create payroll');
  const { access_key: key } = JSON.parse(operator('project create shop --first-key -o json'));

  const tenant = cli('tenant');
  tenant(`login --endpoint ${url} --access-key ${key.id}`, key.secret);
  writeFileSync(join(root, 'shop.yaml'), 'queues: [{name: orders, groups: [billing]}]\n');
  tenant('apply /shop.yaml');
  tenant('message send orders', 'the first order\n');
  assert.match(tenant('message consume orders billing --ack --wait 60s'), /the first order/);
  assert.throws(() => tenant('project list'), /403/);
  assert.doesNotMatch(operator('queue list'), /orders/);
  assert.equal(JSON.parse(operator('project show shop -o json')).usage.queues, 1);

  const browser = await launch();
  t.after(() => browser.close());
  const page = await signIn(browser, url, key);
  await page.getByRole('link', { name: 'Queues', exact: true }).first().click();
  await page.locator('h1', { hasText: 'Queues' }).waitFor();
  await page.getByRole('link', { name: 'orders', exact: true }).first().waitFor();
  assert.equal(await page.getByText('payroll').count(), 0);

  const admin = await signIn(browser, url, { id: 'FIRSTKEY', secret: read(root, 'var/lib/dms/keys/firstkey').trim() });
  await admin.getByRole('link', { name: 'Projects', exact: true }).first().click();
  await admin.getByRole('button', { name: 'Delete shop' }).click();
  await admin.getByRole('dialog').getByText(/^The project has 1 queue and stores \d/).waitFor();
});
