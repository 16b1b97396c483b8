import type { Erasures } from '../../log/erasures.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { ProjectionParts } from '../projections/projections-feature.js';
import type { QuotaParts } from '../quotas/quotas-feature.js';
import type { ReferenceParts } from '../references/references-feature.js';
import type { StoreErasure } from './erasure-plan.js';
import { personalRules, type PersonalRule } from '../events/personal-fields.js';

export interface ErasureSettings {
  readonly personalMeta: readonly PersonalRule[];
}

export type ErasureParts = ProjectionParts &
  ReferenceParts &
  QuotaParts &
  ExpiryParts & {
    readonly settings: ErasureSettings;
    readonly erasures: Erasures<StoreErasure>;
  };

/** @throws `DefinitionInvalid` */
export function erasureSettings({ personalMeta }: { readonly personalMeta?: unknown }): ErasureSettings {
  return { personalMeta: personalRules('personalMeta', personalMeta) ?? [] };
}
