// A message can be scheduled and cancelled, and a queue's size limited, on a phone and in both languages.
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Queue } from '../src/api/types';
import { barriers } from './axe.mjs';
import { screen } from './screen';
import { world, type World } from './world.mjs';

let w: World;
beforeAll(async () => void (w = await world()));
afterAll(() => w?.stop());

const languages = [
  { locale: 'en', more: 'More options', at: 'Deliver at', range: 'within the next 366 days', send: 'Send', cancel: 'Cancel delivery', cancelled: 'Cancelled before it was due', limit: 'Size limit (MiB)', size: '1.5', save: 'Save changes', saved: 'The queue was updated.' },
  { locale: 'fr', more: 'Plus d’options', at: 'Livrer le', range: 'dans les 366 prochains jours', send: 'Envoyer', cancel: 'Annuler la livraison', cancelled: 'Annulé avant son échéance', limit: 'Taille maximale (Mio)', size: '1,5', save: 'Enregistrer', saved: 'La file a été modifiée.' },
];

test.each(languages)('schedule, cancel and limit in $locale', async (words) => {
  const { queue } = await w.queueWithGroup(`reminders-${words.locale}`);
  const { page, go, close } = await w.open({ locale: words.locale, width: 390 });
  const s = screen(page);
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 16);
  await go(`/queues/${queue}?tab=test`);
  await s.click(words.more);
  for (const days of [-2, 400]) {
    await page.getByLabel(words.at).fill(inDays(days));
    await s.shows(words.range);
    expect(await s.role('button', words.send).isDisabled()).toBe(true);
  }
  const time = inDays(30);
  await page.getByLabel(words.at).fill(time);
  expect(await barriers(page)).toEqual([]);
  await s.click(words.send);
  const follow = page.locator('.linked a');
  await follow.waitFor();
  const delayed = async () => (await w.api<{ messages: { due: string }[] }>(`/queues/${queue}/messages?source=delayed`)).messages;
  expect((await delayed()).map((m) => Date.parse(m.due))).toEqual([await page.evaluate((text) => new Date(text).getTime(), time)]);

  await follow.click();
  await s.click(`${words.cancel}…`);
  await s.confirm(words.cancel);
  await s.shows(words.cancelled);
  expect(await delayed()).toEqual([]);

  for (const [text, bytes] of [[words.size, 1_572_864], ['', 0]] as const) {
    await go(`/queues/${queue}?tab=settings`);
    await s.fill(words.limit, text);
    await s.click(words.save);
    await s.shows(words.saved);
    expect((await w.api<Queue>(`/queues/${queue}`)).max_bytes ?? 0).toBe(bytes);
  }
  await close();
});
