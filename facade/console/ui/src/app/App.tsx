import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { createBrowserRouter, RouterProvider } from 'react-router';
import { ApiError } from '../api/http';
import { Language } from '../i18n';
import { FlashProvider } from './flash';
import { Frame } from './Frame';
import { Gate, Waiting } from './gate';
import { Lost } from './lost';
import { PanelProvider } from './panel';
import { PreferencesProvider, usePreferences } from './preferences';
import { pages } from './pages';

/** A freeze outlasts the retries, so its error is shown at once. */
const projectFrozen = '10250006';

const client = new QueryClient({
  defaultOptions: {
    queries: {
      staleTime: 500,
      refetchOnWindowFocus: false,
      networkMode: 'always',
      retry: (failures, err) => failures < 2 && err instanceof ApiError && !err.code.endsWith(projectFrozen) && (err.status === 0 || err.status === 429 || err.status >= 500),
      retryDelay: (failures, err) => (err instanceof ApiError && err.retryAfter ? err.retryAfter * 1000 : 400 * 2 ** failures),
    },
    mutations: { networkMode: 'always' },
  },
});

// A preview of a destructive action must not show the counts of an earlier one.
client.setQueryDefaults(['dry'], { gcTime: 0 });

const router = createBrowserRouter(
  [{ element: <Gate><Frame /></Gate>, HydrateFallback: Waiting, errorElement: <Lost />, children: [{ errorElement: <Lost />, children: pages }] }],
  { basename: '/console/' },
);

function Speaking({ children }: { children: ReactNode }) {
  return <Language locale={usePreferences().preferences.locale}>{children}</Language>;
}

export function App() {
  return (
    <QueryClientProvider client={client}>
      <PreferencesProvider>
        <Speaking>
          <FlashProvider>
            <PanelProvider>
              <RouterProvider router={router} />
            </PanelProvider>
          </FlashProvider>
        </Speaking>
      </PreferencesProvider>
    </QueryClientProvider>
  );
}
