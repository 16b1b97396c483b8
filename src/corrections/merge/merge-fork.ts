import { roleOf } from '../../codecs/schema/table-roles.js';
import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { Position } from '../../log/position.js';
import { recordReplay } from '../../log/system-catalog/replays.js';
import { isReserved, raiseSequence } from '../../log/system-catalog/sequences.js';
import { upgradesIn, upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import type { Abort } from '../../platform/async/abort.js';
import { refusePromise } from '../../platform/async/promises.js';
import { checkOptions, withCallerId, type ErrorFields, MemoirError } from '../../platform/errors.js';
import type { Committer } from '../../txn/commit/committer.js';
import { PublicTransaction } from '../../txn/transaction.js';
import type { EventParts } from '../../commands/events/events-feature.js';
import { eventsOf } from '../../commands/events/transaction-events.js';
import type { AnyResolve } from './conflicts.js';
import type { MergeParts } from './expired-rows.js';
import { readFork } from './fork-changes.js';
import { FORK_LINK, type ForkChanges, type ForkLink, type HasForkLink, type LaterBatches } from './fork-link.js';
import { changesTimer, firedTimersError, renumberTimers, timerCommandsError } from './fork-timers.js';
import { MergeAttempts } from './merge-attempts.js';
import type { ReplayWarning } from './merge-types.js';
import { byKind, warningsError, warningsOf } from './replay-warnings.js';
import { checkTypes, commitMerge, type Merge, previewMerge } from './run-merge.js';

type Parts = MergeParts & EventParts;

interface AnyFork extends Partial<HasForkLink<Parts>> {
  readonly origin: Position;
}

/** One call of `merge`. */
interface MergeCall extends MergeSettings {
  readonly link: ForkLink<Parts>;
  readonly origin: number;
  readonly attempts: MergeAttempts;
  readonly id: string;
}

const attemptsByFork = new WeakMap<AnyFork, MergeAttempts>();

interface AnyMergeOptions {
  readonly resolve?: AnyResolve;
  readonly events?: boolean;
  readonly timers?: boolean;
  readonly catchUp?: boolean;
  readonly ignoreWarnings?: unknown;
  readonly dryRun?: boolean;
  readonly meta?: unknown;
  readonly id?: string;
  readonly signal?: Abort;
}

interface MergeSettings extends AnyMergeOptions {
  readonly refuses: (warning: ReplayWarning) => boolean;
}

const OPTIONS = ['resolve', 'events', 'timers', 'catchUp', 'ignoreWarnings', 'dryRun', 'meta', 'id', 'signal'];

/** An attempt fails only if a batch that has come during it needs data that are not in memory. */
const REPLAYS_MAX = 50;

/**
 * Implements `merge`.
 *
 * A fork is merged only once, because after resolved conflicts the two stores have no common state that could be the
 * base of a second merge.
 */
export async function mergeFork(
  parts: Parts,
  writer: StoreWriter,
  fork: AnyFork,
  options: AnyMergeOptions,
): Promise<unknown> {
  const settings = mergeSettings(options);
  const link = linkOf(fork, parts);
  const attempts = attemptsByFork.getOrInsertComputed(fork, () => new MergeAttempts(parts, link.parts.log.lineage));
  const { id = attempts.newId() } = options;
  const call = { ...settings, link, origin: fork.origin.offset, attempts, id };
  const result = await runMerge(call, writer).catch((error: unknown) => {
    throw withCallerId(error, options.id);
  });
  if (settings.dryRun === true) return result;
  const { offset, repeated } = result as { readonly offset: number; readonly repeated?: true };
  if (repeated === true) attempts.checkId(id, offset);
  attempts.offset = offset;
  return result;
}

async function runMerge(call: MergeCall, writer: StoreWriter): Promise<unknown> {
  const { link, origin, attempts, events, timers, catchUp = false, dryRun = false, signal } = call;
  const { parent } = link;
  if (catchUp) checkCatchUp(link);
  const withEvents = events !== false && link.parts.settings.events.size > 0;
  const theirs = mergeable(link, await readFork(link, { origin, withEvents, signal }));
  if (link.hasRunTimerCommands) throw timerCommandsError();
  if (timers === true && link.hasFiredTimers) throw firedTimersError();
  const run = (all: ForkChanges, through: Pick<StoreWriter, 'transact'>): unknown => {
    const merge = mergeOf(call, all);
    return dryRun ? previewMerge(parent, writer, merge) : commitMerge(parent, through, merge);
  };
  if (link.replayLater === undefined || attempts.offset !== undefined) return run(theirs, writer);
  const later = await link.replayLater(theirs, { catchUp, signal });
  try {
    const atOnce = { transact: parent.transactions.run.bind(parent.transactions) };
    const work = (): unknown => run(later.result(), atOnce);
    return await afterLaterBatches(later, parent.committer, dryRun ? undefined : writer, work);
  } finally {
    later.close();
  }
}

function mergeOf(call: MergeCall, theirs: ForkChanges): Merge {
  const { link, origin, attempts, id, resolve, meta = {}, dryRun = false } = call;
  const { base, changes, sequences } = theirs;
  const events = call.events === true ? theirs.events : [];
  checkDefinitions(link, { ...theirs, events });
  const rows = changes.filter(({ table }) => roleOf(link.parts, table).owner !== 'timers');
  const timers = changes.filter(({ table }) => roleOf(link.parts, table).owner === 'timers');
  const differs = rows.length + events.length > 0 || timers.some(changesTimer);
  const has = { events: theirs.events.length > 0, timers: link.hasFiredTimers || timers.some(changesTimer) };
  return {
    refusal: 'the fork cannot be merged',
    resolve,
    presumesExpiry: false,
    changes(tx) {
      checkMergeable(link, attempts);
      if (dryRun) attempts.checkId(id);
      const warnings = warningsOf(link.parent, theirs, origin).filter(call.refuses);
      const refusal = undecidedError(call, has);
      if (dryRun) tx.violations.push(...byKind(warnings).map(warningsError), ...(refusal ? [refusal] : []));
      else if (warnings.length > 0) throw warningsError(warnings);
      else if (refusal !== undefined) throw refusal;
      if (base > origin && differs) recordReplay(tx, base);
      return call.timers === true ? [...rows, ...renumberTimers(tx, timers)] : rows;
    },
    finish(facade) {
      const tx = PublicTransaction.openOf(facade);
      for (const [name, last] of sequences) if (!isReserved(name)) raiseSequence(tx, name, last);
      for (const { type, data, stream } of events) eventsOf(tx).emitted.emit(type, data, { stream }, 'normalize');
      if (!dryRun) attempts.add(id, tx.offset);
    },
    options: { id, evenEmpty: true, meta: isPlainObject(meta) ? { ...meta, merges: link.parts.log.lineage } : meta },
  };
}

/** Refuses a merge whose caller has not said whether to take the events or the timers that the fork has. */
function undecidedError(call: MergeCall, has: Record<'events' | 'timers', boolean>): MemoirError | undefined {
  const paths = (['events', 'timers'] as const).filter((path) => has[path] && call[path] === undefined);
  if (paths.length === 0) return undefined;
  const choices = paths.map((path) =>
    path === 'timers' && call.link.hasFiredTimers
      ? '`timers: false`, since a fork that has fired one cannot merge them'
      : `\`${path}: true\` to merge them, or \`${path}: false\` to leave them out`,
  );
  const message = `the fork has ${paths.join(' and ')}. Pass ${choices.join('; and ')}`;
  return new MemoirError('OptionInvalid', message, { path: paths[0]! });
}

function checkCatchUp({ replayLater, lookAhead }: ForkLink<Parts>): void {
  if (replayLater !== undefined && lookAhead === undefined) return;
  const need = replayLater === undefined ? 'onto which commands were replayed' : 'whose clock was not advanced';
  throw new MemoirError('OptionInvalid', `catchUp needs a fork ${need}`, { path: 'catchUp' });
}

function linkOf(fork: AnyFork | undefined, parent: Parts): ForkLink<Parts> {
  const link = fork?.[FORK_LINK];
  if (link?.parent !== parent)
    throw new MemoirError('OptionInvalid', 'merge needs a fork that this store has made with `fork`');
  link.check();
  return link;
}

/** Checks that the fork can be merged. Runs in the transaction, to see any earlier erasure, restore or merge. */
function checkMergeable(link: ForkLink<Parts>, attempts: MergeAttempts): void {
  link.check();
  if (link.parent.erasures.isRunning)
    throw new MemoirError('Conflict', 'the fork cannot be merged while its parent erases values that it may have');
  attempts.checkUnmerged();
}

/** Leaves out the tables that the parent maintains by itself. */
function mergeable({ parts }: ForkLink<Parts>, theirs: ForkChanges): ForkChanges {
  return { ...theirs, changes: theirs.changes.filter(({ table }) => roleOf(parts, table).merge !== 'skip') };
}

/** @throws `OptionInvalid` */
function mergeSettings(options: AnyMergeOptions): MergeSettings {
  checkOptions('merge', options, OPTIONS);
  const { resolve, events, timers, catchUp, dryRun, ignoreWarnings = [] } = options;
  checkTypes('function', { resolve });
  checkTypes('boolean', { events, timers, catchUp, dryRun });
  const isAccepted = acceptance(ignoreWarnings);
  return { ...options, refuses: (warning) => (timers === true || warning.kind !== 'timer') && !isAccepted(warning) };
}

function acceptance(given: unknown): (warning: ReplayWarning) => boolean {
  if (Array.isArray(given)) return ({ kind }) => given.includes(kind);
  if (typeof given !== 'function') {
    const message = 'ignoreWarnings must be a list of kinds, or a function';
    throw new MemoirError('OptionInvalid', message, { path: 'ignoreWarnings' });
  }
  return (warning) => {
    const isAccepted = (given as (one: ReplayWarning) => unknown)(warning);
    refusePromise('ignoreWarnings', isAccepted);
    return Boolean(isAccepted);
  };
}

/** Refuses data that would mean something else under the parent's definitions. @throws `SchemaIncompatible` */
function checkDefinitions({ parent, parts }: ForkLink<EventParts>, { changes, events, sequences }: ForkChanges): void {
  for (const table of new Set(changes.map((change) => change.table)))
    if (tableVersion(parent, table) !== tableVersion(parts, table))
      throw definitionsError(`defines the table ${table} otherwise`, { table });
  for (const event of new Set(events.map(({ type }) => type)))
    if (eventVersion(parent, event) !== eventVersion(parts, event))
      throw definitionsError(`defines the event ${event} otherwise`, { event });
  // Refuse upgrades that only the fork has run: the parent would run them again, on the upgraded rows.
  for (const name of upgradesIn(new Map(sequences)))
    if (upgradeStatus(parent.pending.sequences, name) === undefined)
      throw definitionsError(`has run the upgrade ${name}`);
}

function tableVersion({ engine, settings }: EventParts, name: string): string | undefined {
  const definition = engine.tables.get(name)?.definition;
  if (definition === undefined) return undefined;
  const version = definition.history?.().version;
  return JSON.stringify([
    shapeToJson(definition.shape),
    definition.primaryKey,
    version,
    settings.derivedTables.has(name),
  ]);
}

function eventVersion({ settings }: EventParts, type: string): string | undefined {
  const definition = settings.events.get(type);
  return definition && JSON.stringify([shapeToJson(definition.shape), definition.migrations.length]);
}

function definitionsError(cause: string, fields: ErrorFields = {}): MemoirError {
  const reason = `the fork ${cause}`;
  const message = `${reason}, so it cannot be merged: open the parent with the same definitions, and fork again`;
  return new MemoirError('SchemaIncompatible', message, { ...fields, reasons: [reason] });
}

/**
 * Replays all later batches, then runs `work` in the same event loop turn as the last of them.
 *
 * A merge after a replay must account for every batch up to its own, although the parent goes on committing. So it
 * replays the later batches, too: most in time slices, and the last ones in the same turn as its commit.
 *
 * @param writer undefined if `work` commits nothing
 */
async function afterLaterBatches(
  later: LaterBatches,
  committer: Committer,
  writer: StoreWriter | undefined,
  work: () => unknown,
): Promise<unknown> {
  // On a shared log, do not replay pending batches: they can be reverted, which the fork's copy cannot follow.
  const mayRevert = (): boolean => writer?.commitExclusively !== undefined && committer.pending.length > 0;
  const attempt = (): unknown => (!mayRevert() && later.finish() ? work() : undefined);
  for (let attempts = 0; attempts < REPLAYS_MAX; attempts++) {
    await later.read();
    const result = await (writer === undefined
      ? attempt()
      : (writer.commitExclusively?.(attempt) ?? writer.commit(attempt)));
    if (result !== undefined) return result;
    await committer.waitForPending(false);
  }
  throw new MemoirError(
    'Conflict',
    'the merge cannot keep up with the commands of the store: merge again when fewer come',
  );
}
