import { detached, MemoirError, type LogPlan, type Tables } from '../../core/facade.js';
import {
  asChunks,
  nodeFolderOf,
  openNodeStore,
  schemaInNotes,
  snapshotOfNodeFolder,
  type NodeLog,
  type NodeStoreOptions,
  type Store,
} from '../../store/facade.js';
import type { AnyFsmOptions } from '../fsm-options.js';
import { planMachine, type Hosting } from '../plan-machine.js';
import type { FolderMachine, SnapshotBytes } from './folder-types.js';

/**
 * Opens a machine in the state of a folder. An empty folder begins with `options.lineage`, or a random one.
 *
 * @throws (rejects) as `openStore`; `LogNotEmpty` for the folder of a store; `ProjectionStale`
 */
export async function openMachine(
  options: AnyFsmOptions,
  hosting: Hosting | undefined,
  given: NodeStoreOptions,
): Promise<FolderMachine> {
  const { storeOptions, complete } = planMachine(options, hosting);
  const opened = await detached(() => openNodeStore(storeOptions, given));
  const { store, folder, queue, deleteHistory } = opened;
  let closed: Promise<void> | undefined;
  const closeStore = store.close.bind(store);
  // `fsm.close()` is synchronous, so ignore the error here. `FolderMachine.close` reports it.
  store.close = () => {
    closed ??= closeStore();
    return closed.catch(() => undefined);
  };
  try {
    const fsm = complete(store as unknown as Store<Tables>);
    await opened.waitForSearch();
    const close = async (): Promise<void> => {
      fsm.close();
      await closed;
      queue.checkWritable();
    };
    return { fsm, folder, backlog: () => queue.backlog(), flush: () => queue.flush(), deleteHistory, close };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** The snapshot that `openMachine` would load, if any. It changes nothing, and also reads a backup. */
export async function newestSnapshot(log: LogPlan): Promise<Uint8Array | undefined> {
  return await nodeFolderOf(log).newestSnapshot();
}

/** The schema of the newest segment, if there is one. */
export async function newestSchema(log: LogPlan): Promise<ReturnType<typeof schemaInNotes> | undefined> {
  const schema = await nodeFolderOf(log).newestSchema();
  return schema && schemaInNotes(schema.notes);
}

/** Saves the state at the head of a closed folder under the next definitions. The folder takes over its lineage. */
export async function saveConverted(log: LogPlan, { offset, bytes }: SnapshotBytes): Promise<void> {
  await withFolder(log, async ({ head, shelf }) => {
    if (offset === head) return await shelf.save(offset, asChunks(bytes));
    const message = `the converted state is at offset ${offset}, but the folder ends with ${head}`;
    throw new MemoirError('OffsetInvalid', message, { offset, head });
  });
}

/** Replaces the content of a closed folder, atomically. */
export async function resetFolder(log: LogPlan, { lineage, offset, bytes }: SnapshotBytes): Promise<void> {
  await withFolder(log, (opened) => opened.begin({ lineage, offset, snapshot: asChunks(bytes) }));
}

/** The newest batch of a closed folder. */
export function headOfFolder(log: LogPlan): Promise<number> {
  return withFolder(log, ({ head }) => Promise.resolve(head));
}

/** A snapshot of the newest state of a backup. The backup is not modified. */
export async function snapshotOfFolder(
  options: AnyFsmOptions,
  hosting: Hosting | undefined,
  log: LogPlan,
): Promise<Uint8Array> {
  return await snapshotOfNodeFolder(planMachine(options, hosting).storeOptions, log);
}

async function withFolder<A>(plan: LogPlan, work: (log: NodeLog) => Promise<A>): Promise<A> {
  const log = await nodeFolderOf(plan).open();
  try {
    return await work(log);
  } finally {
    await log.close();
  }
}
