import type { AuditRecord } from '../api/types';
import type { T } from '../i18n';

/** Of a caller in another project, only the account is known. */
export const isForeign = (actor: AuditRecord['actor']) => actor?.issuer === 'account';

/** who names a caller as the audit trail can be searched for. */
export const who = (t: T, a: AuditRecord['actor']) => (isForeign(a) ? `${a?.subject} (${t('shared.other')})` : (a?.subject ?? a?.key_id ?? a?.client ?? '–'));
