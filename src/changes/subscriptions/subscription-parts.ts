import type { Erasures } from '../../log/erasure/erasures.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import type { EnvironmentSettings } from '../effects/environment.js';
import type { PastStateParts } from '../../history/past-states-feature.js';
import type { ReferenceSettings } from '../../constraints/references/references-feature.js';

export type SubscriptionParts = PastStateParts &
  ProjectionParts & {
    readonly erasures: Erasures;
    readonly settings: EnvironmentSettings & ReferenceSettings;
  };
