import type { Position } from '../../../core/facade.js';
import type { Policy } from '../access/policy.js';
import type { ServedDefinitions } from '../releases/served-definitions.js';
import type { ServerParts } from '../route.js';

/** What the routes for reading share. */
export interface ReadParts extends ServerParts {
  readonly policy: Policy;
  readonly definitions: ServedDefinitions;
  /** True for a node and a state machine, whose clients may have been at a node that is ahead. */
  readonly canLag: boolean;
}

export function positionOf({ lineage, offset }: Position): Position {
  return { lineage, offset };
}
