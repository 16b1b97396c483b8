// The API of the full store and its features for the outer folders.
export type { AsyncTransaction, AsyncTransactOptions } from '../commands/async-transactions/async-types.js';
export type { Projection, TablesOf } from '../projections/definition/projection-types.js';
export type { EffectContext } from '../changes/effects/effect-types.js';
export {
  decideOn,
  decider,
  type AnyFact,
  type Decided,
  type DecideOptions,
  type Decider,
  type FactOf,
} from '../commands/events/decider.js';
export { isCodecEvent } from '../codecs/definitions/event.js';
export type { OldData } from '../history/old-data.js';
export type { MergeMethod, MergeOptions, MergePreview } from '../corrections/merge/merge-types.js';
export { queryWork, type PastWork } from '../history/read-at.js';
export { nextBoundary } from '../history/timeline/intervals.js';
export { timeOf } from '../history/timeline/parse-time.js';
export { parseTimeZone } from '../history/timeline/time-zone.js';
export { smallerRecording, type CommandRecorder } from '../commands/recorded-commands/command-recorder.js';
export { createRecorders } from '../commands/recorded-commands/create-recorders.js';
export { recordedCommand } from '../commands/recorded-commands/recorded-command.js';
export type { StoredRecording } from '../commands/recorded-commands/stored-record.js';
export type { VerifiedSnapshot } from '../snapshots/verified-snapshot.js';
export type { Firing } from './state-machines/machine-timers.js';
export { MachineSetup } from './state-machines/machine-setup.js';
export { refuseDropAll } from '../snapshots/encoding/encoding-feature.js';
export { hasOldRules, oldRules, switchedRules, withOldRules, type PreviousOptions } from './upgrade/recorded-rules.js';
export { AS_BACKUP } from './state-machines/bare-restore.js';
export { DROP_UNDEFINED, MACHINE, type MachineSettings } from './state-machines/machine-settings.js';
export type { IndexStats, StoreStats, TableStats } from './statistics/stats.js';
export type { CommandStacks } from '../corrections/undo/command-stacks.js';
export type { UndoableResult, UndoMethod, UndoOptions, UndoRange, UndoTarget } from '../corrections/undo/undo-types.js';
export { projectionsIn } from '../log/system-catalog/projection-versions.js';
export { createStore } from './create-store.js';
export { timeline, workOnPast } from './past-functions.js';
export { openStore } from './open-store.js';
export { skippedNames, STORE_OPTIONS, type FullSettings } from './full-settings.js';
export type { Block, Policy } from '../changes/consumers/backpressure.js';
export type { Consumption } from '../changes/consumers/consumer.js';
export type {
  Consumed,
  ConsumeOptions,
  ConsumerChange,
  ConsumerChangeReport,
  ConsumerStats,
  NamedConsumerMethods,
} from '../changes/consumers/consumer-types.js';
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
export { isInHistory } from '../changes/subscriptions/positions/copy-validity.js';
export type { StoreEffects } from '../changes/effects/control-types.js';
export { trackWrite } from '../changes/effects/handler-transactions.js';
export { DEFAULT_KEEP, type Keep } from '../log/retention/retention-options.js';
export { activeReleaseIn, RECORD_DIGEST, releaseSequences, type ActiveRelease } from '../log/upgrade/active-release.js';
export type { Digests } from '../log/system-catalog/definitions.js';
export { deletedBeforeIn, deletedOffsetIn, deletionSequences } from '../log/system-catalog/deleted-history.js';
export { endOfLineage, recoverySequences } from '../log/system-catalog/recoveries.js';
export { adoptedOffset, listedOffset, startEntries } from '../log/upgrade/subscription-starts.js';
export { differences, digestsOf } from './state-machines/definition-digests.js';
export type { MachineDefinitions } from './state-machines/machine-digests.js';
export { conflictsBetween, type RecordedDefinitions } from './state-machines/recorded-definitions.js';
export { summarizeSnapshot } from './upgrade/snapshot-summary.js';
export { asChunks } from '../codecs/bytes/byte-arrays.js';
export type { NodeFolder } from '../log/stored/node-log.js';
export { erasedBeforeIn } from '../log/system-catalog/erasures.js';
export { keepingMirrors, type RedactEvent } from '../corrections/erasure/storage/mirrors.js';
export { checkErasure, ERASE_OPTIONS } from '../corrections/erasure/targets/plan-erasure.js';
export type { ErasedRow, EraseOptions, ErasureReceipt } from '../corrections/erasure/erasure-types.js';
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
export { holdLimitOf } from '../changes/consumers/consumer-registry.js';
export { readCheckpoint, writeCheckpoint } from '../changes/subscriptions/positions/checkpoint.js';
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
export { readSnapshot } from '../snapshots/read-snapshot.js';
export { undoWork, type UndoRequest } from '../corrections/undo/undo-work.js';
export { BODY_BYTES_MAX } from '../log/format/frame.js';
export { encodeBatch } from '../txn/commit/encode-batch.js';
export { forgettingBatches, resultsBefore, type RememberedResult } from './node/forget-results.js';
export { checkedPosition } from '../changes/consumers/named-consumers.js';
export { positionOf, type ConsumerRecord, type ConsumerRecords } from '../storage/blocks/block-positions.js';
export { CLUSTER_GENERATION, type SharedNames } from './node/node-consumers.js';
export { memoryPlan } from './node/memory-folder.js';
export type { TransactMethods } from '../core/store-types.js';
export type { User } from '../commands/sessions/caller.js';
export type { Deletion } from './node/delete-history.js';
export { decodePositions, encodePositions } from '../log/format/consumer-positions.js';
export { indexSinceIn } from '../log/system-catalog/index-base.js';
export { appendInternal, type InternalWrites } from './node/append-internal.js';
export type { BatchSequences, Sequences } from '../log/system-catalog/sequences.js';
export type { FullParts } from './full-parts.js';
export { TIMER_STATEMENTS, type HasTimerStatements } from '../commands/timers/timer-statements.js';
export { hashOfState, OldNodeWrites, snapshotOfLog } from './upgrade/old-node-writes.js';
export { sequencesToName } from '../log/system-catalog/environment.js';
export { nodeFolderOf } from './node/node-folder-of.js';
export { fieldNames, namesInAllReleases } from '../releases/schema-changes/other-names.js';
export { buildRequiredIndexes, enforceableIndexes } from '../releases/schema-changes/required-indexes.js';
export { releaseDigests } from '../codecs/schema-history/add-release.js';
export type { Constraint } from '../codecs/schema/writer-note.js';
export { storedRows } from '../releases/schema-changes/stored-rows.js';
export { STORE_PARTS } from './store-reader.js';
export { watchSubscriptions } from '../changes/subscriptions/subscription-status.js';
export { checkRequiredOptions } from './opening/required-options.js';
export { STRICT_STEPS } from './state-machines/purity-watch.js';
