import react from '@vitejs/plugin-react';
import { join } from 'node:path';
import { defineConfig } from 'vite';
import { clean, compress, systemFonts, theme } from './build/plugins.ts';

const dist = join(import.meta.dirname, '..', 'dist');

// DMS_ENDPOINT and DMS_TOKEN (.dms/dev.env) let "npm run dev" use a service that runs.
const service = {
  target: process.env.DMS_ENDPOINT ?? 'http://127.0.0.1:8080',
  ...(process.env.DMS_TOKEN ? { headers: { 'X-Auth-Token': process.env.DMS_TOKEN } } : {}),
};

export default defineConfig({
  base: '/console/',
  plugins: [react(), theme(), systemFonts(), clean(dist), compress(dist)],
  build: {
    outDir: dist,
    emptyOutDir: false,
    target: 'es2022',
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    sourcemap: false,
    chunkSizeWarningLimit: 2000,
    rolldownOptions: {
      output: {
        codeSplitting: {
          // Few files, so few requests: what the first page imports, what it shows a moment later, and what only the other pages need.
          groups: [
            { name: 'base', tags: ['$initial'], test: /node_modules(?!.*\.css)/, priority: 6 },
            { name: 'start', tags: ['$initial'], priority: 5 },
            { name: 'chart', test: /uplot|src\/parts\/chart(s|lines)?\.tsx?|src\/pages\/Top/, priority: 4 },
            { name: 'guide', test: /src\/pages\/Guide|src\/parts\/codeblock\.tsx/, priority: 3 },
            { name: 'yaml', test: /js-yaml/, priority: 3 },
            { name: 'widgets', test: /node_modules(?!.*all\.(en|fr)\.json)/, priority: 2 },
            { name: 'parts', test: /src\/(parts|api|lib)\//, priority: 1 },
          ],
        },
      },
    },
  },
  server: { proxy: { '^/(v1|v1\\.0|v2|admin|openapi\\.yaml|console/(session|login))': service } },
});
