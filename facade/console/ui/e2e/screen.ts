// How the typed tests find things on a page.
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { barriers } from './axe.mjs';

type Role = Parameters<Page['getByRole']>[0];
type Name = string | RegExp;

export function screen(page: Page) {
  const dialog = page.getByRole('dialog');
  const role = (kind: Role, name: Name, within: Page | Locator = page) => within.getByRole(kind, { name, exact: true });
  const click = (name: Name, within?: Page | Locator) => role('button', name, within).first().click();
  return {
    page,
    dialog,
    role,
    click,
    fill: (label: Name, text: string) => role('textbox', label).last().fill(text),
    shows: (text: Name, within: Page | Locator = page) => within.getByText(text).filter({ visible: true }).first().waitFor(),
    choose: async (select: RegExp, option: Name) => {
      await click(select);
      await role('option', option).click();
    },
    confirm: async (action: string) => {
      await click(action, dialog);
      await dialog.waitFor({ state: 'detached' });
    },
  };
}

export type Screen = ReturnType<typeof screen>;

/** usable checks a page for accessibility violations and sideways scrolling, at a desktop's and a phone's width. */
export async function usable(page: Page, name: string) {
  const before = page.viewportSize()!;
  for (const width of [1440, 390]) {
    await page.setViewportSize({ width, height: 900 });
    await expect.poll(() => barriers(page), { message: `${name} at ${width} px`, timeout: 15_000 }).toEqual([]);
    if (process.env.DMS_SCREENSHOTS) await page.screenshot({ path: join(process.env.DMS_SCREENSHOTS, `${name}-${width}.png`), fullPage: true });
  }
  await page.setViewportSize(before);
}
