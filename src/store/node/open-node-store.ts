import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { json } from '../../codecs/json/json-codec.js';
import { NamedConsumers } from '../../features/consumers/named-consumers.js';
import { ProjectionRebuilder } from '../../projections/projection-rebuilder.js';
import { loadHistory, recordRelease, snapshotSchema } from '../../features/encoding/log-history.js';
import { StoredMetadata } from '../../features/encoding/stored-metadata.js';
import { dropSnapshotsAfterHead } from '../../features/snapshots/newest-snapshot.js';
import { readState } from '../../features/snapshots/read-state.js';
import { takeSnapshot } from '../../features/snapshots/snapshot.js';
import { MachineSetup } from '../../features/state-machines/machine-setup.js';
import { endOfLineage } from '../../features/state-machines/recoveries.js';
import type { ConsumerPosition, LogPlan, PositionStore } from '../../log/byte-log.js';
import { NODE_FOLDER, type NodeFolder, type NodeLog, type NodePlan } from '../../log/node-log.js';
import type { Keep } from '../../log/retention-options.js';
import { invalidDefinition, MemoirError } from '../../platform/errors.js';
import { Engine } from '../../engine/tables/engine.js';
import { recordRetention } from '../archive/recorded-retention.js';
import { retentionOf } from '../archive/retention-limit.js';
import { durableStore } from '../compose-store.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { memoryPartsWith } from '../memory-parts.js';
import { checkPlan, settingsWith } from '../open-log.js';
import { recoverStore } from '../recovery/recover-store.js';
import { DURABLE_SUBSCRIPTIONS, type StoreReader } from '../store-reader.js';
import type { StoreOptions } from '../types/options.js';
import type { SyncStore } from '../types/writable-store.js';
import { DurableWriter } from '../writers/durable-writer.js';
import { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { SyncWriter } from '../writers/sync-writer.js';
import { deleteHistory } from './delete-history.js';
import { openFolder, type OpenFolder } from './open-folder.js';
import { WriteBehind } from './write-behind.js';

type Options = StoreOptions<Tables, Events>;

/** The store of a state machine with a folder. */
export interface NodeStore {
  readonly store: SyncStore<Tables, Events>;
  readonly queue: Pick<WriteBehind, 'backlog' | 'flush' | 'checkWritable'>;
  readonly folder: OpenFolder;
  readonly deleteHistory: (before: number, index?: number) => Promise<void>;
}

/** @throws `DefinitionInvalid` unless it is a `fileLog` */
export function nodeFolderOf(plan: NodePlan): NodeFolder {
  checkPlan(plan);
  const folder = plan[NODE_FOLDER];
  if (folder !== undefined) return folder;
  throw invalidDefinition('log', 'of a node must be a `fileLog({ dir })` of its own, from memoir/log/file');
}

export interface NodeStoreOptions {
  readonly log: LogPlan;
  readonly retain?: Keep | undefined;
  /** The sequences of the newest snapshot. */
  readonly sequences?: ReadonlyMap<string, number> | undefined;
}

/** Recovers the store of a state machine from its folder. Unlike `openStore`, it never appends a batch. */
export async function openNodeStore(options: Options, own: NodeStoreOptions): Promise<NodeStore> {
  const { log: plan, retain = 'all' } = own;
  const folder = nodeFolderOf(plan);
  const given = nodeSettings(options, plan, retain);
  const log = await folder.open(options.lineage);
  try {
    if (log.warning !== undefined) given.onError(log.warning);
    await dropSnapshotsAfterHead(log);
    return await recover(recordRetention(given, log, plan), log, own);
  } catch (error) {
    // The caller gets the first error.
    await log.close().catch(() => undefined);
    throw error;
  }
}

async function recover(settings: FullSettings, log: NodeLog, own: NodeStoreOptions): Promise<NodeStore> {
  const { log: plan, sequences = new Map<string, number>() } = own;
  let queue!: WriteBehind;
  const metadata = new StoredMetadata(settings.idWindow, settings.stateHash);
  const positions: PositionStore = {
    load: async () => (await log.positions!.load()).map((one) => inLineage(one, log.lineage, sequences)),
    // After a crash, a position must not be ahead of the log.
    save: (all) => queue.flush().then(() => log.positions!.save(all)),
  };
  const consumers = await NamedConsumers.load(positions, log);
  const schedule = new SnapshotSchedule(plan.snapshotEvery);
  // The newest snapshot has the history that all nodes share. That of the segments can be a release behind, or ahead.
  const snapshot = await snapshotSchema(log);
  settings.releases?.start(snapshot === undefined ? [] : [snapshot.schema]);
  const { parts, archive } = await recoverStore({
    settings,
    durableLog: log,
    consumers,
    schedule,
    isHistoryLoaded: true,
    checksFolds: true,
    retainsAll: () => retentionOf(settings, metadata, { log, plan }) === 'all',
    allMetadata: [metadata],
    createCommitter: (init) => (queue = new WriteBehind(init, log)),
  });
  queue.onFailure = settings.onError;
  parts.streamState.checkOption();
  const writer = new DurableWriter({ parts, archive, queue, durableLog: log, schedule, plan });
  refuseStaleProjections(parts, writer);
  await writer.markLog();
  // For readers and backups, which look for the history in the newest segment.
  if (settings.releases !== undefined) await recordRelease(log, parts.written().schema);
  writer.start();
  consumers.start();
  const store = durableStore(parts, new SyncWriter(parts, queue, writer), consumers);
  settings.machine!.attach(new MachineSetup(parts));
  const subscribers = (store as unknown as StoreReader<Tables, Events>)[DURABLE_SUBSCRIPTIONS]({}).durable!;
  const folderParts = { parts, folder: nodeFolderOf(plan), log, queue, writer, consumers, subscribers };
  return {
    store: store as NodeStore['store'],
    folder: openFolder(folderParts),
    queue: {
      backlog: () => queue.backlog() ?? writer.stall?.then(() => undefined),
      flush: () => queue.flush(),
      checkWritable: () => queue.checkWritable(),
    },
    deleteHistory: (before, index = before) => deleteHistory(folderParts, before, index),
  };
}

/** A position stays valid if it precedes the first activation, or if a recovery has kept its batch. */
function inLineage(position: ConsumerPosition, lineage: string, sequences: ReadonlyMap<string, number>) {
  const end = endOfLineage(position.lineage, lineage, sequences) ?? 0;
  return position.offset <= end ? { ...position, lineage } : position;
}

/** A rebuild would append a batch that other nodes lack. */
function refuseStaleProjections(parts: FullParts, writer: DurableWriter): void {
  const projection = new ProjectionRebuilder(parts, writer).suspendStale()[0]?.name;
  if (projection === undefined) return;
  const message =
    `the folder of this node was written with another definition of the projection ${projection}. Start the release ` +
    'that wrote it, or delete the folder: the node then gets the state from its cluster';
  throw new MemoirError('ProjectionStale', message, { projection });
}

/** A snapshot of the newest state of a folder, which is only read. */
export async function snapshotOfNodeFolder(options: Options, plan: LogPlan): Promise<Uint8Array> {
  nodeFolderOf(plan);
  const settings = nodeSettings(options, plan, 'all');
  const log = await plan.follow!();
  try {
    if (log.lineage === '') throw invalidDefinition('log', 'has no data: give the folder of a backup');
    await loadHistory(settings.releases, log);
    const state = await readState({ settings, engine: new Engine(settings.definitions, settings.filterRows) }, log);
    const parts = memoryPartsWith(settings, log.lineage, state.engine, state);
    return await takeSnapshot(parts, 'the state of a backup').toBytes();
  } finally {
    await log.close();
  }
}

/** Every codec can read JSON, so a release that changes its codec still reads the history. */
function nodeSettings(options: Options, plan: LogPlan, retain: Keep): FullSettings {
  const { codec: sharedCodec = json } = options;
  const codec = sharedCodec.name === json.name ? plan.codec : sharedCodec;
  return { ...settingsWith(plan, { ...options, codec, retain }), sharedCodec };
}
