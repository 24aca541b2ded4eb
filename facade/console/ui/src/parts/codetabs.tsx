import Tabs from '@cloudscape-design/components/tabs';
import { curl, go, httpie, python } from '../lib/code';
import { Code, type CodeProps } from './code';

/** CodeTabs shows a request in all the languages there are. */
export function CodeTabs({ request, terraform }: CodeProps) {
  const tabs = [
    { id: 'curl', label: 'curl', text: curl(request) },
    { id: 'httpie', label: 'HTTPie', text: httpie(request) },
    { id: 'go', label: 'Go', text: go(request) },
    { id: 'python', label: 'Python', text: python(request) },
    ...(terraform === undefined ? [] : [{ id: 'terraform', label: 'Terraform', text: terraform }]),
  ];
  return <Tabs tabs={tabs.map((tab) => ({ id: tab.id, label: tab.label, content: <Code text={tab.text} what={tab.label} /> }))} />;
}
