import { expect, test } from 'vitest';
import { isValid, policyChange, policyForm, type PolicyForm } from './delivery';

const before = policyForm({ paused: true, rate: 5, retry: { min_seconds: 10, max_seconds: 60 } });

test('a change has only the edited fields, and never the pause', () => {
  expect(policyChange(before, before)).toEqual({});
  expect(policyChange(before, { ...before, rate: '', maxInFlight: '20' })).toEqual({ rate: null, max_in_flight: 20 });
  expect(policyChange(before, { ...before, retryMax: '90' })).toEqual({ retry: { min_seconds: 10, max_seconds: 90 } });
  expect(policyChange(before, { ...before, retryMin: '', retryMax: '' })).toEqual({ retry: null });
});

test('fields accept the ranges of the API', () => {
  const cases: [keyof PolicyForm, string, boolean][] = [
    ['rate', '0.001', true], ['rate', '0', false], ['rate', '', true], ['rate', 'x', false],
    ['maxInFlight', '1.5', false], ['maxInFlight', '120000', true], ['maxInFlight', '120001', false],
    ['retryMax', '9', false], ['retryMax', '10', true], ['retryMin', '43201', false],
  ];
  for (const [field, text, valid] of cases) expect(isValid({ ...before, [field]: text }, field), `${field} ${text}`).toBe(valid);
});
