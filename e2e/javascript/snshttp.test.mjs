// Amazon's validator verifies the requests of an SNS subscription. The environment has the HTTPS endpoint and the credentials.
import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { SNS } from '@aws-sdk/client-sns';
import MessageValidator from 'sns-validator';

const sns = new SNS({});
const { host } = new URL(process.env.AWS_ENDPOINT_URL);
const validator = new MessageValidator(new RegExp(`^${host.replaceAll('.', '\\.')}$`));
const validate = promisify(validator.validate.bind(validator));

for (const SignatureVersion of ['1', '2']) {
  test(`signatures of version ${SignatureVersion} verify`, { timeout: 120_000 }, async (t) => {
    const server = createServer().listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const requests = on(server, 'request');
    async function receive() {
      const [request, response] = (await requests.next()).value;
      const body = await text(request);
      response.end();
      const message = await validate(body);
      assert.equal(message.SignatureVersion, SignatureVersion);
      await assert.rejects(validate({ ...message, Message: 'altered' }), /signature is invalid/);
      return message;
    }

    const { TopicArn } = await sns.createTopic({ Name: `signed-${SignatureVersion}`, Attributes: { SignatureVersion } });
    await sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: `http://127.0.0.1:${server.address().port}/in` });
    const { SubscribeURL } = await receive();
    assert.equal(new URL(SubscribeURL).host, host);
    assert.equal((await fetch(SubscribeURL)).status, 200);

    const MessageAttributes = { region: { DataType: 'String', StringValue: 'eu' } };
    for (const published of [{ Message: 'plain' }, { Message: '{"a": "café ☕ <&>\u2028"}\n', Subject: 'Ünïcode', MessageAttributes }]) {
      const { MessageId } = await sns.publish({ TopicArn, ...published });
      const got = await receive();
      assert.deepEqual([got.MessageId, got.Message, got.Subject], [MessageId, published.Message, published.Subject]);
    }
  });
}
