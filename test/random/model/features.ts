import { addedTables } from './features/added-tables.js';
import { asyncTransactions } from './features/async-transactions.js';
import { backups } from './features/backups.js';
import { bodyReads } from './features/body-reads.js';
import { clock } from './features/clock.js';
import { compaction } from './features/compaction.js';
import { consumers } from './features/consumers.js';
import { dryRuns } from './features/dry-runs.js';
import { effects } from './features/effects.js';
import { erasure } from './features/erasure.js';
import { events } from './features/events.js';
import { expectations } from './features/expectations.js';
import { expiry } from './features/expiry.js';
import { followingProjections } from './features/following-projections.js';
import { forks } from './features/forks.js';
import { history } from './features/history.js';
import { ids } from './features/ids.js';
import { imports } from './features/imports.js';
import { indexes } from './features/indexes.js';
import { limits } from './features/limits.js';
import { liveDeltas } from './features/live-deltas.js';
import { liveQueries } from './features/live-queries.js';
import { manyStores } from './features/many-stores.js';
import { memoryBudget } from './features/memory-budget.js';
import { merges } from './features/merges.js';
import { migrations } from './features/migrations.js';
import { mirrors } from './features/mirrors.js';
import { modifyingCaller } from './features/modifying-caller.js';
import { namedConsumers } from './features/named-consumers.js';
import { onlineRebuilds } from './features/online-rebuilds.js';
import { partialReads } from './features/partial-reads.js';
import { pending } from './features/pending.js';
import { personalFields } from './features/personal-fields.js';
import { pipelines } from './features/pipelines.js';
import { projections } from './features/projections.js';
import { rebuilds } from './features/rebuilds.js';
import { recordedCommands } from './features/recorded-commands.js';
import { references } from './features/references.js';
import { refusals } from './features/refusals.js';
import { reopening } from './features/reopening.js';
import { replays } from './features/replays.js';
import { restore } from './features/restore.js';
import { retention } from './features/retention.js';
import { rows } from './features/rows.js';
import { runCommands } from './features/run-commands.js';
import { servedCommands } from './features/served-commands.js';
import { standardSchemas } from './features/standard-schemas.js';
import { standby } from './features/standby.js';
import { standingClock } from './features/standing-clock.js';
import { streamsAsState } from './features/streams-as-state.js';
import { stuckRows } from './features/stuck-rows.js';
import { subscriptions } from './features/subscriptions.js';
import { syncedClients } from './features/synced-clients.js';
import { timelines } from './features/timelines.js';
import { timers } from './features/timers.js';
import { unchangedValues } from './features/unchanged-values.js';
import { undo } from './features/undo.js';

/** All features that programs draw from. The first one is always on. */
export const features = [
  rows,
  // Before the features that read projections when the store has opened.
  onlineRebuilds,
  references,
  indexes,
  limits,
  expiry,
  stuckRows,
  clock,
  events,
  streamsAsState,
  ids,
  expectations,
  pending,
  bodyReads,
  asyncTransactions,
  undo,
  merges,
  erasure,
  projections,
  rebuilds,
  followingProjections,
  pipelines,
  unchangedValues,
  standingClock,
  effects,
  timers,
  liveQueries,
  liveDeltas,
  syncedClients,
  servedCommands,
  recordedCommands,
  runCommands,
  consumers,
  namedConsumers,
  subscriptions,
  addedTables,
  migrations,
  standardSchemas,
  reopening,
  manyStores,
  restore,
  compaction,
  retention,
  memoryBudget,
  history,
  imports,
  partialReads,
  timelines,
  dryRuns,
  forks,
  replays,
  backups,
  personalFields,
  mirrors,
  refusals,
  modifyingCaller,
  standby,
];
