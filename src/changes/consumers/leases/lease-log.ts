import type { Abort } from '../../../platform/async/abort.js';
import type { BlockPositions } from '../../../storage/blocks/block-positions.js';

/** What leased consumers need of a shared log, or of a cluster. */
export interface LeaseLog {
  readonly floor: number;
  readonly positions?: Pick<BlockPositions, 'update' | 'idleCall'> | undefined;
  readonly newest: { readonly generation: string } | undefined;
  readonly ancestry: {
    endOf(lineage: string): Promise<number | undefined>;
    knownEndOf(lineage: string): number | undefined;
  };
  findFloor(): Promise<void>;
  /** Resolves when the next update of the records is due. */
  tick(ms: number, signal: Abort, idleCall?: () => BlockPositions['idleCall']): Promise<unknown>;
  report(error: unknown): void;
}
