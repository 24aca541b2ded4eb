import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import Link from '@cloudscape-design/components/link';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { ApiError } from '../api/http';
import { PageHeader } from '../app/page';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { environment } from '../lib/clientcode';
import { curl } from '../lib/code';
import { readDocument } from './openapi';
import { Code } from '../parts/codeblock';
import { Failure, Skeleton } from '../parts/states';
import { Call } from './Call';

export default function Reference() {
  const t = useT();
  const start = `${environment(location.origin, useProject())}\n${curl({ method: 'GET', path: '/queues' })}`;
  const [find, setFind] = useState('');
  const document = useQuery({
    queryKey: ['openapi'],
    staleTime: Infinity,
    queryFn: async () => {
      const response = await fetch('/openapi.yaml');
      if (!response.ok) throw new ApiError(response.status, '', response.statusText, response.headers.get('X-Request-Id') ?? '');
      return response.text();
    },
  });
  const read = useMemo(() => (document.data === undefined ? null : readDocument(document.data)), [document.data]);
  const list = read?.operations ?? [];
  const wanted = find.trim().toLowerCase();
  const shown = list.filter((o) => `${o.method} ${o.path} ${o.summary} ${o.id}`.toLowerCase().includes(wanted));
  const tags = [...new Set(shown.map((o) => o.tag))];
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('nav.api')} description={t('api.lead')} actions={<Link href="/openapi.yaml" target="_blank" external externalIconAriaLabel="↗">{t('api.document')}</Link>} />
      <Container footer={<>{t('api.tutorial')} <code>deploy/docs/tutorial</code></>} header={<Header variant="h2" description={t('api.starttext')}>{t('api.start')}</Header>}><Code text={start} what="curl" /></Container>
      <Container header={<Header variant="h2" counter={list.length > 0 ? `(${shown.length})` : ''}>{t('api.operations')}</Header>}>
        {document.error && <Failure error={document.error} retry={() => void document.refetch()} />}
        {document.isPending && <Skeleton lines={8} />}
        {read && (
          <SpaceBetween size="l">
            <div data-filter><Input type="search" ariaLabel={t('api.find')} placeholder={t('api.find')} value={find} clearAriaLabel={t('action.clear')} onChange={(e) => setFind(e.detail.value)} /></div>
            {tags.map((tag) => (
              <section key={tag} aria-label={tag} lang="en">
                <h3 className="tag" lang="en">{tag}</h3>
                <div className="operations">{shown.filter((o) => o.tag === tag).map((o) => <Call key={o.id} operation={o} document={read} />)}</div>
              </section>
            ))}
          </SpaceBetween>
        )}
      </Container>
    </SpaceBetween>
  );
}
