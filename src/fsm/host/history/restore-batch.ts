// The batch with which a cluster takes over the history of a backup, or the state of a single store.
// See docs/design/clusters.md#restores-and-recoveries.

import {
  releaseSequences,
  startEntries,
  storeHeadSequences,
  SUBSCRIPTIONS_TABLE,
  type ConsumerPosition,
  type InternalWrites,
} from '../../../store/facade.js';
import { RESTORE } from '../../entry-indexes.js';
import type { LoadedMachine } from '../state/node-machines.js';
import { changedRows, rowOf } from '../subscriptions/position-rows.js';

/** Marks a consumer position outside the restored history. The consumer must seek, even after further restores. */
export const UNKNOWN_LINEAGE = 'unknown';

/**
 * @param index higher than any that the backup or the cluster has used
 * @param consumers the named consumers, if the backup is of a single store
 */
export function recordRestore(machine: LoadedMachine, index: number, consumers?: readonly ConsumerPosition[]): void {
  const writes = consumers === undefined ? continuedPositions(machine) : firstActivation(machine, index, consumers);
  machine.fsm.record({ command: RESTORE, index, term: 0, outcome: 'accepted' }, 0, writes);
}

/** Only the positions inside the backup move to the new lineage. Any other may be from the history that is lost. */
function continuedPositions({ fsm, release: { subscriptions } }: LoadedMachine): InternalWrites {
  if (subscriptions.length === 0) return {};
  const { lineage } = fsm.store;
  const changes = subscriptions
    .filter((name) => rowOf(fsm, name).lineage !== UNKNOWN_LINEAGE)
    .map((name) => ({ name, set: { lineage, owner: null, token: '' } }));
  return changedRows(fsm, subscriptions, { kind: 'positions', lineage, changes });
}

function firstActivation({ fsm, release }: LoadedMachine, since: number, consumers: readonly ConsumerPosition[]) {
  const { number, digests, subscriptions } = release;
  const { hosted } = fsm.setup;
  const { head } = fsm.store;
  // New and caught-up subscriptions begin after this batch, which a restore without the history does not keep.
  const listedAt = head + 1;
  const starts = subscriptions.flatMap((name) => startEntries(name, listedAt, undefined));
  const rows = consumers
    .filter(({ name }) => subscriptions.includes(name))
    .map(({ name, lineage, offset, hasAfter = false }) => {
      const position = { lineage, offset: offset === head ? listedAt : offset, hasAfter, isNew: false };
      return { ...rowOf(fsm, name), ...position, listedAt };
    });
  const sequences = {
    ...storeHeadSequences(head),
    ...releaseSequences(hosted.release, { number, since, digests }),
    ...Object.fromEntries(starts),
  };
  return { sequences, rows: { [SUBSCRIPTIONS_TABLE]: rows } };
}
