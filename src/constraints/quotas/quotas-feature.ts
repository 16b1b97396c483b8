import type { Quota } from '../../codecs/definitions/table-types.js';
import type { StoreParts } from '../../core/store-parts.js';
import { checkQuota } from '../../codecs/definitions/check-quota.js';
import { Quotas } from './quotas.js';

export interface QuotaSettings {
  /** The limits of the whole store. */
  readonly limits: Quota | undefined;
}

type Needed = StoreParts & { readonly settings: QuotaSettings };
export type QuotaParts = Needed & { readonly quotas: Quotas };

/** @throws `DefinitionInvalid` */
export function quotaSettings({ limits }: { readonly limits?: unknown }): QuotaSettings {
  return { limits: checkQuota('limits', limits) };
}

/** Refuses transactions that exceed a limit of the store or of a table. */
export function addQuotas({ settings, engine, transactions, whenWritable }: Needed): Pick<QuotaParts, 'quotas'> {
  const quotas = new Quotas(engine, transactions);
  whenWritable.push(() => quotas.enforce(settings.limits, settings.definitions));
  return { quotas };
}
