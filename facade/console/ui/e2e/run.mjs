// Runs the tests of the console that need a browser: node e2e/run.mjs [parts of files' names].
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

const wanted = process.argv.slice(2);
const files = (suffix) => readdirSync(import.meta.dirname).filter((f) => f.endsWith(suffix) && (wanted.length === 0 || wanted.some((part) => f.includes(part)))).map((f) => join(import.meta.dirname, f));
// Node 20 cannot run TypeScript, so those tests run under Vitest.
const root = join(import.meta.dirname, '..');
const runners = [
  ['.test.mjs', ['--test', '--test-concurrency=1', '--test-reporter=spec']],
  ['.test.ts', [join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--no-file-parallelism', '--reporter=verbose', '--testTimeout=300000', '--hookTimeout=300000']],
];
for (const part of wanted) {
  if (!runners.some(([suffix]) => files(suffix).some((f) => basename(f).includes(part)))) throw new Error(`no test file matches "${part}"`);
}
for (const [suffix, args] of runners) {
  if (files(suffix).length > 0 && spawnSync(process.execPath, [...args, ...files(suffix)], { stdio: 'inherit', cwd: root }).status !== 0) process.exitCode = 1;
}
