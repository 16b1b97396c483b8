import { fileLog, type LogReport } from 'memoir/log/file';

import { EXIT, Failure } from '../failure.js';
import { inspectFolder, isBackup } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { sizeOf } from '../output/byte-size.js';
import { rangeText, warnOfDivergence, warnOfSkipped } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import { printable, type Terminal } from '../output/terminal.js';
import { verifyPostgres } from '../postgres/damage.js';
import { PostgresLog } from '../postgres/postgres-log.js';
import { isS3Url } from '../s3/bucket.js';
import { verifyS3 } from '../s3/inspect.js';

export async function runVerify(
  terminal: Terminal,
  data: string,
  { json = false, ...options }: DataOptions & { readonly json?: boolean },
): Promise<void> {
  if (isS3Url(data)) return verifyS3(terminal, data, json);
  const stored = await locate(data, options);
  if (stored instanceof PostgresLog) return verifyPostgres(terminal, stored, json);
  const { dir } = stored;
  const summary = await inspectFolder(dir);
  const { bytes } = new ReadProgress(terminal, `verifying ${dir}`, sizeOf(summary));
  const report = await fileLog({ dir, onRead: bytes }).verify();
  const isTorn = report.hasInterruptedAppend === true;
  if (json) await terminal.write(`${JSON.stringify({ ...report, hasInterruptedAppend: isTorn })}\n`);
  else await terminal.write(reportText(report, isTorn));
  warnOfSkipped(terminal, report.skipped);
  warnOfDivergence(terminal, report);
  if (report.isWhole || isTorn) return;
  if (!hasState(report)) throw new Failure(EXIT.damaged, `${dir} is damaged beyond repair: use another backup`);
  const repair = `"memoir repair ${dir}" keeps ${keptText(report)}`;
  if (!(await isBackup(dir)))
    throw new Failure(EXIT.damaged, `${dir} is damaged. ${repair}. With --from, it restores the rest from a backup`);
  const lastResort = `Only if there is no whole one: ${repair}, but a partial copy can have values that were erased`;
  throw new Failure(
    EXIT.damaged,
    `${dir} is damaged or incomplete: copy it again, or use another backup. ${lastResort}`,
  );
}

/** True if a store can be opened from what a repair keeps. */
function hasState({ files, floor }: LogReport): boolean {
  return floor === 1 || files.some(({ kind, fault }) => kind === 'snapshot' && fault === undefined);
}

function keptText({ floor, head }: LogReport): string {
  if (head > 0 && floor > head) return `the state after batch ${head}, but no batches`;
  return floor === 1 ? `batches up to ${head}` : `batches from ${floor} up to ${head}`;
}

function reportText(report: LogReport, isTorn: boolean): string {
  const { files, indexes = [], floor, head, lost, missing = [], isWhole } = report;
  const width = Math.max(...files.map(({ file }) => file.length));
  const lines = files.map(({ file, kind, entries, fault }) => {
    const batches = `${entries} ${fault === undefined ? '' : 'intact '}${entries === 1 ? 'batch' : 'batches'}`;
    const what = kind === 'segment' ? batches : 'snapshot';
    const damage = isTorn ? 'ends with an unfinished append' : `DAMAGED at byte ${fault?.byte}: ${fault?.message}`;
    return `${file.padEnd(width)}  ${what.padEnd(16)}  ${fault === undefined ? 'ok' : damage}`;
  });
  for (const { file, message } of report.faults ?? [])
    lines.push(`${file.padEnd(width)}  ${''.padEnd(16)}  DAMAGED: ${message}`);
  for (const { file, fault } of indexes) {
    const state = fault === undefined ? 'ok' : `${fault}; nothing is lost, and "memoir repair" has it built again`;
    lines.push(`${file.padEnd(width)}  ${'index'.padEnd(16)}  ${state}`);
  }
  if (lost !== undefined)
    lines.push(`batches ${lost.from} to ${lost.to} are missing, but a snapshot has the state after`);
  for (const what of missing) lines.push(`MISSING: ${what}`);
  if (isWhole || isTorn) lines.push(`all intact: ${rangeText({ floor, head })}`);
  return `${lines.map(printable).join('\n')}\n`;
}
