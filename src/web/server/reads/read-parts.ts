import type { User } from '../../../features/sessions/caller.js';
import type { Position } from '../../../core/facade.js';
import type { Policy } from '../access/policy.js';
import type { AnyServeOptions } from '../options.js';
import type { ServedDefinitions } from '../releases/served-definitions.js';
import type { ServerParts } from '../route.js';

/** What the routes for reading share. */
export interface ReadParts extends ServerParts {
  readonly policy: Policy;
  readonly definitions: ServedDefinitions;
  /** True for a state machine, whose clients may have been at a node that is ahead. */
  readonly canLag: boolean;
  /** What a node will serve once its newest release is active. Undefined after the activation, and for non-nodes. */
  readonly next?: { readonly policy: Policy; readonly commands: AnyServeOptions['commands'] };
  /** Strips from a stored command result the fields that the previous release hides. */
  readonly previousFilter?: (user: User) => (value: unknown) => unknown;
}

export function positionOf({ lineage, offset }: Position): Position {
  return { lineage, offset };
}
