import { lineageOfCopy, MemoirError, type Abort, type LogPlan } from '../../../core/facade.js';
import { checkedPosition, nodeFolderOf, readSnapshot, type ReadableLog } from '../../../store/facade.js';
import { readAll } from '../../replicated-fsm.js';
import type { Leadership } from '../leader/leadership.js';
import type { ClusterPositions } from '../member/cluster-positions.js';
import type { NodeState } from '../node-state.js';
import { RECOVERY_GAP, replaceHistory, type ReplacementHost } from './replace-history.js';

type RestoreHost = ReplacementHost &
  Pick<NodeState, 'leader' | 'runtime' | 'settings' | 'until'> & {
    readonly positions: Pick<ClusterPositions, 'names' | 'records'>;
    leading(): Leadership;
  };

export type Backup = Uint8Array | AsyncIterable<Uint8Array> | LogPlan;

/**
 * Implements `node.restore`. The leader opens a copy of the backup as `openStore` would, so data that do not fit its
 * release are refused before the cluster changes.
 *
 * A restore keeps the backup's history by default, because subscribers would otherwise lose the events that they have
 * not received yet.
 */
export async function restoreOnMembers(
  host: RestoreHost,
  backup: Backup,
  keepHistory: boolean | undefined,
  deadline: Abort,
): Promise<void> {
  await host.until(() => host.leader !== undefined, deadline);
  const leadership = host.leading();
  const isFolder = typeof (backup as Partial<LogPlan> | undefined)?.follow === 'function';
  if (keepHistory === true && !isFolder)
    throw new MemoirError('OptionInvalid', 'keepHistory needs a backup that is a folder', { path: 'keepHistory' });
  const folder = isFolder ? await (backup as LogPlan).follow!() : undefined;
  try {
    if (folder?.lineage === '') throw new MemoirError('OptionInvalid', 'the folder of the backup has no data');
    const whole = folder ?? (await logOfSnapshot(host, backup as Exclude<Backup, LogPlan>));
    const stored = folder && (await nodeFolderOf(backup as LogPlan).readPositions(folder.lineage));
    const listed = stored?.filter(({ name }) => host.positions.names.includes(name));
    const replacement = {
      // A snapshot has no positions, so an operator has to move the present ones.
      positions: () =>
        listed?.map((one) => checkedPosition(one, whole)) ??
        Array.from(host.positions.records.values(), (one) => ({ ...one, status: 'invalid' as const })),
      notDone: 'nothing was restored',
      lineage: lineageOfCopy(host.runtime.randomId()),
      source: keepHistory === false ? await fromNewestSnapshot(whole) : whole,
      edit: () => Promise.resolve(),
      // The backup may be of another cluster, and this one does not know how many indexes that has issued since.
      last: { command: 'memoir.restore', dropsHistory: keepHistory === false, skipped: RECOVERY_GAP },
    };
    await leadership.pause(() => replaceHistory(host, leadership, replacement, deadline), deadline);
  } catch (error) {
    throw folder !== undefined && keepHistory !== false ? withWayToRestore(error) : error;
  } finally {
    await folder?.close();
  }
}

function withWayToRestore(error: unknown): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'Damaged') return error;
  const { code, name: _, message, cause, ...fields } = error;
  const advice = 'To restore only its state, pass keepHistory: false, or --no-keep-history on the command line';
  return new MemoirError(code, `the history of the backup is damaged: ${message}. ${advice}`, { ...fields, cause });
}

/** The part of a log that its newest state needs. Damage before it does not matter. */
async function fromNewestSnapshot(log: ReadableLog): Promise<ReadableLog> {
  const { lineage, head, shelf } = log;
  const newest = (await shelf.list()).find((offset) => offset <= head);
  if (newest === undefined) return log;
  const only = { list: () => Promise.resolve([newest]), open: (offset: number) => shelf.open(offset) };
  return { lineage, head, floor: newest + 1, shelf: only, read: (from, to) => log.read(from, to) };
}

async function logOfSnapshot(host: RestoreHost, given: Exclude<Backup, LogPlan>): Promise<ReadableLog> {
  const bytes = given instanceof Uint8Array ? given : await readAll(given);
  const { lineage, offset } = await readSnapshot(bytes, { codec: host.settings.plan.codec });
  const shelf = { list: () => Promise.resolve([offset]), open: () => Promise.resolve(bytes) };
  return { lineage, head: offset, floor: offset + 1, shelf, async *read() {} };
}
