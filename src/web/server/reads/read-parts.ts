import type { Position } from '../../../core/facade.js';
import type { Policy } from '../access/policy.js';
import type { ServedDefinitions } from '../releases/served-definitions.js';
import type { ServerParts } from '../route.js';

/** What the routes for reading share. */
export interface ReadParts extends ServerParts {
  readonly policy: Policy;
  readonly definitions: ServedDefinitions;
}

export function positionOf({ lineage, offset }: Position): Position {
  return { lineage, offset };
}
