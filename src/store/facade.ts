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
export { nodeReleaseOf } from '../codecs/schema-history/schema-history.js';
export type { MergeOptions, MergePreview } from '../features/merge/merge-types.js';
export { queryWork, type PastWork } from '../features/past-states/read-at.js';
export { nextBoundary } from '../features/past-states/timeline/intervals.js';
export { timeOf } from '../features/past-states/timeline/parse-time.js';
export { parseTimeZone } from '../features/past-states/timeline/time-zone.js';
export { smallerRecording, type CommandRecorder } from '../features/recorded-commands/command-recorder.js';
export { createRecorders } from '../features/recorded-commands/create-recorders.js';
export { recordedCommand } from '../features/recorded-commands/recorded-command.js';
export type { StoredRecording } from '../features/recorded-commands/stored-record.js';
export { verifyOwnSnapshot } from '../features/snapshots/snapshot-loader.js';
export { SnapshotPace } from '../features/snapshots/snapshot-pace.js';
export type { VerifiedSnapshot } from '../features/snapshots/verified-snapshot.js';
export type { OutboxEntry } from '../features/state-machines/machine-effects.js';
export type { Firing } from '../features/state-machines/machine-timers.js';
export { MachineSetup } from '../features/state-machines/machine-setup.js';
export { refuseDropAll } from '../features/encoding/encoding-feature.js';
export {
  hasOldRules,
  oldRules,
  withOldRules,
  type PreviousOptions,
} from '../features/state-machines/recorded-rules.js';
export { AS_BACKUP } from '../features/state-machines/bare-restore.js';
export { DROP_UNDEFINED, MACHINE, type MachineSettings } from '../features/state-machines/machine-settings.js';
export type { IndexStats, StoreStats, TableStats } from '../features/statistics/stats.js';
export type { CommandStacks, StackTop, UndoStep } from '../features/undo/command-stacks.js';
export type { UndoableResult, UndoOptions, UndoRange } from '../features/undo/undo-types.js';
export { RebuildQueues } from '../projections/rebuild-queues.js';
export { projectionsIn } from '../log/system-catalog/projection-versions.js';
export { createStore } from './create-store.js';
export { timeline, workOnPast } from './past-functions.js';
export { openStore } from './open-store.js';
export { STORE_OPTIONS } from './full-settings.js';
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
export { isHandover, type CloseOptions } from './close-options.js';
export type { AnyStore, DurableStore, ForkMethod, Store, SyncStore } from './types/writable-store.js';
export {
  ACTIVE_STORE,
  activeStoreOf,
  COMMAND_STACKS,
  COMPACT,
  CONSUMER_ADMIN,
  DEVELOPMENT_WARN,
  HISTOGRAMS,
  internalsOf,
  IS_REWRITING,
  IS_ASYNC,
  OLD_EVENTS,
  PAST,
  REQUIRE_CONFIRMATION,
  RUN_AFTER_REBUILDS,
  SETUP,
  STORED_LAST_BATCH,
  type Histograms,
  type MachineInternals,
  type PastReads,
  type StoreSetup,
} from './internals.js';
export { isInHistory } from '../features/subscriptions/positions/copy-validity.js';
export type { StoreEffects } from '../features/effects/control-types.js';
export type { Keep } from '../log/retention/retention-options.js';
export {
  RECORD_DIGEST,
  releaseSequences,
  type ActiveRelease,
  type Digests,
} from '../log/system-catalog/active-release.js';
export { deletionSequences } from '../log/system-catalog/deleted-history.js';
export { recoverySequences } from '../log/system-catalog/recoveries.js';
export { adoptedOffset, listedOffset, startEntries } from '../log/system-catalog/subscription-starts.js';
export type { HostedState, InternalWrites } from '../features/state-machines/hosted-state.js';
export { differences } from '../features/state-machines/active-release.js';
export type { MachineDefinitions } from '../features/state-machines/machine-digests.js';
export { conflictsBetween, type RecordedDefinitions } from '../features/state-machines/recorded-definitions.js';
export { summarizeSnapshot, type SnapshotSummary } from '../features/state-machines/snapshot-summary.js';
export { asChunks } from '../codecs/bytes/byte-arrays.js';
export type { AgreementFile, NodeLog, StagedHistory } from '../log/stored/node-log.js';
export { nodeFolderOf, openNodeStore, snapshotOfNodeFolder, type NodeStoreOptions } from './opening/open-node-store.js';
export { storeHeadIn, storeHeadSequences } from '../log/system-catalog/store-head.js';
export { openErasableCopy, type ErasableCopy } from './opening/open-erasable-copy.js';
export { endBeforeErasure, erasedLineageSequences } from '../log/system-catalog/erased-lineages.js';
export { erasedBeforeIn, erasedBeforeSequences, erasureOffset } from '../log/system-catalog/erasures.js';
export { ERASE_OPTIONS } from '../features/erasure/targets/plan-erasure.js';
export type { ErasedRow, EraseOptions, ErasureReceipt } from '../features/erasure/erasure-types.js';
export { BackupHistory } from './node/backup-history.js';
export { copyHistory, readWhole } from './node/copy-history.js';
export type { HistoryListing, HistoryPart, HistorySource } from './node/history-source.js';
export type { Proposer, RunExclusive } from './node/write-sets/run-exclusive.js';
export { WriteSets } from './node/write-sets/write-sets.js';
export type { OpenFolder } from './node/open-folder.js';
export { SUBSCRIPTIONS_TABLE } from '../codecs/schema/table-roles.js';
export type { ConsumerPosition } from '../log/byte-log.js';
export { schemaInNotes } from '../log/format/schema-notes.js';
export { noStartError } from '../features/consumers/consumer-errors.js';
export type {
  ConsumerClaim,
  ConsumerRequest,
  ConsumerTerm,
  HoldLimit,
  PositionEdit,
} from '../features/consumers/consumer-registry.js';
export {
  continuedCheckpoint,
  readCheckpoint,
  writeCheckpoint,
} from '../features/subscriptions/positions/checkpoint.js';
export { IS_PAUSED, REGISTRY } from '../features/subscriptions/subscription.js';
export { isSubscription } from '../features/subscriptions/subscription-settings.js';
export { selectedParts } from '../log/streams/change-filter.js';
export { projectionOf } from '../projections/definition/projection.js';
export type { SharedLogPlan } from '../storage/blocks/shared-log.js';
export type { StandbyOptions } from './standby/standby-options.js';
export { strandedWorkSearch } from './planning/activation-work.js';
export type { AsyncEventStream, EventStream } from '../log/events/event-stream-types.js';
