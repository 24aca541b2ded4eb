import Tabs from '@cloudscape-design/components/tabs';
import { useT } from '../i18n';
import { curl, go, httpie, python } from '../lib/code';
import { Code, Environment, type CodeProps } from './codeblock';

export interface Snippet {
  label: string;
  text: string;
}

/** SnippetTabs shows alternative snippets, and the environment that they need. */
export function SnippetTabs({ snippets }: { snippets: Snippet[] }) {
  const t = useT();
  const tabs = snippets.map(({ label, text }) => ({ id: label.replaceAll(' ', '-'), label, content: <Code text={text} what={label} /> }));
  return <Tabs tabs={[...tabs, { id: 'environment', label: t('code.environment'), content: <Environment /> }]} />;
}

/** CodeTabs shows a request in all the languages there are. */
export function CodeTabs({ request }: CodeProps) {
  const snippets = [
    { label: 'curl', text: curl(request) },
    { label: 'HTTPie', text: httpie(request) },
    { label: 'Go', text: go(request) },
    { label: 'Python', text: python(request) },
  ];
  return <SnippetTabs snippets={snippets} />;
}
