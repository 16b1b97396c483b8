import type { BlockReader } from '../../../storage/blocks/block-reader.js';
import { BlockPositions, positionOf } from '../../../storage/blocks/block-positions.js';
import type { PositionStore, ReadableLog } from '../../../log/byte-log.js';
import { entryAt, timeOf } from '../../../log/format/stored-entries.js';
import { platform } from '../../../platform/platform.js';
import type { EditablePositions } from '../../consumers/consumer-registry.js';
import { editRecord, type RecordAccess } from '../../consumers/leases/edit-record.js';
import { checkedPosition } from '../../consumers/named-consumers.js';
import { consumerAdmin, type ConsumerAdmin } from './consumer-admin.js';

/**
 * Manages a log's consumers without opening a store. Unless the log is shared, only its writer may change them.
 *
 * @example
 * ```ts ignore it needs a log
 * console.log(await storedConsumers(log, log.positions).list());
 * ```
 */
export function storedConsumers(log: ReadableLog, storage: PositionStore): ConsumerAdmin {
  return consumerAdmin({
    positions:
      storage instanceof BlockPositions ? sharedPositions(log as BlockReader, storage) : ownPositions(log, storage),
    bounds: () => log,
    timeOf: (offset) => entryAt(log, offset).then((entry) => entry && timeOf(entry)),
    clock: platform.clock,
  });
}

function ownPositions(log: ReadableLog, storage: PositionStore): EditablePositions {
  const read = async () => (await storage.load()).map((position) => checkedPosition(position, log));
  return {
    read,
    async edit(name, edit) {
      const all = await read();
      const index = all.findIndex((position) => position.name === name);
      const before = all[index]!;
      const patch = edit(before);
      if (patch === 'remove') all.splice(index, 1);
      else
        all[index] = {
          ...before,
          ...patch,
          ...(patch.offset !== undefined && { lineage: log.lineage, status: 'held' }),
        };
      await storage.save(all);
      return before;
    },
  };
}

/** Positions are checked neither against the head, which other processes move, nor the lineage, which may fail over. */
function sharedPositions(log: BlockReader, storage: BlockPositions): EditablePositions {
  const access: RecordAccess = {
    update: (change) => storage.update(change),
    positionOf: (record) =>
      positionOf(record.generation === log.newest?.generation ? record : { ...record, status: 'invalid' }),
    progressAt: (offset) => ({ lineage: log.lineage, generation: log.newest!.generation, offset, status: 'held' }),
    isOwn: () => false,
    wait: (ms) => platform.wait(ms).then(() => log.refresh()),
  };
  return {
    read: () => storage.load(),
    edit: (name, edit) => editRecord(access, name, edit),
  };
}
