// The reference library of Standard Webhooks verifies the requests of an HTTP target.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { on, once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { Webhook, WebhookVerificationError } from 'standardwebhooks';

const { DMS_ENDPOINT, DMS_PROJECT_ID, DMS_TOKEN } = process.env;

async function call(method, path, body) {
  const response = await fetch(`${DMS_ENDPOINT}/v2/${DMS_PROJECT_ID}${path}`, {
    redirect: 'error',
    method,
    headers: { 'X-Auth-Token': DMS_TOKEN, 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text && JSON.parse(text);
}

const newSecret = () => `whsec_${randomBytes(32).toString('base64')}`;

for (const [format, secret] of [[undefined, newSecret()], ['raw', 'a secret of plain text']]) {
  test(`a request and its retry verify with a ${format ?? 'whsec_'} secret`, { timeout: 120_000 }, async (t) => {
    const server = createServer().listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const requests = on(server, 'request');
    const queue = `/queues/${(await call('POST', '/queues', { name: `webhooks-${format}` })).id}`;
    t.after(() => call('DELETE', queue));
    await call('POST', `${queue}/groups`, { groups: [{ name: 'hook', target: { url: `http://localhost:${server.address().port}/in`, secret } }] });
    const message = { body: { text: 'café ☕ <&>' }, attributes: { region: 'eu' } };
    await call('POST', `${queue}/messages`, { messages: [message] });

    const ids = [];
    for (const status of [500, 204]) {
      const [request, response] = (await requests.next()).value;
      const rawBody = await buffer(request);
      response.writeHead(status).end();
      assert.deepEqual(new Webhook(secret, { format }).verify(rawBody, request.headers), message);
      assert.throws(() => new Webhook(newSecret()).verify(rawBody, request.headers), WebhookVerificationError);
      ids.push(request.headers['webhook-id']);
    }
    assert.equal(ids[0], ids[1]);
  });
}
