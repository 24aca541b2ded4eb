// DMS against npm's oidc-provider. Both are configured with the snippets of the manual's page on identity providers.
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { compileFunction } from 'node:vm';
import { Provider } from 'oidc-provider';
import { freePorts } from './cluster.mjs';
import { binary, fillIn, launch, run, signInButton, until } from './world.mjs';

const manual = readFileSync(join(import.meta.dirname, '../../../../deploy/docs/operations/identity-providers.md'), 'utf8');
const snippet = (marker) => manual.split(`<!-- ${marker} -->\n`)[1].split(/```\w*\n/)[1];

const project = '8f14e45fceea167a5a36dedd4bea2543';
const accounts = {
  alice: { email: 'alice@example.com', email_verified: true, groups: ['staff', `dms/${project}/manager`, `dms/${'b'.repeat(32)}/admin`] },
  unverified: { email: 'unverified@example.com', email_verified: false, groups: [`dms/${project}/manager`] },
  checkout: { groups: [`dms/${project}/producer`] },
};
/** The lifetime of users' tokens in seconds. It is short, so that the tests see them refreshed. */
const lifetime = 10;
const secret = randomUUID();
const folder = mkdtempSync(join(tmpdir(), 'dms-oidc-'));
const config = join(folder, 'dms.yaml');
const server = createServer();
const refreshes = { 'dms-console': 0, 'dms-cli': 0 };
let issuer, endpoint, node, browser;

function startProvider() {
  const example = readFileSync(join(import.meta.dirname, '../../../../deploy/examples/identity/oidc-provider.js'), 'utf8');
  const code = `${example.replace('export const', 'const').replaceAll('https://dms.example.com', endpoint)}; return options;`;
  const options = compileFunction(code, ['claimsOf', 'process'])((id) => accounts[id], { env: { CHECKOUT_SECRET: secret } });
  // Only the signing key and the lifetimes are the test's own.
  const provider = new Provider(issuer, {
    ...options,
    jwks: { keys: [generateKeyPairSync('ec', { namedCurve: 'P-384' }).privateKey.export({ format: 'jwk' })] },
    enabledJWA: { idTokenSigningAlgValues: ['ES384'] },
    clientDefaults: { id_token_signed_response_alg: 'ES384' },
    ttl: { AccessToken: lifetime, IdToken: lifetime },
  });
  // The provider's pages import a web font. Tests stay on loopback.
  provider.use(async (ctx, next) => {
    await next();
    if (typeof ctx.body === 'string') ctx.body = ctx.body.replaceAll(/@import url\([^)]*\);/g, '');
  });
  provider.on('grant.success', (ctx) => {
    if (ctx.oidc.params.grant_type === 'refresh_token') refreshes[ctx.oidc.client.clientId]++;
  });
  server.on('request', provider.callback());
}

before(async () => {
  const [api, admin, cluster] = await freePorts(3);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  // To a browser, localhost and 127.0.0.1 are different sites.
  issuer = `http://localhost:${server.address().port}`;
  endpoint = `http://127.0.0.1:${api}`;
  startProvider();
  execFileSync(binary, ['keys', 'init', '--dir', join(folder, 'keys')]);
  writeFileSync(config, `api: {listen: "127.0.0.1:${api}"}
admin: {listen: "127.0.0.1:${admin}"}
cluster: {listen: "127.0.0.1:${cluster}"}
disk: {limit: 2GiB, reserve: 1MiB, keep_free: 64MiB}
${snippet('identity provider').replace('https://login.example.com', issuer)}    clock_skew: 1s
`);
  node = await run(['serve', '--config', config], async () => (await fetch(`http://127.0.0.1:${admin}/readyz`).catch(() => null))?.ok === true || 'not ready');
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await node?.stop('SIGKILL');
  server.closeAllConnections();
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

const dms = (...args) => promisify(execFile)(binary, args, { env: { HOME: folder, XDG_CONFIG_HOME: folder }, timeout: 120_000 });

async function newPage() {
  const context = await browser.newContext({ locale: 'en' });
  context.setDefaultTimeout(60_000);
  await context.route((url) => ![issuer, endpoint].includes(url.origin), (route) => route.abort());
  return context.newPage();
}

/** authenticate enters a password at the provider, and consents. */
async function authenticate(page, user) {
  await page.locator('input[type=password]').waitFor();
  await fillIn(page, user);
  await page.getByRole('button', { name: 'Continue' }).click();
}

async function signIn(user) {
  const page = await newPage();
  await page.goto(`${endpoint}/console/`);
  await signInButton(page).click();
  await authenticate(page, user);
  return page;
}

const session = (page) => page.evaluate(async () => (await fetch('/console/session')).json());

test('the console signs in, refreshes its tokens and signs out', async () => {
  const begun = Date.now();
  const page = await signIn('alice');
  await page.locator('h1', { hasText: 'Overview' }).waitFor();
  const first = await session(page);
  assert.equal(first.name, 'alice@example.com');
  assert.deepEqual(first.projects.map((p) => [p.id, p.roles]), [[project, ['manager']]]);
  assert.equal(Date.parse(first.ends_at) - Date.parse(first.started_at), 12 * 3600_000);

  // Each refresh fetches the claims again. The second one uses a rotated refresh token.
  accounts.alice.groups.push(`dms/${project}/viewer`);
  await until('two refreshes', async () => {
    const now = await session(page);
    assert.equal(now.subject, 'alice');
    return (refreshes['dms-console'] >= 2 && now.projects[0].roles.includes('viewer')) || now;
  });
  assert.ok(refreshes['dms-console'] <= (Date.now() - begun) / (lifetime * 400), `${refreshes['dms-console']} refreshes`);

  await page.getByRole('button', { name: /Signed in as/ }).click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.getByRole('button', { name: 'Yes, sign me out' }).click();
  await page.waitForURL(`${endpoint}/console/`);
  assert.equal((await session(page)).status, 401);
  await signInButton(page).click();
  await page.locator('input[type=password]').waitFor();
});

test('the log explains a rejected console sign-in', async () => {
  const page = await signIn('unverified');
  await page.getByText("This service rejected the identity provider's token").waitFor();
  await until('the reason is logged', () => node.output().includes('the address is not verified') || node.output());
});

test('dms login uses the device flow, and later commands refresh the token', async () => {
  const login = dms('login', '--endpoint', endpoint);
  login.catch(() => undefined); // awaited below
  let prompt = '';
  login.child.stderr.on('data', (text) => (prompt += text));
  await until('the code is shown', () => prompt.includes('confirm the code') || prompt);
  const page = await newPage();
  await page.goto(prompt.match(/http\S+/)[0]);
  await page.getByText('Confirm Device').waitFor();
  await page.getByRole('button', { name: 'Continue' }).click();
  await authenticate(page, 'alice');
  assert.match((await login).stdout, /current profile/);

  await dms('queue', 'create', 'orders');
  // The provider revokes the sign-in if a refresh token is used twice.
  await until('a refresh', async () => {
    await Promise.all([dms('token'), dms('token')]);
    await new Promise((done) => setTimeout(done, 500));
    return refreshes['dms-cli'] > 0;
  });
  assert.match((await dms('queue', 'list')).stdout, /orders/);
  assert.equal((await dms('profile', 'delete', 'default')).stderr, '');
});

test('a machine uses client credentials', async () => {
  const response = await fetch(`${issuer}/token`, {
    redirect: 'error',
    method: 'POST',
    headers: { Authorization: `Basic ${btoa(`checkout:${secret}`)}` },
    body: new URLSearchParams({ grant_type: 'client_credentials' }),
  });
  const token = (await response.json()).access_token;
  const file = join(folder, 'token');
  writeFileSync(file, token);
  assert.match((await dms('check', '--config', config, '--token', file)).stdout, new RegExp(`${project}: producer`));
  await dms('login', 'machine', '--endpoint', endpoint, '--token-file', file);
  assert.match((await dms('message', 'send', 'orders', 'hello')).stdout, /1 sent/);
  await assert.rejects(dms('queue', 'create', 'more'), /403/);

  const forged = `${token.slice(0, token.lastIndexOf('.'))}.${'A'.repeat(128)}`;
  const rejected = await fetch(`${endpoint}/v2/${project}/queues`, { headers: { Authorization: `Bearer ${forged}` } });
  assert.equal(rejected.status, 401);
  const line = () => node.output().split('\n').find((l) => l.includes(rejected.headers.get('X-Request-Id')));
  await until('the rejection is logged', () => line() !== undefined);
  assert.match(line(), /credential rejected.*signature/);
  assert.ok(!node.output().includes(token.split('.')[1]));
});
