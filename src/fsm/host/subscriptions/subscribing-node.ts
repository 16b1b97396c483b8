import type { Abort } from '../../../core/facade.js';
import type { LeaderParts } from '../leader/leader-parts.js';
import type { GivenRelease } from '../node-internals.js';
import type { Reads } from '../requests/reads.js';

/** What the cluster's subscriptions use of the `Host`. */
export interface SubscribingNode extends Pick<
  LeaderParts,
  'consensus' | 'machines' | 'releases' | 'runtime' | 'state'
> {
  readonly reads: Reads;
  readonly leader: { readonly isReady: boolean } | undefined;
  propose(payload: Uint8Array, deadline: Abort, suited: () => GivenRelease): Promise<unknown>;
}
