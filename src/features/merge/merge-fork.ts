import { isPlainObject } from '../../codecs/values/plain-data.js';
import { roleOf } from '../../codecs/schema/table-roles.js';
import type { Position } from '../../log/position.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, MemoirError } from '../../platform/errors.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { RESERVED_PREFIX } from '../../txn/metadata/reserved-sequences.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { EventParts } from '../events/events-feature.js';
import { eventsOf } from '../events/transaction-events.js';
import { SlicedRead } from '../past-states/sliced-read.js';
import { checkDefinitions } from './check-definitions.js';
import type { AnyResolve } from './conflicts.js';
import type { MergeParts } from './expired-rows.js';
import { readFork, type ForkChanges } from './fork-changes.js';
import { FORK_LINK, type ForkLink, type HasForkLink } from './fork-link.js';
import { firedTimersError, renumberTimers } from './fork-timers.js';
import { LaterUndos } from './later-undos.js';
import { MergeAttempts } from './merge-attempts.js';
import { REPLAYED_SEQUENCE, warningError, warningsOf } from './replay-warnings.js';
import { checkTypes, commitMerge, previewMerge, type Merge } from './run-merge.js';

type Parts = MergeParts & EventParts;

interface AnyFork extends Partial<HasForkLink<Parts>> {
  readonly origin: Position;
}

interface AnyMergeOptions {
  readonly resolve?: AnyResolve;
  readonly events?: boolean;
  readonly timers?: boolean;
  readonly ignoreWarnings?: unknown;
  readonly dryRun?: boolean;
  readonly meta?: unknown;
  readonly id?: string;
  readonly signal?: Abort;
}

const attemptsByFork = new WeakMap<AnyFork, MergeAttempts>();

/** Implements `merge`. */
export async function mergeFork(
  parts: Parts,
  writer: StoreWriter,
  fork: AnyFork,
  options: AnyMergeOptions,
): Promise<unknown> {
  checkOptions('merge', options, ['resolve', 'events', 'timers', 'ignoreWarnings', 'dryRun', 'meta', 'id', 'signal']);
  const { resolve, events = false, timers = false, dryRun = false, meta = {}, signal } = options;
  checkTypes('function', { resolve });
  checkTypes('boolean', { events, timers, dryRun });
  const ignored = ignoredWarnings(options);
  const link = linkOf(fork, parts);
  const { offset: origin } = fork.origin;
  const theirs = mergeable(link, await readFork(link, { origin, withEvents: events, signal }));
  checkDefinitions(link, theirs);
  if (timers && link.hasFiredTimers) throw firedTimersError();
  const undos = new LaterUndos(link, origin);
  if (link.base > origin) await new SlicedRead(parts, signal).run((pacer) => undos.read(pacer));

  const { lineage } = link.parts.log;
  const attempts = attemptsByFork.get(fork) ?? new MergeAttempts(parts, lineage);
  attemptsByFork.set(fork, attempts);
  const { id = attempts.newId() } = options;
  const { changes, finish } = writesOf(link.parts, theirs, timers);
  const replayed = link.base > origin && theirs.changes.length + theirs.events.length > 0 ? link.base : 0;
  const merge: Merge = {
    refusal: 'the fork cannot be merged',
    resolve,
    presumesExpiry: false,
    changes(tx) {
      checkMergeable(link, attempts);
      if (dryRun) attempts.checkId(id);
      const warnings = [...warningsOf(link, origin), ...undos.warnings()]
        .filter(({ kind }) => !ignored.has(kind))
        .map(warningError);
      if (dryRun) tx.violations.push(...warnings);
      else if (warnings[0] !== undefined) throw warnings[0];
      raiseSequence(tx, REPLAYED_SEQUENCE, replayed);
      return changes(tx);
    },
    finish(tx) {
      finish(tx);
      if (!dryRun) attempts.ids.add(id);
    },
    options: { id, evenEmpty: true, meta: isPlainObject(meta) ? { ...meta, merges: lineage } : meta },
  };
  if (dryRun) return previewMerge(parts, merge);
  const merged = (await commitMerge(parts, writer, merge)) as { readonly offset: number; readonly repeated?: true };
  if (merged.repeated === true) attempts.checkId(id, merged.offset);
  attempts.offset = merged.offset;
  return merged;
}

function ignoredWarnings({ timers, ignoreWarnings = [] }: AnyMergeOptions): ReadonlySet<unknown> {
  if (!Array.isArray(ignoreWarnings))
    throw new MemoirError('OptionInvalid', 'ignoreWarnings must be a list of kinds', { path: 'ignoreWarnings' });
  const kinds = new Set<unknown>(ignoreWarnings);
  return timers === true ? kinds : kinds.add('timer');
}

function linkOf(fork: AnyFork | undefined, parent: Parts): ForkLink<Parts> {
  const link = fork?.[FORK_LINK];
  if (link?.parent !== parent)
    throw new MemoirError('OptionInvalid', 'merge needs a fork that this store has made with `fork`');
  link.check();
  return link;
}

/** Runs in the transaction, since an erasure, a restore or another merge may have come first. */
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

function writesOf(fork: Parts, theirs: ForkChanges, withTimers: boolean): Pick<Merge, 'changes' | 'finish'> {
  const { changes, events, sequences } = theirs;
  const rows = changes.filter(({ table }) => roleOf(fork, table).owner !== 'timers');
  const timers = changes.filter(({ table }) => roleOf(fork, table).owner === 'timers');
  return {
    changes: (tx) => (withTimers ? [...rows, ...renumberTimers(tx, timers)] : rows),
    finish(facade) {
      const tx = PublicTransaction.openOf(facade);
      for (const [name, last] of sequences) if (!name.startsWith(RESERVED_PREFIX)) raiseSequence(tx, name, last);
      for (const { type, data, stream } of events) eventsOf(tx).emitted.emit(type, data, { stream }, 'normalize');
    },
  };
}

function raiseSequence(tx: OpenTransaction, name: string, last: number): void {
  if (last > (tx.storedSequences.get(name) ?? 0)) tx.recordSequence(name, last);
}
