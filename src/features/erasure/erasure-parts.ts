import type { Erasures } from '../../log/erasures.js';
import type { ProjectionParts } from '../projections/projections-feature.js';
import type { StoreErasure } from './erasure-plan.js';
import type { PersonalRule } from './personal-fields.js';

export type ErasureParts = ProjectionParts & {
  readonly settings: { readonly personalMeta: readonly PersonalRule[] };
  readonly erasures: Erasures<StoreErasure>;
};
