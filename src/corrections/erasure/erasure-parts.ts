import type { Erasures } from '../../log/erasure/erasures.js';
import { tablesOf } from '../../engine/views/read-set.js';
import type { StoreParts } from '../../core/store-parts.js';
import { erasedQueryConflict, erasureConflict } from '../../txn/metadata/erases.js';
import type { EventParts } from '../../commands/events/events-feature.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import type { QuotaParts } from '../../constraints/quotas/quotas-feature.js';
import type { ReferenceParts } from '../../constraints/references/references-feature.js';
import type { StoreErasure } from './targets/erasure-plan.js';
import { personalRules, type PersonalRule } from '../../codecs/definitions/personal-fields.js';
import type { PastStateParts } from '../../history/past-states-feature.js';

export interface ErasureSettings {
  /** Empty if the program says that nothing in `meta` is personal. */
  readonly personalMeta: readonly PersonalRule[] | undefined;
}

export type ErasureParts = PastStateParts &
  ProjectionParts &
  ReferenceParts &
  QuotaParts &
  Pick<EventParts, 'deciderStates'> &
  ExpiryParts & {
    readonly settings: ErasureSettings & { readonly machine: unknown };
    readonly erasures: Erasures<StoreErasure>;
  };

/** @throws `DefinitionInvalid` */
export function erasureSettings(options: Partial<Record<keyof ErasureSettings, unknown>>): ErasureSettings {
  return {
    personalMeta: personalRules('personalMeta', options.personalMeta),
  };
}

/** Makes a query in `expect` conflict with later erasures of its tables, since their batches omit the erased rows. */
export function addErasure({ transactions, pending, committer, retained }: StoreParts): void {
  const source = { metadata: pending, committer, log: retained };
  transactions.hooks.set('checkReads', 'erasure', (reads, since, after) => {
    const erased = erasureConflict(source, after, () => tablesOf(reads));
    if (erased !== undefined) throw erasedQueryConflict(erased, since);
  });
}
