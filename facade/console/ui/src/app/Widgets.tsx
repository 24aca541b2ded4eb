import { I18nProvider } from '@cloudscape-design/components/i18n';
import { useEffect, useState } from 'react';
import { Outlet } from 'react-router';
import type { Locale } from '../lib/format';
import { usePreferences } from './preferences';

const words: Record<Locale, () => Promise<{ default: unknown }>> = {
  en: () => import('@cloudscape-design/components/i18n/messages/all.en.json'),
  fr: () => import('@cloudscape-design/components/i18n/messages/all.fr.json'),
};

interface Words {
  locale: Locale;
  messages: never;
}

const loaded = new Map<Locale, Words>();

/** Widgets gives Cloudscape its words, for the pages that are made of it. */
export default function Widgets() {
  const { locale } = usePreferences().preferences;
  const [shown, show] = useState(loaded.get(locale));
  useEffect(() => {
    let gone = false;
    void (async () => {
      const found = loaded.get(locale) ?? { locale, messages: (await words[locale]()).default as never };
      loaded.set(locale, found);
      if (!gone) show(found);
    })();
    return () => {
      gone = true;
    };
  }, [locale]);
  return shown ? <I18nProvider locale={shown.locale} messages={[shown.messages]}><Outlet /></I18nProvider> : null;
}
