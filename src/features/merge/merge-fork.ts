import { isPlainObject } from '../../codecs/values/plain-data.js';
import { roleOf } from '../../codecs/schema/table-roles.js';
import type { Position } from '../../log/position.js';
import { recordReplay } from '../../log/system-catalog/replays.js';
import { isReserved, raiseSequence } from '../../log/system-catalog/sequences.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import { MemoirError } from '../../platform/errors.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { PublicTransaction } from '../../txn/transaction.js';
import type { EventParts } from '../events/events-feature.js';
import { eventsOf } from '../events/transaction-events.js';
import { checkDefinitions } from './check-definitions.js';
import type { MergeParts } from './expired-rows.js';
import { readFork } from './fork-changes.js';
import { FORK_LINK, type ForkChanges, type ForkLink, type HasForkLink } from './fork-link.js';
import { changesTimer, firedTimersError, renumberTimers, timerCommandsError } from './fork-timers.js';
import { afterLaterBatches } from './later-batches.js';
import { MergeAttempts } from './merge-attempts.js';
import { mergeSettings, type AnyMergeOptions, type MergeSettings } from './merge-settings.js';
import { byKind, warningsError, warningsOf } from './replay-warnings.js';
import { commitMerge, previewMerge, type Merge } from './run-merge.js';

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

/** Implements `merge`. */
export async function mergeFork(
  parts: Parts,
  writer: StoreWriter,
  fork: AnyFork,
  options: AnyMergeOptions,
): Promise<unknown> {
  const settings = mergeSettings(options);
  const link = linkOf(fork, parts);
  const attempts = getOrInsert(attemptsByFork, fork, () => new MergeAttempts(parts, link.parts.log.lineage));
  const { id = attempts.newId() } = options;
  const result = await runMerge({ ...settings, link, origin: fork.origin.offset, attempts, id }, writer);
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
    const atOnce = { transact: writer.transactInCommit ?? parent.transactions.run.bind(parent.transactions) };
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
