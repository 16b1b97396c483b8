import { MemoirError } from '../../../platform/errors.js';
import { unfinishedCopyError } from '../files/file-errors.js';
import { UNFINISHED } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import { inspectLog, type LogReport } from '../repair/verify.js';

/** @throws `Damaged` if the source of a copy lacks anything */
export function checkComplete(dir: string, missing: readonly string[]): void {
  if (missing.length === 0) return;
  const message = `${dir} lacks ${missing.join(', ')}. Use another backup, or call \`verify\` to see what is left`;
  throw new MemoirError('Damaged', message, { file: dir });
}

/** The error for the first damaged file of a source, with advice on how to recover. */
export function damagedFileError({ dir, files, floor, head }: LogReport): MemoirError | undefined {
  const damaged = files.find(({ fault }) => fault !== undefined);
  if (damaged?.fault === undefined) return undefined;
  if (damaged.file === UNFINISHED) return unfinishedCopyError(dir);
  const { byte, message } = damaged.fault;
  const file = `${dir}/${damaged.file}`;
  const states = files.filter(({ kind, fault }) => kind === 'snapshot' && fault === undefined);
  const oldest = floor === 1 ? 0 : states.find((one) => one.offset >= floor - 1 && one.offset <= head)?.offset;
  const repair = `, or \`repair\` a copy of the folder: the offsets ${oldest} to ${head} can then be restored`;
  const advice = `Use another backup${oldest === undefined ? '' : repair}`;
  const offset = damaged.offset + (damaged.kind === 'segment' ? damaged.entries : 0);
  return new MemoirError('Damaged', `${file} ${message}, at byte ${byte}. ${advice}`, { file, byte, offset });
}

/** The error for a damaged file that is neither a segment nor a snapshot. */
export function otherFaultError({ dir, faults: [fault] = [] }: LogReport): MemoirError | undefined {
  if (fault === undefined) return undefined;
  const file = `${dir}/${fault.file}`;
  const summary = `${file} ${fault.message}`;
  return new MemoirError('Damaged', `${summary}. Call \`repair\`, which keeps all batches`, { summary, file, byte: 0 });
}

/** A reader may see only a consequence of damage, such as a log that ends early. This looks for the cause. */
export async function causeOfDamage(host: Host, dir: string, error: unknown): Promise<unknown> {
  if (!(error instanceof MemoirError) || error.code !== 'Damaged') return error;
  const { report } = await inspectLog(host, dir, []);
  return damagedFileError(report) ?? error;
}
