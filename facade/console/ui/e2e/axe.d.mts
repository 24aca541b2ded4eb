import type { Page } from 'playwright-core';

export function barriers(page: Page): Promise<string[]>;
