import { checkOptions, copyGraph, type Abort } from '../../../core/facade.js';
import {
  checkErasure,
  keepingMirrors,
  watchSubscriptions,
  type EditableCopy,
  type ErasureReceipt,
} from '../../../store/facade.js';
import type { Leadership } from '../leader/leadership.js';
import { REPORT_MS } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import type { ConfirmedReads } from '../requests/reads.js';
import { Deadline } from '../runtime.js';
import { whenRemoved, type RemovalsHost } from './removals.js';
import { checkAllRun, checkFor, replaceHistory, withCopy, type ReplacementHost } from './replace-history.js';

type ErasureHost = ReplacementHost &
  RemovalsHost &
  Pick<NodeState, 'consensus' | 'openStore' | 'runtime' | 'until'> & {
    readonly reads: Pick<ConfirmedReads, 'catchUp'>;
    leading(): Leadership;
  };

/** The arguments for one `store.erase`. */
interface Target {
  readonly row: unknown;
  readonly options: object;
}

/** The options that a row in a list can have of its own. */
const ROW_OPTIONS = ['fields', 'texts', 'eraseIn', 'keep'];

const NOT_DONE = 'nothing was erased';

const NOT_REACHED = [
  'backups until their next update, and other snapshots and copies of a folder that were made earlier',
  'the folders of nodes that are no longer members',
  'open views, forks and background projections of any node, until they are closed or rebuilt',
  'messages that subscriptions have got and not acknowledged, and what subscribers have stored',
  'free space of the disks, which keeps removed data until it is written again',
];

/** Implements `node.erase`. Returns a receipt for a row, and a list of receipts for a list of rows. */
export async function eraseOnMembers(host: ErasureHost, rows: unknown, options: object, deadline: Abort) {
  const targets = targetsOf(copyGraph(rows), copyGraph(options));
  await host.reads.catchUp(deadline, NOT_DONE);
  const leadership = host.leading();
  const [first] = targets.map((one) => checkErasure(host.openStore().parts, one.row, one.options));
  const check = checkFor(host, leadership, NOT_DONE, deadline);
  const eraseAll = async (copy: EditableCopy, isDryRun: boolean): Promise<readonly ErasureReceipt[]> => {
    const receipts: ErasureReceipt[] = [];
    const mirrors = keepingMirrors(host.openStore().parts);
    for (const one of targets) {
      receipts.push(await copy.erase(one.row, { ...one.options, dryRun: isDryRun }, mirrors));
      check();
      // Erase the row only in the copy, since that can change what the next erasure finds.
      if (isDryRun && receipts.length < targets.length)
        await copy.erase(one.row, { ...one.options, dryRun: false }, []);
    }
    return receipts;
  };
  if (first === undefined) return [];
  if (!first.isDryRun) await requireAllMembers(host, leadership);
  // The dry run comes before the pause, so that a refusal pauses nothing.
  let receipts = await withCopy(host, {}, check, (copy) => eraseAll(copy, true));
  const subscriptions = watchSubscriptions(host.openStore().parts);
  if (!first.isDryRun) {
    const edit = (copy: EditableCopy) => eraseAll(copy, false);
    const replacement = { notDone: NOT_DONE, edit, last: { command: 'memoir.erase' } };
    const replace = () => replaceHistory(host, leadership, replacement, deadline);
    const { edited, index } = await leadership.pause(replace, deadline);
    await whenRemoved(host, 'erasedBefore', index, deadline);
    receipts = edited;
  }
  const notReached = [...NOT_REACHED, ...subscriptions()];
  // Every member has replaced all of its files, and the names in the copy would be meaningless.
  const all = receipts.map((one) => ({ ...one, files: { rewritten: [], removed: [] }, notReached }));
  return Array.isArray(rows) ? all : all[0];
}

/** Waits briefly, since a new leader has no reports yet. */
async function requireAllMembers(host: ErasureHost, { members }: Leadership): Promise<void> {
  using patience = new Deadline(host.runtime, { timeoutMs: 4 * REPORT_MS });
  members.list = await host.consensus.members();
  await host.until(() => members.all().every(({ isReachable }) => isReachable), patience);
  checkAllRun(members.all(), NOT_DONE);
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
