import { json } from './http';
import type { components } from './schema';

export type Definitions = components['schemas']['Definitions'];
export type Applied = components['schemas']['AppliedDefinitions'];

/** The largest file that the service accepts, in bytes. */
export const maxFileSize = 1 << 20;

export const readDefinitions = (project: string) => json<Definitions>(project, { method: 'GET', path: '/definitions' });

export type Extra = NonNullable<Applied['extra']>[number];

export interface ApplyOptions {
  dryRun?: boolean;
  /** The token of the plan whose removals are confirmed. A dry run accepts any text. */
  prune?: string | undefined;
  deleteMessages?: boolean;
  /** The owner from which the file takes over the objects that it names, or "none". */
  adopt?: string | undefined;
  onProgress?: (remaining: number) => void;
}

/** applyDefinitions sends the bytes unchanged, so that the service can check their encoding. It returns all changes. */
export async function applyDefinitions(project: string, file: Blob, o: ApplyOptions): Promise<Applied> {
  const post = (prune: string | undefined) => {
    const query = { dry_run: String(!!o.dryRun), adopt: o.adopt, ...(prune ? { prune, delete_messages: String(!!o.deleteMessages) } : {}) };
    return json<Applied>(project, { method: 'POST', path: '/definitions', query }, { file });
  };
  const first = await post(o.prune);
  for (let last = first; last.remaining > 0; last = await post(last.prune)) o.onProgress?.(last.remaining);
  return first;
}
