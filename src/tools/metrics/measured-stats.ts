import type { NodeStatus } from '../../fsm/node/status-types.js';
import type { StoreStats } from '../../store/facade.js';
import type { StoresStats } from '../../tenants/stores-types.js';

/** What the metrics read: the `stats` of a store, or their sum over many stores, which has no offsets. */
export interface MeasuredStats extends Omit<
  StoreStats,
  'head' | 'retainedFrom' | 'stored' | 'log' | 'history' | 'builds'
> {
  readonly head?: number;
  readonly retainedFrom?: number;
  readonly stored?: Omit<NonNullable<StoreStats['stored']>, 'from'>;
  readonly log: Pick<StoreStats['log'], 'bytes'>;
  readonly history: Pick<StoreStats['history'], 'checkpointBytes'>;
  readonly stores?: StoresStats;
  readonly node?: NodeStatus;
}
