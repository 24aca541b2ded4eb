// Types of the helpers that the TypeScript tests use.
import type { Browser, Locator, Page } from 'playwright-core';

export interface Visitor {
  page: Page;
  complaints: string[];
  go: (path: string) => Promise<unknown>;
  close: () => Promise<void>;
}

export interface World {
  env: Record<string, string>;
  api: <T = unknown>(path: string, body?: unknown, method?: string, project?: string, token?: string) => Promise<T>;
  open: (options?: { user?: string; width?: number; theme?: string; locale?: string; own?: boolean; storage?: object }) => Promise<Visitor>;
  queueWithGroup: (name: string, settings?: object) => Promise<{ queue: string; group: string }>;
  gate: { shut: () => void; open: () => void };
  stop: () => Promise<void>;
}

export const binary: string;
export function launch(flags?: string[]): Promise<Browser>;
export function run(args: string[], ready: (output: string) => unknown): Promise<{ stop: (signal?: string) => Promise<void>; output: () => string }>;
export function api(env: Record<string, string>): World['api'];
export function signInButton(page: Page): Locator;
export function world(flags?: string[]): Promise<World>;
export function until(what: string, condition: () => unknown, ms?: number): Promise<void>;
export function settled(page: Page): Promise<void>;
export function visit(page: Page, route: string): Promise<void>;
export function shell(code: string, env: Record<string, string>): Promise<string>;
export function furnish(w: World, name?: string): Promise<{ queue: string; group: string }>;
