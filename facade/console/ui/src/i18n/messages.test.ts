import { parse, TYPE, type MessageFormatElement } from '@formatjs/icu-messageformat-parser';
import { expect, test } from 'vitest';
import { known, subscriptionKey } from '.';
import { messages } from './messages';
import { subscriptions } from './subscriptions';

function places(elements: MessageFormatElement[]): string[] {
  return elements.flatMap((e) => {
    if (e.type === TYPE.literal || e.type === TYPE.pound) return [];
    if (e.type === TYPE.plural || e.type === TYPE.select) return [e.value, ...Object.values(e.options).flatMap((o) => places(o.value))];
    return 'value' in e ? [e.value] : [];
  });
}

test('both languages have the same places for values', () => {
  for (const [key, [en, fr]] of Object.entries(messages)) {
    expect([key, ...new Set(places(parse(fr)))].sort()).toEqual([key, ...new Set(places(parse(en)))].sort());
    expect(fr.trim(), key).not.toBe('');
  }
});

test('French has French marks', () => {
  for (const [key, [, fr]] of Object.entries(messages)) {
    expect(fr, key).not.toMatch(/[a-zàéèê]'[a-zàéèê]/i);
    expect(fr, key).not.toMatch(/[^\s{][:;?!](\s|$)/u);
  }
});

test('each text about subscriptions replaces one with the same values, and does not say "group"', () => {
  for (const [variant, texts] of Object.entries(subscriptions)) {
    const key = variant.replace('@subscription', '');
    if (!known(key)) throw new Error(`${variant} replaces no text`);
    expect(subscriptionKey(key)).toBe(variant);
    expect(new Set(places(parse(texts[0])))).toEqual(new Set(places(parse(messages[key][0]))));
    expect(texts.join().replaceAll('{group}', '')).not.toMatch(/group/i);
  }
  expect(subscriptionKey('groups.name')).toBe('groups.name');
});
