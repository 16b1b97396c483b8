import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import { byName, currentSchema, type CurrentSchema } from '../codecs/evolution/current-schema.js';
import { Consumers } from '../features/consumers/consumers.js';
import type { EncodedLog } from '../features/encoding/encoded-log.js';
import { batchFormat, type BatchFormat } from '../log/format/batch-schema.js';
import { Feed } from '../log/memory/feed.js';
import { BackgroundEncoder } from '../features/encoding/background-encoder.js';
import type { SegmentCodec } from '../features/encoding/encoded-segment.js';
import { RetainedLog } from '../log/retained-log.js';
import { Streams } from '../log/streams/streams.js';
import { Subscribers } from '../log/streams/subscribers.js';
import type { Engine } from '../projections/tables/engine.js';
import { BackgroundTrim } from '../projections/history/background-trim.js';
import { Retention } from '../projections/history/retention.js';
import { LiveQueries, type TrackedView } from '../projections/queries/live/live-queries.js';
import { StateReconstruction } from '../features/past-states/state-reconstruction.js';
import type { ReadSet } from '../projections/queries/read-set.js';
import { SnapshotLayout } from '../log/format/snapshot-layout.js';
import { ConflictCheck } from '../projections/queries/live/conflict-check.js';
import { UnknownTables } from '../features/encoding/unknown-tables.js';
import { PinnedView } from '../projections/queries/view.js';
import { ViewFactory } from '../projections/queries/view-factory.js';
import { platform } from '../platform/platform.js';
import type { StoreSettings } from './full-settings.js';
import { WriteMetrics } from '../features/statistics/write-metrics.js';
import type { MetadataContent, StoreMetadata } from '../txn/metadata/store-metadata.js';
import type { TrackReads } from '../txn/expectation.js';
import { ChangedKeys } from '../txn/changed-keys.js';
import { Expirer } from '../features/expiry/expirer.js';
import { FacadeClasses } from '../txn/facade-classes.js';
import { streamOpener } from '../features/events/emitted-events.js';
import { Erasures } from '../features/erasure/erasures.js';
import type { StoreErasure } from '../features/erasure/erasure-plan.js';
import { IncompleteStates } from '../features/projections/build/incomplete-states.js';
import { ProjectionGaps } from '../features/projections/build/projection-gaps.js';
import { Projector } from '../features/projections/projector.js';
import { StreamState } from '../features/events/stream-state/stream-state.js';
import { SchemaChanges } from '../features/schema-changes/schema-changes.js';
import type { Committer } from '../txn/commit/committer.js';
import { OutboxReader } from '../features/effects/outbox-reader.js';
import { TransactionRunner, type TransactionRunnerParts } from '../txn/transaction-runner.js';

export interface StorePartsInit {
  readonly settings: StoreSettings;
  readonly engine: Engine;
  readonly log: EncodedLog;
  /** Metadata of the batches that readers can see. */
  readonly metadata: StoreMetadata;
  /** For a durable log: metadata that includes the pending batches. Default: `metadata`. */
  readonly pending?: StoreMetadata;
  readonly gaps?: ProjectionGaps;
  readonly retained?: RetainedLog;
  /** @param written returns the encoding of batches under the current schema */
  readonly createCommitter: (feed: Feed, retention: Retention, written: () => BatchFormat) => Committer;
}

/** The parts of a store. */
export interface StoreParts {
  readonly settings: StoreSettings;
  readonly engine: Engine;
  /** The batches in memory. */
  readonly log: EncodedLog;
  /** Those and the older ones of a log outside the process. */
  readonly retained: RetainedLog;
  readonly feed: Feed;
  readonly retention: Retention;
  readonly subscribers: Subscribers;
  readonly reconstruction: StateReconstruction;
  readonly views: ViewFactory;
  readonly liveQueries: LiveQueries;
  readonly streams: Streams;
  readonly consumers: Consumers;
  readonly metadata: StoreMetadata;
  /** `metadata` and, for a durable log, the metadata that includes pending batches. */
  readonly allMetadata: readonly StoreMetadata[];
  readonly transactions: TransactionRunner;
  /** What `transactions` consists of. */
  readonly transactionParts: TransactionRunnerParts;
  readonly committer: Committer;
  readonly writes: WriteMetrics;
  /** Undefined if the store has no projections. */
  readonly projector: Projector | undefined;
  /** Undefined if the store has no effects. */
  readonly outbox: OutboxReader | undefined;
  readonly gaps: ProjectionGaps;
  readonly incomplete: IncompleteStates;
  readonly erasures: Erasures<StoreErasure>;
  readonly schema: SchemaChanges;
  /** The encoding of a snapshot with this content under the current schema. */
  readonly snapshotLayout: LayoutFor;
}

/** Creates the parts of a store and connects them. */
export function createStoreParts(init: StorePartsInit): StoreParts {
  const { settings, engine, log, metadata, pending = metadata, createCommitter } = init;
  const { gaps = new ProjectionGaps(settings.projections), retained = new RetainedLog(log) } = init;
  const { keep, history, pinnedBytesMax, clock, onError, development, projections } = settings;
  const { elapsed, pause, reclaimer, steadyClock } = platform;
  if (metadata.hash !== undefined) metadata.hash.log = log;
  const feed = new Feed(log, onError);
  const subscribers = new Subscribers();
  const retention = new Retention(engine, log, { keep, history, pinnedBytesMax, clock, steadyClock });
  const { written, snapshotLayout } = createEncodings(settings, engine);
  const reconstruction = createReconstruction(settings, { engine, log, retained, feed, retention }, snapshotLayout);
  const projector = projections.length === 0 ? undefined : new Projector(projections, settings);
  const tableNames = new Set(engine.tables.keys());
  const classes = new FacadeClasses(tableNames, derivedTables(settings), development);
  const incomplete = new IncompleteStates({ log, metadata, projections, check: gaps.check.bind(gaps) });
  const erasures = new Erasures<StoreErasure>(log);
  const views = new ViewFactory({ engine, log, retained, retention, reconstruction, classes, reclaimer, incomplete });
  feed.add(views);
  const outbox = settings.outbox && new OutboxReader({ outbox: settings.outbox, log, feed, views });
  feed.add(new BackgroundEncoder({ log, codec: createSegmentCodec(written, development), elapsed, pause }));
  const liveQueries = new LiveQueries({ log, feed, views, subscribers, onError });
  const streams = createStreams(settings, { log, feed, subscribers, retention }, tableNames);
  const committer = createCommitter(feed, retention, written);
  const transactionParts: TransactionRunnerParts = {
    ...{ engine, log, committer, retention, clock, classes, development },
    ...{ metadata: pending, events: settings.events, limits: settings, projector, outbox: settings.outbox },
    upgrades: settings.upgrades,
    erasures,
    retained,
    openStream: streamOpener(retained, committer, erasures),
    streamState: new StreamState(settings, pending),
    lineage: settings.machine?.lineage,
    trackReads: readTracker({ engine, log, committer, liveQueries, classes }),
    changedKeys: new ChangedKeys(log, committer),
    expirer: new Expirer({ ...settings, engine, steadyClock }),
  };
  const transactions = new TransactionRunner(transactionParts);
  const schema = createSchemaChanges(
    settings,
    { engine, committer, liveQueries, transactions, projector, streams },
    (name) => {
      tableNames.add(name);
      classes.add(name);
      views.reset();
    },
  );
  return {
    ...{ settings, engine, log, feed, retention, subscribers, reconstruction, views, liveQueries, streams },
    ...{ metadata, transactions, transactionParts, committer, projector, outbox, gaps, schema, snapshotLayout },
    consumers: new Consumers({ streams, feed, subscribers, onError }),
    retained,
    incomplete,
    erasures,
    ...{ writes: new WriteMetrics(), allMetadata: pending === metadata ? [metadata] : [metadata, pending] },
  };
}

function createSchemaChanges(
  { onError, constraints }: StoreSettings,
  {
    streams,
    ...parts
  }: Pick<StoreParts, 'engine' | 'committer' | 'liveQueries' | 'transactions' | 'projector' | 'streams'>,
  onTableAdded: (name: string) => void,
): SchemaChanges {
  const { elapsed, pause } = platform;
  return new SchemaChanges({
    ...parts,
    elapsed,
    pause,
    onError,
    constraints,
    onTableAdded,
    checkOpen: () => streams.checkOpen(),
  });
}

/** @param tables the names of the tables, including those that are added later */
function createStreams(
  { events, onError, development }: StoreSettings,
  { log, feed, subscribers, retention }: Pick<StoreParts, 'log' | 'feed' | 'subscribers' | 'retention'>,
  tables: ReadonlySet<string>,
): Streams {
  return new Streams({
    log,
    feed,
    subscribers,
    onError,
    development,
    known: { tables, events: new Set(events.keys()) },
    pin: (label, place) => retention.pinBatches(label, place),
    watch: (target, release) => platform.reclaimer.watch(target, release),
  });
}

/** The tables that transactions cannot write. */
function derivedTables({ projections, internalTables }: StoreSettings): readonly string[] {
  return [...projections.flatMap(({ tables }) => [...tables.keys()]), ...internalTables];
}

/** Old batches are encoded in memory under the schema that is current at that time. */
function createSegmentCodec(written: () => BatchFormat, frozen: boolean): () => SegmentCodec {
  return () => {
    const { encoder, decoder, schema } = written();
    return { encode: (batch) => encoder.encode(batch), decoder, fingerprint: schema.fingerprint, frozen };
  };
}

/** Records what a query reads from the newest state, pending batches included, to detect later conflicts with it. */
function readTracker({
  engine,
  log,
  committer,
  liveQueries,
  classes,
}: Pick<StoreParts, 'engine' | 'log' | 'liveQueries'> & {
  readonly committer: Committer;
  readonly classes: FacadeClasses;
}): TrackReads {
  return (query) => {
    const state = {
      version: committer.version,
      offset: committer.head,
      tables: engine.tables,
      release: () => undefined,
    };
    const open = (reads: ReadSet): TrackedView => {
      const view = new PinnedView(engine, state, log.lineage, reads);
      return { view, facade: new classes.View(view) };
    };
    return new ConflictCheck(liveQueries.readsOf(query, open));
  };
}

/** Reconstructs states whose row versions are no longer in memory, and trims unused history in the background. */
function createReconstruction(
  settings: StoreSettings,
  parts: Pick<StoreParts, 'engine' | 'log' | 'retained' | 'feed' | 'retention'>,
  layout: () => SnapshotLayout,
): StateReconstruction {
  const { history, codec, development, onError } = settings;
  const reconstruction = new StateReconstruction({
    ...{ ...parts, layout, history, codec, development, onError, scheduler: platform },
    // Fields that only old checkpoints have must not become part of what the store writes.
    schema: (definitions) => ({ ...currentSchema({ ...settings, definitions }), unknownFields: undefined }),
  });
  const { retention, feed } = parts;
  const background = new BackgroundTrim({
    ...{ retention, trim: () => reconstruction.trim(), idle: platform.idle },
    isClosed: () => feed.closed,
  });
  retention.onMaintenanceNeeded = () => background.start();
  return reconstruction;
}

/** The encodings of batches and snapshots under the current schema. */
function createEncodings(
  settings: StoreSettings,
  engine: Engine,
): { readonly written: () => BatchFormat; readonly snapshotLayout: LayoutFor } {
  const { codec } = settings;
  const written = cachedBySchema(engine, settings, (schema) => batchFormat(codec, schema));
  const current = cachedBySchema(engine, settings, (schema) => schema);
  const plain = cachedBySchema(engine, settings, (schema) => new SnapshotLayout(codec, schema));
  const withStreams = cachedBySchema(engine, settings, (schema) => snapshotLayoutFor(codec, schema, ONE_STREAM));
  const snapshotLayout: LayoutFor = (content = NO_CONTENT) => {
    if (!content.unknown.isEmpty) return snapshotLayoutFor(codec, current(), content);
    return content.streams.size > 0 ? withStreams() : plain();
  };
  return { written, snapshotLayout };
}

/** The part of a snapshot's content that its schema depends on. */
type LayoutContent = Pick<MetadataContent, 'streams' | 'unknown'>;
type LayoutFor = (content?: LayoutContent) => SnapshotLayout;

const NO_CONTENT: LayoutContent = { streams: new Map(), unknown: new UnknownTables() };
const ONE_STREAM: LayoutContent = { ...NO_CONTENT, streams: new Map([['', 1]]) };

/**
 * The encoding of a snapshot with this content. It records the heads of streams even if their event types have been
 * removed, so it needs the event section.
 */
export function snapshotLayoutFor(
  codec: ByteCodec,
  { tables, events, unknownFields }: CurrentSchema,
  { streams, unknown }: LayoutContent,
): SnapshotLayout {
  const all = [...(unknownFields?.addTo(tables) ?? tables), ...unknown.schemas()].sort(byName);
  return new SnapshotLayout(codec, { tables: all, events: events ?? (streams.size > 0 ? [] : undefined) });
}

/** Caches a value that depends on the schema. It is computed again after a table was added. */
function cachedBySchema<A>(engine: Engine, settings: StoreSettings, compute: (schema: CurrentSchema) => A): () => A {
  const { unknownFields } = settings;
  let tables = 0;
  let fields = 0;
  let cached: A | undefined;
  return () => {
    if (cached === undefined || tables !== engine.tables.size || fields !== unknownFields.version) {
      [tables, fields] = [engine.tables.size, unknownFields.version];
      const today = currentSchema({ ...settings, definitions: engine.definitions });
      cached = compute({ ...today, tables: unknownFields.addTo(today.tables) });
    }
    return cached;
  };
}
