// The API of the full store and its features for the outer folders.
export type { AsyncTransaction, AsyncTransactOptions } from '../features/async-transactions/async-types.js';
export type { Projection, TablesOf } from '../projections/definition/projection-types.js';
export type { EffectContext } from '../features/effects/effect-types.js';
export {
  decideOn,
  decider,
  type AnyFact,
  type Decided,
  type DecideOptions,
  type Decider,
  type FactOf,
} from '../features/events/decider.js';
export { isCodecEvent } from '../codecs/definitions/event.js';
export type { OldData } from '../features/past-states/old-data.js';
export type { MergeMethod, MergeOptions, MergePreview } from '../features/merge/merge-types.js';
export { queryWork, type PastWork } from '../features/past-states/read-at.js';
export { nextBoundary } from '../features/past-states/timeline/intervals.js';
export { timeOf } from '../features/past-states/timeline/parse-time.js';
export { parseTimeZone } from '../features/past-states/timeline/time-zone.js';
export { smallerRecording, type CommandRecorder } from '../features/recorded-commands/command-recorder.js';
export { createRecorders } from '../features/recorded-commands/create-recorders.js';
export { recordedCommand } from '../features/recorded-commands/recorded-command.js';
export type { StoredRecording } from '../features/recorded-commands/stored-record.js';
export type { VerifiedSnapshot } from '../features/snapshots/verified-snapshot.js';
export type { Firing } from '../features/state-machines/machine-timers.js';
export { MachineSetup } from '../features/state-machines/machine-setup.js';
export { refuseDropAll } from '../features/encoding/encoding-feature.js';
export {
  hasOldRules,
  oldRules,
  switchedRules,
  withOldRules,
  type PreviousOptions,
} from '../features/state-machines/recorded-rules.js';
export { AS_BACKUP } from '../features/state-machines/bare-restore.js';
export { DROP_UNDEFINED, MACHINE, type MachineSettings } from '../features/state-machines/machine-settings.js';
export type { IndexStats, StoreStats, TableStats } from '../features/statistics/stats.js';
export type { CommandStacks } from '../features/undo/command-stacks.js';
export type { UndoableResult, UndoMethod, UndoOptions, UndoRange, UndoTarget } from '../features/undo/undo-types.js';
export { projectionsIn } from '../log/system-catalog/projection-versions.js';
export { createStore } from './create-store.js';
export { timeline, workOnPast } from './past-functions.js';
export { openStore } from './open-store.js';
export { skippedNames, STORE_OPTIONS, type FullSettings } from './full-settings.js';
export type { Block, Policy } from '../features/consumers/backpressure.js';
export type { Consumption } from '../features/consumers/consumer.js';
export type {
  Consumed,
  ConsumeOptions,
  ConsumerChange,
  ConsumerChangeReport,
  ConsumerStats,
  NamedConsumerMethods,
} from '../features/consumers/consumer-types.js';
export type { FollowingOptions, FollowingStore } from './types/following-store.js';
export type { NoTables, OpenOptions, OptionalTables, Sampling, StoreOptions, SyncOptions } from './types/options.js';
export type { CheckableStore, ProjectedStore, ReadableStore } from './types/readable-store.js';
export type { SharedStore } from './types/shared-store.js';
export type { CloseOptions } from './close-options.js';
export type { AnyStore, DurableStore, ForkMethod, Store, SyncStore } from './types/writable-store.js';
export {
  COMMAND_STACKS,
  COMPACT,
  CONSUMER_ADMIN,
  HISTOGRAMS,
  internalsOf,
  IS_REWRITING,
  IS_ASYNC,
  OLD_EVENTS,
  PAST,
  REMEMBERED_OUTCOMES,
  REQUIRE_CONFIRMATION,
  RUN_AFTER_REBUILDS,
  SETUP,
  STORED_LAST_BATCH,
  WARN,
  type Histograms,
  type MachineInternals,
  type PastReads,
  type StoreSetup,
} from './internals.js';
export { isInHistory } from '../features/subscriptions/positions/copy-validity.js';
export type { StoreEffects } from '../features/effects/control-types.js';
export { trackWrite } from '../features/effects/handler-transactions.js';
export { DEFAULT_KEEP, type Keep } from '../log/retention/retention-options.js';
export {
  activeReleaseIn,
  RECORD_DIGEST,
  releaseSequences,
  type ActiveRelease,
  type Digests,
} from '../log/system-catalog/active-release.js';
export { deletedBeforeIn, deletedOffsetIn, deletionSequences } from '../log/system-catalog/deleted-history.js';
export { endOfLineage, recoverySequences } from '../log/system-catalog/recoveries.js';
export { adoptedOffset, listedOffset, startEntries } from '../log/system-catalog/subscription-starts.js';
export { differences, digestsOf } from '../features/state-machines/active-release.js';
export type { MachineDefinitions } from '../features/state-machines/machine-digests.js';
export { conflictsBetween, type RecordedDefinitions } from '../features/state-machines/recorded-definitions.js';
export { summarizeSnapshot } from '../features/state-machines/snapshot-summary.js';
export { asChunks } from '../codecs/bytes/byte-arrays.js';
export type { NodeFolder } from '../log/stored/node-log.js';
export { erasedBeforeIn } from '../log/system-catalog/erasures.js';
export { keepingMirrors, type RedactEvent } from '../features/erasure/storage/mirrors.js';
export { checkErasure, ERASE_OPTIONS } from '../features/erasure/targets/plan-erasure.js';
export type { ErasedRow, EraseOptions, ErasureReceipt } from '../features/erasure/erasure-types.js';
export { copyHistory, readWhole } from './node/copy-history.js';
export {
  CHUNK_BYTES,
  decodePage,
  type HistoryListing,
  type HistoryPart,
  type HistorySource,
} from './node/history-source.js';
export { SUBSCRIPTIONS_TABLE } from '../codecs/schema/table-roles.js';
export type { ConsumerPosition, ReadableLog } from '../log/byte-log.js';
export { holdLimitOf } from '../features/consumers/consumer-registry.js';
export { readCheckpoint, writeCheckpoint } from '../features/subscriptions/positions/checkpoint.js';
export type { SharedLogPlan } from '../storage/blocks/shared-log.js';
export type { StandbyOptions } from './standby/standby-options.js';
export type { AsyncEventStream, EventStream } from '../log/events/event-stream-types.js';
export { assert } from '../platform/assert.js';
export { ReplicatedStore, upgradePending } from './node/replicated-store.js';
export { toMemoirError } from '../codecs/bytes/value-error.js';
export { ByteReader } from '../codecs/bytes/byte-reader.js';
export { ByteWriter } from '../codecs/bytes/byte-writer.js';
export { openEditableCopy, type EditableCopy, type LastBatch } from './node/editable-copy.js';
export { SwappableLog, type NextHistory, type SwappableLogParts } from './node/swappable-log.js';
export { plainFromJson } from '../codecs/values/plain-json.js';
export { crc32c } from '../codecs/bytes/crc32c.js';
export { closeOnError, prepareExclusiveLog } from './opening/phases.js';
export { settingsWith } from './opening/open-log.js';
export { readSnapshot } from '../features/snapshots/read-snapshot.js';
export { undoWork, type UndoRequest } from '../features/undo/undo-work.js';
export { BODY_BYTES_MAX } from '../log/format/frame.js';
export { encodeBatch } from '../txn/commit/encode-batch.js';
export { forgettingBatches, resultsBefore, type RememberedResult } from './node/forget-results.js';
export { checkedPosition } from '../features/consumers/named-consumers.js';
export { positionOf, type ConsumerRecord, type ConsumerRecords } from '../storage/blocks/block-positions.js';
export { CLUSTER_GENERATION, type SharedNames } from './node/node-consumers.js';
export { memoryPlan } from './node/memory-folder.js';
export type { TransactMethods } from '../core/store-types.js';
export type { User } from '../features/sessions/caller.js';
export type { Deletion } from './node/delete-history.js';
export { decodePositions, encodePositions } from '../log/format/consumer-positions.js';
export { indexSinceIn } from '../log/system-catalog/index-base.js';
export { appendInternal, type InternalWrites } from './node/append-internal.js';
export type { BatchSequences, Sequences } from '../log/system-catalog/sequences.js';
export type { FullParts } from './full-parts.js';
export { TIMER_STATEMENTS, type HasTimerStatements } from '../features/timers/timer-statements.js';
export { hashOfState, OldNodeWrites, snapshotOfLog } from './node/old-node-writes.js';
export { sequencesToName } from '../log/system-catalog/environment.js';
export { nodeFolderOf } from './node/node-folder-of.js';
export { fieldNames, namesInAllReleases } from '../features/schema-changes/other-names.js';
export { buildRequiredIndexes, enforceableIndexes } from '../features/schema-changes/required-indexes.js';
export { releaseDigests } from '../codecs/schema-history/add-release.js';
export type { Constraint } from '../codecs/schema/writer-note.js';
export { storedRows } from '../features/schema-changes/stored-rows.js';
export { STORE_PARTS } from './store-reader.js';
export { watchSubscriptions } from '../features/subscriptions/subscription-status.js';
export { checkRequiredOptions } from './opening/required-options.js';
export { STRICT_STEPS } from '../features/state-machines/purity-watch.js';
