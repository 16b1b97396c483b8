// Implements `node.erase`: the leader erases in a copy of its folder, which then replaces the history of all members.

import { checkOptions, copyGraph, MemoirError } from '../../../core/facade.js';
import {
  ERASE_OPTIONS,
  erasedBeforeSequences,
  erasedLineageSequences,
  type ErasableCopy,
  type ErasureReceipt,
} from '../../../store/facade.js';
import type { Host } from '../host.js';
import type { RequestOptions } from '../node-types.js';
import { Deadline, LONG_TIMEOUT_MS } from '../runtime.js';
import { rowsInLineage } from '../subscriptions/position-rows.js';
import { HistoryRewrite, type RewriteKind } from './history-rewrite.js';

/** The arguments for one `store.erase`. */
interface Target {
  readonly row: unknown;
  readonly options: { readonly meta?: object };
}

const ERASURE: RewriteKind = {
  notDone: 'nothing was erased',
  history: 'the erased history',
  mayBeDone: (cause) => `the row may have been erased: ${cause}. Repeat the call on the next leader`,
  unfinished: (members, index) =>
    `the row is erased, but ${members} may still have files with its values. A member has deleted those when its ` +
    `\`erasedBefore\` in node.status().members reaches ${index}`,
  endsDispute: false,
};

const NOT_REACHED = [
  'backups until their next update, and other snapshots and copies of a folder that were made earlier',
  'the folders of nodes that are no longer members',
  'open views, forks and background projections of any node, until they are closed or rebuilt',
  'messages that subscriptions on other nodes have got and not acknowledged, unless they wait in `handleMessages`',
  'what subscribers have stored. The lineage is new, so streams of rows without `initial` or `markers` fail with ' +
    'LineageChanged. Named ones continue when they subscribe again',
  'free space of the disks, which keeps removed data until it is written again',
];

/** The options that a row in a list can have of its own. */
const ROW_OPTIONS = ['fields', 'texts', 'eraseIn', 'keep'];

/** Returns a receipt for a row, and a list of receipts for a list of rows. */
export async function eraseInCluster(host: Host, rows: unknown, given: RequestOptions): Promise<unknown> {
  checkOptions('erase', given, [...ERASE_OPTIONS, 'timeoutMs', 'signal']);
  const { machines, runtime } = host;
  const { timeoutMs = LONG_TIMEOUT_MS, signal, ...rest } = given;
  const targets = targetsOf(copyGraph(rows), copyGraph(rest));
  using deadline = new Deadline(runtime, { timeoutMs, ...(signal && { signal }) });
  await host.reads.catchUp(deadline, ERASURE.notDone);
  const leader = host.leading('erase');
  const { folder } = machines.current;
  if (folder === undefined)
    throw new MemoirError('OptionInvalid', 'erase needs a leader with a `log`: use deleteHistory', { path: 'log' });
  const [first] = targets.map(({ row, options }) => folder.checkErasure(row, options));
  if (first === undefined) return [];
  const rewrite = new HistoryRewrite(host, leader, ERASURE, deadline);
  const search = (copy: ErasableCopy) => dryRun(rewrite, copy, targets);
  const { receipts, notReached } = await (first.isDryRun
    ? rewrite.withCopy(search)
    : rewrite.run((copy) => erase(rewrite, copy, targets), search));
  const all = receipts.map((receipt) => clusterReceipt(receipt, notReached()));
  return Array.isArray(rows) ? all : all[0];
}

function targetsOf(rows: unknown, options: object): readonly Target[] {
  if (!Array.isArray(rows)) return [{ row: rows, options }];
  return Array.from(rows, (one: Readonly<Record<string, unknown>>) => {
    checkOptions('a row to erase', one, ['table', 'key', ...ROW_OPTIONS]);
    // Skip undefined values: they would override shared `fields`, and so erase the whole row.
    const own = ROW_OPTIONS.filter((name) => one[name] !== undefined).map((name) => [name, one[name]] as const);
    return { row: { table: one['table'], key: one['key'] }, options: { ...options, ...Object.fromEntries(own) } };
  });
}

function clusterReceipt(receipt: ErasureReceipt, subscriptions: readonly string[]): ErasureReceipt {
  // List no files: every member has replaced all of its own, and the copy's file names would be meaningless.
  return {
    ...receipt,
    files: { rewritten: [], removed: [] },
    notReached: [...NOT_REACHED, ...subscriptions],
  };
}

async function dryRun(rewrite: HistoryRewrite, copy: ErasableCopy, targets: readonly Target[]) {
  const receipts: ErasureReceipt[] = [];
  for (const { row, options } of targets) {
    rewrite.checkCanContinue();
    receipts.push(await copy.erase(row, { ...options, dryRun: true }));
    // Erase the row in the copy, since that can change what the next erasure finds.
    if (receipts.length < targets.length) await copy.erase(row, { ...options, dryRun: false });
  }
  return { receipts, notReached: rewrite.host.machines.current.folder!.watchSubscriptions() };
}

async function erase(rewrite: HistoryRewrite, copy: ErasableCopy, targets: readonly Target[]) {
  const { host, lineage } = rewrite;
  const { fsm, release } = host.machines.current;
  const metaAt = (index: number) => ({ command: 'memoir.erase', index, outcome: 'accepted', term: 0 });
  const last = { lineage: fsm.store.lineage, offset: fsm.store.head };
  const first = fsm.appliedIndex + 1;
  const index = first + targets.length;
  const writes = {
    ...rowsInLineage(fsm, release.subscriptions, lineage),
    sequences: { ...erasedBeforeSequences(index), ...erasedLineageSequences(last, lineage) },
  };
  const receipts: ErasureReceipt[] = [];
  for (const [i, { row, options }] of targets.entries()) {
    receipts.push(await copy.erase(row, { ...options, meta: { ...options.meta, ...metaAt(first + i) } }));
    rewrite.checkCanContinue();
  }
  const snapshot = await copy.finish(writes, metaAt(index), String(index));
  // The switch closes this store, and its subscribers can keep their messages beyond that.
  const notReached = host.machines.current.folder!.watchSubscriptions();
  return { receipts, notReached, snapshot, offset: receipts.at(-1)!.offset + 1, index };
}
