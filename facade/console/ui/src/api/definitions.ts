import { json } from './http';
import type { components } from './schema';

export type Definitions = components['schemas']['Definitions'];
export type Applied = components['schemas']['AppliedDefinitions'];

/** The largest file that the service accepts, in bytes. */
export const maxFileSize = 1 << 20;

export const readDefinitions = (project: string) => json<Definitions>(project, { method: 'GET', path: '/definitions' });

/** applyDefinitions sends the bytes unchanged, so that the service can check their encoding. It returns all changes. */
export async function applyDefinitions(project: string, file: Blob, dryRun: boolean, onProgress?: (remaining: number) => void): Promise<Applied> {
  const post = () => json<Applied>(project, { method: 'POST', path: '/definitions', query: { dry_run: String(dryRun) } }, { file });
  const first = await post();
  for (let { remaining } = first; remaining > 0; { remaining } = await post()) onProgress?.(remaining);
  return first;
}
