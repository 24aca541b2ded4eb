// Minimal SQS and SNS clients, signed with Signature Version 4.
import { createHash, createHmac } from 'node:crypto';

const hash = (text) => createHash('sha256').update(text).digest('hex');
const hmac = (key, text) => createHmac('sha256', key).update(text).digest();

async function post(env, service, extraHeaders, body) {
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = [now.slice(0, 8), env.AWS_REGION, service, 'aws4_request'];
  const headers = { ...extraHeaders, host: new URL(env.DMS_ENDPOINT).host, 'x-amz-date': now };
  const names = Object.keys(headers).sort();
  const canonical = ['POST', '/', '', ...names.map((name) => `${name}:${headers[name]}`), '', names.join(';'), hash(body)].join('\n');
  const key = scope.reduce(hmac, `AWS4${env.AWS_SECRET_ACCESS_KEY}`);
  const signature = hmac(key, ['AWS4-HMAC-SHA256', now, scope.join('/'), hash(canonical)].join('\n')).toString('hex');
  headers.authorization = `AWS4-HMAC-SHA256 Credential=${env.AWS_ACCESS_KEY_ID}/${scope.join('/')}, SignedHeaders=${names.join(';')}, Signature=${signature}`;
  const response = await fetch(env.DMS_ENDPOINT, { method: 'POST', redirect: 'error', headers, body });
  const text = await response.text();
  if (!response.ok) throw new Error(`${service}: ${response.status} ${text}`);
  return text;
}

export async function sqs(env, action, input) {
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `AmazonSQS.${action}` };
  return JSON.parse((await post(env, 'sqs', headers, JSON.stringify(input))) || '{}');
}

/** sns returns the response as XML. */
export function sns(env, action, input) {
  return post(env, 'sns', { 'content-type': 'application/x-www-form-urlencoded' }, new URLSearchParams({ Action: action, Version: '2010-03-31', ...input }).toString());
}
