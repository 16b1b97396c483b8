import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { askProgram, type ControlAnswer, type ControlRequest } from 'memoir/control';
import { fileLog, type LogSummary } from 'memoir/log/file';

import { EXIT, Failure, isMemoirError } from '../failure.js';
import { sizeOf } from '../output/byte-size.js';
import type { Library, Program } from './definitions.js';
import type { Contents, ReadablePlan, SetPart, StoredLog, WritingStore } from './stored-log.js';

const DATA_FILE = /^(log|snapshot)-\d{16}\.avro$/;

/** A data folder. */
export class Folder implements StoredLog {
  readonly label: string;
  readonly dir: string;
  readonly ofSet: SetPart;

  constructor(dir: string, ofSet: SetPart = {}) {
    this.label = dir;
    this.dir = dir;
    this.ofSet = ofSet;
  }

  async inspect(): Promise<Contents> {
    const summary = await inspectFolder(this.dir);
    const { lineage, floor, head } = summary;
    return { lineage, floor, head, schemas: filesWithSchemas(summary), bytes: sizeOf(summary) };
  }

  async isMissing(): Promise<boolean> {
    return (await readdir(this.dir).catch(() => [])).length === 0;
  }

  toRead({ files }: Library, onRead?: (bytes: number) => void): Promise<ReadablePlan> {
    return Promise.resolve({ ...files.fileLog({ dir: this.dir, ...(onRead && { onRead }) }), ...this.ofSet });
  }

  askProgram(request: ControlRequest): Promise<ControlAnswer | undefined> {
    return askProgram(this.dir, request);
  }

  writesAvro(): Promise<boolean> {
    return Promise.resolve(true);
  }

  async openToWrite({ library, toWrite }: Program): Promise<WritingStore> {
    // A store deletes old batches when it saves a snapshot, and only the program knows how many it keeps.
    const plan = library.files.fileLog({ dir: this.dir, snapshotEvery: { batches: Number.MAX_SAFE_INTEGER } });
    const log = { ...plan, runsEffects: false, recordsRetention: false };
    try {
      return await library.memoir.openStore({ ...toWrite, log: { ...log, ...this.ofSet } });
    } catch (error) {
      return explainLocked(error);
    }
  }
}

/** Throws the error of opening a folder, with advice if a program has it. */
export function explainLocked(error: unknown): never {
  if (!isMemoirError(error) || error.code !== 'LogLocked') throw error;
  const advice = 'stop that program, or let it call openControlSocket from memoir/control, and repeat the command';
  throw new Failure(EXIT.locked, `${error.summary ?? error.message}: ${advice}`);
}

/** Tells what a data folder holds. Fails with a sentence if it is another folder, or if a newer version wrote it. */
export async function inspectFolder(dir: string): Promise<LogSummary> {
  const found = await stat(dir).catch(() => undefined);
  if (found === undefined) throw new Failure(EXIT.unreadable, `${dir} does not exist`);
  if (!found.isDirectory())
    throw new Failure(EXIT.unreadable, `${dir} is a file: give the folder that holds the log-….avro files`);
  if (await isBeingReplaced(dir))
    throw new Failure(
      EXIT.unreadable,
      `an update is replacing the files of ${dir}, or was interrupted: update it again, or restore it as it is`,
    );
  const summary = await fileLog({ dir }).inspect();
  if (summary.files.length === 0 && summary.lineage === '' && summary.writer === undefined)
    throw new Failure(EXIT.unreadable, `${dir} has no memoir data${await elsewhere(dir)}`);
  // Without a schema, memoir knows the format only by its number.
  const newer = summary.files.find(({ format, schema }) => format !== undefined && schema === undefined);
  if (newer !== undefined)
    throw new Failure(
      EXIT.unreadable,
      `${join(dir, newer.file)} has format ${newer.format}, which a newer version of memoir wrote: update memoir`,
    );
  return summary;
}

/** True for a backup whose new files are not all in place: see "Backups" in src/log/format/format.md. */
export async function isBeingReplaced(dir: string): Promise<boolean> {
  return (await stat(join(dir, 'backup-next')).catch(() => undefined)) !== undefined;
}

/** True for a backup, or a copy of one. */
export async function isBackup(dir: string): Promise<boolean> {
  return (await stat(join(dir, 'backup-of')).catch(() => undefined)) !== undefined;
}

export async function hasDataFiles(dir: string): Promise<boolean> {
  return (await readdir(dir).catch(() => [])).some((name) => DATA_FILE.test(name));
}

/** Names a folder within this one that has data, since people often give the one above. */
async function elsewhere(dir: string): Promise<string> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    if (await hasDataFiles(join(dir, entry.name))) return `, but ${join(dir, entry.name)} has`;
  }
  return ': none of its files is called log-….avro or snapshot-….avro';
}

/** The files with a schema, in the order in which they were written. Of those with the same, only the first. */
export function filesWithSchemas({ files }: LogSummary): LogSummary['files'] {
  const distinct = new Map<string, LogSummary['files'][number]>();
  for (const file of files.toSorted((a, b) => a.offset - b.offset)) {
    const text = `${file.schema} ${file.history}`;
    if (file.schema !== undefined && !distinct.has(text)) distinct.set(text, file);
  }
  return [...distinct.values()];
}
