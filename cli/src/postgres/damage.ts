import { unknownSnapshotFormat } from 'memoir/internal/avro';
import type { ContentsReport } from 'memoir/internal/postgres';

import { EXIT, Failure, isMemoirError } from '../failure.js';
import { rangeText, warnOfSkipped } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import { printable, type Terminal } from '../output/terminal.js';
import type { PostgresLog } from './postgres-log.js';

const NO_REPAIR =
  '"memoir repair" cannot cut a log in PostgreSQL, which has no place for what it drops, and no lock against the ' +
  'processes that share it: restore a backup of the log or of the database';

export async function verifyPostgres(terminal: Terminal, log: PostgresLog, json: boolean): Promise<void> {
  const report = await verified(terminal, log);
  await terminal.write(json ? `${JSON.stringify({ ...log.place, ...report })}\n` : reportText(report));
  warnOfSkipped(terminal, report.skipped);
  if (report.fault !== undefined) throw beyondRepair(log, report.fault);
  if (!report.isWhole)
    throw new Failure(
      EXIT.damaged,
      `${log.label} has damaged snapshots. "memoir repair" removes them, and keeps all batches`,
    );
}

/** Removes damaged snapshots, if the log has its state without them. */
export async function repairPostgres(terminal: Terminal, log: PostgresLog, json: boolean): Promise<void> {
  const before = await verified(terminal, log);
  if (before.fault !== undefined) throw beyondRepair(log, before.fault);
  const dropped = before.snapshots.filter(({ fault }) => fault !== undefined).map(({ offset }) => offset);
  let text = `nothing to repair: ${rangeText(before)}`;
  if (dropped.length > 0) {
    const joined = await log.join();
    try {
      if (joined.lineage !== before.lineage)
        throw new Failure(EXIT.failed, 'the log has a new lineage: repeat the command');
      for (const offset of dropped) await refuseUnknownFormat(offset, joined.shelf.open(offset));
      await joined.shelf.remove(dropped);
    } finally {
      await joined.close();
    }
    text = `kept ${rangeText(before)}. Removed the damaged snapshots: ${dropped.join(', ')}`;
  }
  await terminal.write(`${json ? JSON.stringify({ before, dropped }) : text}\n`);
}

/** A snapshot that this version cannot read may be intact. */
async function refuseUnknownFormat(offset: number, bytes: Promise<Uint8Array>): Promise<void> {
  const problem = await bytes.then(unknownSnapshotFormat, (error: unknown) => {
    if (isMemoirError(error) && error.code === 'Damaged') return undefined;
    throw error;
  });
  if (problem !== undefined)
    throw new Failure(EXIT.unreadable, `snapshot ${offset} ${problem}. Use the version of memoir that wrote it`);
}

async function verified(terminal: Terminal, log: PostgresLog): Promise<ContentsReport> {
  try {
    return await log.existing.verify(new ReadProgress(terminal, `verifying ${log.label}`).bytes);
  } catch (error) {
    // Without its oldest or newest block, the log cannot even be opened.
    throw isMemoirError(error) && error.code === 'Damaged' ? beyondRepair(log, error.message) : error;
  }
}

function beyondRepair({ label }: PostgresLog, fault: string): Failure {
  return new Failure(EXIT.damaged, `${label} is damaged: ${printable(fault)}. ${NO_REPAIR}`);
}

function reportText(report: ContentsReport): string {
  const stateOf = (fault: string | undefined): string => (fault === undefined ? 'ok' : `DAMAGED: ${fault}`);
  const lines = [
    `${rangeText(report)}  ${stateOf(report.fault)}`,
    ...report.snapshots.map(({ offset, fault }) => `snapshot ${offset}  ${stateOf(fault)}`),
    ...(report.isWhole ? [`all intact: ${rangeText(report)}`] : []),
  ];
  return `${lines.map(printable).join('\n')}\n`;
}
