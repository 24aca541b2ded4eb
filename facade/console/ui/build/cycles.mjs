// Fails if the console's files import each other in a cycle. oxlint's import/no-cycle would miss cycles through lazy imports.
import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const root = fileURLToPath(new URL('..', import.meta.url));
const files = new Set(ts.sys.readDirectory(root, ['.ts', '.tsx', '.mts', '.js', '.jsx', '.mjs'], ['node_modules']));

/** importsOf returns the console's files that a file imports, including types and lazy imports. */
function importsOf(file) {
  const { importedFiles } = ts.preProcessFile(readFileSync(file, 'utf8'), true, true);
  return importedFiles
    .filter(({ fileName }) => fileName.startsWith('.'))
    .flatMap(({ fileName }) => ['', '.ts', '.tsx', '/index.ts', '/index.tsx'].map((end) => resolve(dirname(file), fileName) + end).find((path) => files.has(path)) ?? []);
}

const checked = new Set();

function check(file, importers) {
  if (importers.includes(file)) {
    const cycle = [...importers.slice(importers.indexOf(file)), file];
    console.error(`import cycle: ${cycle.map((path) => relative(root, path)).join(' -> ')}`);
    process.exitCode = 1;
  } else if (!checked.has(file)) {
    checked.add(file);
    for (const imported of importsOf(file)) check(imported, [...importers, file]);
  }
}

for (const file of files) check(file, []);
