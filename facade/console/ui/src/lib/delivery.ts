// The form of a delivery policy. An empty field is no limit.
import type { DeliveryChange, DeliveryPolicy } from '../api/types';

export type PolicyForm = Record<'rate' | 'maxInFlight' | 'retryMin' | 'retryMax', string>;

const longestRetry = 43_200;

export const policyRanges: Record<keyof PolicyForm, [from: number, to: number]> = { rate: [0.001, 1_000_000], maxInFlight: [1, 120_000], retryMin: [1, longestRetry], retryMax: [1, longestRetry] };

export function policyForm(policy?: DeliveryPolicy): PolicyForm {
  return { rate: String(policy?.rate ?? ''), maxInFlight: String(policy?.max_in_flight ?? ''), retryMin: String(policy?.retry?.min_seconds ?? ''), retryMax: String(policy?.retry?.max_seconds ?? '') };
}

/** rangeOf returns the values that a field accepts. The longest retry delay cannot be below the first. */
export function rangeOf(form: PolicyForm, field: keyof PolicyForm): [from: number, to: number] {
  return field === 'retryMax' && form.retryMin && isValid(form, 'retryMin') ? [Number(form.retryMin), longestRetry] : policyRanges[field];
}

export function isValid(form: PolicyForm, field: keyof PolicyForm): boolean {
  const [from, to] = rangeOf(form, field);
  const value = Number(form[field]);
  return form[field] === '' || (value >= from && value <= to && (field === 'rate' || Number.isInteger(value)));
}

const numberOrNull = (text: string) => (text === '' ? null : Number(text));

/** policyChange contains only the fields that were edited. */
export function policyChange(before: PolicyForm, form: PolicyForm): DeliveryChange {
  const change: DeliveryChange = {};
  if (form.rate !== before.rate) change.rate = numberOrNull(form.rate);
  if (form.maxInFlight !== before.maxInFlight) change.max_in_flight = numberOrNull(form.maxInFlight);
  if (form.retryMin !== before.retryMin || form.retryMax !== before.retryMax) {
    change.retry = form.retryMin || form.retryMax ? { min_seconds: numberOrNull(form.retryMin), max_seconds: numberOrNull(form.retryMax) } : null;
  }
  return change;
}
