// Lists and changes named consumers for an operator, either on an open store or directly on a log.
import type { StoreParts } from '../../../core/store-parts.js';
import type { ConsumerPosition } from '../../../log/byte-log.js';
import { checkFlag, checkOptions, MemoirError, show } from '../../../platform/errors.js';
import { noConsumerError } from '../../consumers/consumer-errors.js';
import {
  boundsOf,
  currentTime,
  firstUnacknowledged,
  lagOf,
  readBatch,
  type LogBounds,
} from '../../consumers/consumer-lag.js';
import { checkConsumerName, type EditablePositions, type PositionEdit } from '../../consumers/consumer-registry.js';
import type { ConsumerChange, ConsumerChangeReport, ConsumerStats } from '../../consumers/consumer-types.js';
import { inLineage, readCheckpoint, UNFINISHED, writeCheckpoint, type Checkpoint } from '../positions/checkpoint.js';

export interface ConsumerAdmin {
  list(): Promise<readonly ConsumerStats[]>;
  change(change: ConsumerChange): Promise<ConsumerChangeReport>;
}

interface AdminParts {
  readonly positions: EditablePositions;
  readonly bounds: () => LogBounds;
  /** Undefined if the log does not have the batch. */
  readonly timeOf: (offset: number) => Promise<number | undefined>;
  readonly clock: () => number;
}

const ACTIONS = ['seek', 'reload', 'remove'];

export function consumerAdmin({ positions, bounds, timeOf, clock }: AdminParts): ConsumerAdmin {
  return {
    async list() {
      const all: ConsumerStats[] = [];
      for (const position of await positions.read()) {
        const { oldest, ...stats } = lagOf(position, bounds());
        const at = await timeOf(oldest);
        all.push({ ...stats, ageMs: at === undefined ? 0 : Math.max(0, clock() - at) });
      }
      return all;
    },
    async change(change) {
      checkChange(change);
      const found = (await positions.read()).find(({ name }) => name === change.name);
      if (found === undefined) throw noConsumerError(change.name);
      const at = change.action === 'seek' ? await timeOf(change.after) : undefined;
      const edit: PositionEdit = (position) => patchOf(change, position, bounds(), at);
      // This call only validates the change, so that a dry run fails whenever a real run would.
      edit(found);
      return reportOf(change, change.dryRun === true ? found : await positions.edit(change.name, edit), bounds());
    },
  };
}

/** @throws `StoreClosed` */
export function storeConsumerAdmin(parts: StoreParts, positions: EditablePositions): ConsumerAdmin {
  parts.streams.checkOpen();
  const timeOf = async (offset: number) => (await readBatch(parts, offset))?.at;
  return consumerAdmin({ positions, bounds: () => boundsOf(parts), timeOf, clock: () => currentTime(parts.settings) });
}

function checkChange(change: ConsumerChange): void {
  checkOptions('changeConsumer', change, ['name', 'action', 'after', 'dryRun']);
  checkConsumerName(change.name);
  checkFlag('dryRun', change.dryRun);
  if (!ACTIONS.includes(change.action))
    throw invalid(`action must be one of ${ACTIONS.join(', ')}, got ${show(change.action)}`);
  if (change.action !== 'seek') {
    if (Reflect.get(change, 'after') !== undefined) throw invalid(`${change.action} does not take \`after\``);
  } else if (!Number.isSafeInteger(change.after) || change.after < 0)
    throw invalid(`after must be a whole number from 0, got ${show(change.after)}`);
}

/** @param at the time of the batch that a seek moves to */
function patchOf(
  change: ConsumerChange,
  position: ConsumerPosition,
  log: LogBounds,
  at: number | undefined,
): ReturnType<PositionEdit> {
  if (change.action === 'remove') return 'remove';
  const consumer = `the consumer ${show(change.name)}`;
  if (position.hasAfter === true)
    throw invalid(`${consumer} continues at the position that its \`after\` returns: change or delete that one`);
  const checkpoint = unloaded(position);
  if (change.action === 'reload') {
    if (checkpoint !== undefined && checkpoint.loads.size > 0) return { checkpoint: writeCheckpoint(checkpoint) };
    throw invalid(`${consumer} has loaded no rows, which needs \`initial: true\`. To repeat batches, seek back`);
  }
  const { lineage, floor, head } = log;
  const offset = change.after;
  if (offset > head || offset + 1 < floor) {
    const message = `${consumer} cannot continue after batch ${offset}: choose an offset from ${floor - 1} to ${head}`;
    throw new MemoirError(offset > head ? 'OffsetInFuture' : 'OffsetCompacted', message, {
      requested: offset,
      floor,
      head,
    });
  }
  if (checkpoint === undefined) return { offset };
  return { offset, checkpoint: writeCheckpoint({ ...inLineage(checkpoint, lineage), offset, newest: offset, at }) };
}

/** The checkpoint of a position, with every table to be loaded again. */
function unloaded(position: ConsumerPosition): Checkpoint | undefined {
  if (position.checkpoint === undefined) return undefined;
  const checkpoint = readCheckpoint(position.checkpoint);
  return { ...checkpoint, loads: new Map([...checkpoint.loads.keys()].map((table) => [table, UNFINISHED])) };
}

function reportOf(change: ConsumerChange, position: ConsumerPosition, log: LogBounds): ConsumerChangeReport {
  const { offset, status = 'held' } = position;
  const acknowledged = firstUnacknowledged(position, log) - 1;
  const after = change.action === 'seek' ? change.after : { reload: acknowledged, remove: log.head }[change.action];
  return {
    before: { offset, status },
    ...(after > acknowledged && { skipped: { from: acknowledged + 1, to: after } }),
    ...(change.action === 'seek' && after < acknowledged && { repeated: { from: after + 1, to: acknowledged } }),
    reloaded: change.action === 'remove' ? [] : [...(unloaded(position)?.loads.keys() ?? [])],
  };
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', message);
}
