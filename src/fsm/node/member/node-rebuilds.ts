import type { NodeState } from '../node-state.js';
import type { NodeStatus } from '../status-types.js';

export type RebuildsHost = Pick<NodeState, 'store'>;

/** The projections that a node cannot read yet; undefined if there is none. */
export function rebuildsOf({ store }: RebuildsHost): NodeStatus['rebuilds'] {
  const all = store?.parts.rebuilds.stats() ?? [];
  if (all.length === 0) return undefined;
  return all.map(({ projection, state, progress, lastError }) => ({
    projection,
    state,
    progress,
    ...(lastError && { problem: lastError.message }),
  }));
}
