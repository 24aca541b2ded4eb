// How the typed tests find things on a page.
import type { Locator, Page } from 'playwright-core';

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
