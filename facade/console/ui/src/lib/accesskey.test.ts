import { expect, test } from 'vitest';
import { sendsOnly } from './accesskey';

test('only a key that sends and observes can have Basic authentication', () => {
  for (const granted of [['producer'], ['viewer', 'producer'], ['produce'], ['produce', 'observe']]) expect(sendsOnly(granted), granted.join()).toBe(true);
  for (const granted of [[], ['viewer'], ['observe'], ['manager'], ['producer', 'consumer'], ['produce', 'inspect']]) expect(sendsOnly(granted), granted.join()).toBe(false);
});
