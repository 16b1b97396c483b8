import { copyGraph } from '../../codecs/values/copy-graph.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { json } from '../../codecs/json/json-codec.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform, TIMER_MS_MAX } from '../../platform/platform.js';
import type { FollowedLog, LogPlan, SnapshotEvery } from '../../log/byte-log.js';
import type { Keep } from '../../log/retention/retention-options.js';
import { BlockFollower } from './block-follower.js';
import { BlockLog } from './block-log.js';
import type { BlockStore } from './block-store.js';
import { LogMoved } from '../../log/stored/log-moved.js';

/** Whether one process at a time writes to a shared log, or all processes do. */
export type Writers = 'one' | 'many';

/**
 * The options that all shared logs have.
 *
 * If the database loses the end of the log:
 *
 * - `onError` gets `LineageChanged` with the reason `LogRewound`. Its `head` is the offset that the process had
 *   reached.
 * - Transactions in flight reject with `LogRefused`, and are not in the log.
 * - Effects continue after a failover, and repeat the deliveries whose completion was lost. In a copy of the database,
 *   they may pause until resumed.
 */
export interface SharedLogOptions {
  /** The name of the log in the database. Processes that open the same name share a store. */
  readonly name: string;
  /**
   * `one`: one process writes, and the others follow it. If it closes or fails, another one takes over. `many`: every
   * process writes. A transaction is retried if another process commits first. Use the same value in all processes.
   * Default: `one`, but `many` in IndexedDB.
   *
   * With `many`, `nextId` is not available in `transactAsync`. A transaction sees everything that any process had
   * acknowledged before the call. If it ends without a batch, because it changes nothing, throws, or fails an `expect`,
   * memoir first asks the database for the head of the log. If the process was behind, the body runs again.
   *
   * - That costs one round trip, which concurrent calls share. In JetStream, it is the append of an empty block, which
   *   takes space until the batches before it are deleted. So poll with a live query there, not with transactions.
   * - A transaction that writes costs nothing more. Neither does one that reads nothing, such as a liveness probe.
   * - Read through `tx`. In `transact`, `store.now`, `store.read` and `store.stream` also count as reads, but nothing
   *   else does.
   * - If the database cannot be reached, a body that has thrown keeps its error. A transaction that has changed nothing
   *   rejects with `LogRefused`, and the reason `HeadUnconfirmed`. A served command gets the status 503 in both cases.
   */
  readonly writers?: Writers;
  /**
   * The address at which this process receives requests, such as its URL. While this process is the writer, the others
   * can read the address, for example to forward commands. Default: none.
   */
  readonly address?: string;
  /** How long the writer may be silent before another process takes over, in ms. Default: 3,000. */
  readonly takeoverMs?: number;
  /**
   * How long a transaction waits for the database before it rejects, in ms. Default: 30,000. While the database is
   * unreachable, `close` waits as long for pending transactions.
   *
   * On a slow network, make it long enough for your largest transaction. If the response to an append is lost, memoir
   * asks whether the block has arrived. If the database is full or a permission is missing, transactions reject with
   * `LogRefused`, whose message says what to do.
   */
  readonly timeoutMs?: number;
  /** How rows are encoded. Default: `json`. */
  readonly codec?: ByteCodec;
  /**
   * The default of the store's option `keep`: how much history stays in memory. For the log, set the store's `retain`.
   * Default: none.
   */
  readonly keep?: Keep;
  /**
   * How often a snapshot is written. Default: when the log has grown by the size of the last snapshot, and by at least
   * 1,000 appends or 8 MiB.
   *
   * Old batches are removed after each snapshot. In any database, plan for five times the size of a snapshot, plus the
   * history that you retain.
   */
  readonly snapshotEvery?: SnapshotEvery;
}

/** A log that several processes can open for writing at the same time. */
export interface SharedLogPlan extends LogPlan {
  readonly writers: Writers;
  readonly takeoverMs: number;
  readonly timeoutMs: number;
  /**
   * Opens the log without becoming the writer.
   * @param onError is called with background errors
   * @param preload true if the caller reads the state and then follows the log: see `BlockStore.preload`
   */
  join(onError?: OnError, preload?: boolean): Promise<BlockLog>;
  follow(onError?: OnError): Promise<FollowedLog>;
}

type OnError = (error: unknown) => void;

export const SHARED_LOG_OPTIONS = [
  'name',
  'writers',
  'address',
  'takeoverMs',
  'timeoutMs',
  'codec',
  'keep',
  'snapshotEvery',
];

/** Addresses must fit into the header of a block. */
const ADDRESS_LENGTH_MAX = 1000;

/**
 * Defines a shared log in a database of your choice. You supply the adapter, as a `BlockStore`.
 *
 * Any database with a unique key or a conditional write can hold a log. Test your adapter with `byteLogContract` from
 * `memoir/testing`.
 *
 * Unlike a folder, a shared log reads an old event stream into memory as a whole, and loads the batches of `keep` when
 * the store opens. `check` verifies a projection of events only while all batches are in memory, and warns otherwise.
 *
 * @param connect connects to the database; called each time the log is opened
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts ignore it needs a database
 * const log = sharedLog(async () => new PostgresBlockStore(await connect()), { name: 'orders' });
 * const store = await openStore({ tables, log });
 * ```
 */
export function sharedLog(connect: () => Promise<BlockStore>, options: SharedLogOptions): SharedLogPlan {
  const {
    writers = 'one',
    address,
    takeoverMs = 3000,
    timeoutMs = 30_000,
    codec = json,
    keep,
    snapshotEvery,
  } = options;
  if (!['one', 'many'].includes(writers)) throw invalid('writers', writers, "must be 'one' or 'many'");
  if (address !== undefined && (typeof address !== 'string' || address.length > ADDRESS_LENGTH_MAX))
    throw invalid('address', address, `must be a string of at most ${ADDRESS_LENGTH_MAX} characters`);
  for (const [name, ms] of Object.entries({ takeoverMs, timeoutMs }))
    if (typeof ms !== 'number' || !(ms > 0 && ms <= TIMER_MS_MAX))
      throw invalid(name, ms, `must be a number of milliseconds above 0, at most ${TIMER_MS_MAX}`);
  const connectWith = async (onError: OnError): Promise<BlockStore> => {
    const store = await connect();
    store.onWarning?.(onError);
    return store;
  };
  const join = async (onError = platform.onError, preload = false): Promise<BlockLog> => {
    const log = new BlockLog(await connectWith(onError), { process: platform.lineage(), address, onError });
    return refreshed(log, preload);
  };
  return {
    writers,
    takeoverMs,
    timeoutMs,
    codec,
    join,
    ...(keep !== undefined && { keep: copyGraph(keep) }),
    ...(snapshotEvery !== undefined && { snapshotEvery: copyGraph(snapshotEvery) }),
    async open() {
      const log = await join();
      for (;;) {
        try {
          await log.claim();
          return log;
        } catch (error) {
          if (!(error instanceof LogMoved)) throw error;
          await log.refresh();
        }
      }
    },
    follow: async (onError = platform.onError) => refreshed(new BlockFollower(await connectWith(onError))),
  };
}

/** Moves a log to its newest block, and closes it if that fails. */
async function refreshed<L extends BlockLog | BlockFollower>(log: L, preload = false): Promise<L> {
  try {
    if (preload) await log.preload();
    await log.refresh();
    return log;
  } catch (error) {
    // Ignore a failure to close, so that the caller gets the original error.
    await log.close().catch(() => undefined);
    throw error;
  }
}

function invalid(name: string, value: unknown, expected: string): MemoirError {
  return new MemoirError('OptionInvalid', `${name} ${expected}, got ${show(value)}`, { path: name });
}
