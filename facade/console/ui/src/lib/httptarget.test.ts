import { expect, test } from 'vitest';
import { httpChange, httpForm, httpProblem, type HTTPForm } from './httptarget';

test('an Authorization value is kept only for its origin', () => {
  const before = httpForm({ queue_name: '', host: 'https://hook.test', url: 'https://hook.test/in', has_authorization: true });
  const sent = (edit: Partial<HTTPForm>) => !httpProblem({ ...before, ...edit }, false) && httpChange(before, { ...before, ...edit });
  const url = 'https://other.test';
  expect(sent({ authorization: ' ' })).toEqual({});
  expect(sent({ url: 'https://HOOK.test:443/new' })).toEqual({ url: 'https://HOOK.test:443/new' });
  expect(sent({ url })).toBe(false);
  expect(sent({ url, authorization: 'Bearer token ' })).toEqual({ url, authorization: 'Bearer token' });
  expect(sent({ url, authorization: 'Bearer token', removeAuthorization: true })).toEqual({ url, authorization: '' });
  expect(sent({ authorization: 'Bearer é' })).toBe(false);
});
