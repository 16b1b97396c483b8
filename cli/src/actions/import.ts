import { basename } from 'node:path';

import type { AnyStore, Events, Tables } from 'memoir';
import { namedShapes } from 'memoir/internal';
import { pathOfOverflow } from 'memoir/internal/avro';

import { checkZone } from '../csv/dates.js';
import { loadDefinitions, type Definitions, type Library, type Program } from '../data/definitions.js';
import { EXIT, Failure } from '../failure.js';
import { Folder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { definitionsToRead, type StoredLog } from '../data/stored-log.js';
import { optionsAdvice } from '../import/advice.js';
import { rowsOf } from '../import/file-rows.js';
import { planImport, type Refusal } from '../import/import-plan.js';
import { printReport } from '../import/import-report.js';
import { isAvroTarget, openTarget } from '../import/import-target.js';
import { openInput, type AvroFile, type InputFile } from '../import/input-file.js';
import type { GivenRow, InputRow } from '../import/input-rows.js';
import { type ReadingOptions } from '../import/reading-options.js';
import { writeInBatches, type OnConflict } from '../import/row-writer.js';
import { inputOf, type TableInput } from '../import/standard-schema.js';
import { parseSchema, type TableSchema } from '../data/schema.js';
import type { Terminal } from '../output/terminal.js';
import { claimStore } from '../stores/claim-store.js';

interface Options extends ReadingOptions, DataOptions {
  readonly definitions: string;
  readonly onConflict: OnConflict;
  readonly skipRefused?: boolean;
  readonly dryRun?: boolean;
  readonly create?: boolean;
  readonly json?: boolean;
}

export async function runImport(
  terminal: Terminal,
  data: string,
  name: string,
  path: string,
  options: Options,
): Promise<void> {
  checkZone(options.zone);
  const program = await loadDefinitions(options.definitions);
  const { library, definitions } = program;
  const input = inputOf(library, tableOf(library, definitions, name, options.definitions), definitions.tables[name]);
  const { table } = input;
  await using _claim = options.dryRun === true ? undefined : await claimStore(data, options);
  const stored = await locate(data, options);
  const open = () => openInput(path, options.encoding, terminal.input, options.format);
  const read = async (file: InputFile | AvroFile, writesAvro: boolean) => {
    const titleLines: number[] = [];
    const found = await rowsOf(file, table, options, program.toWrite.rowBytesMax, (line) => titleLines.push(line));
    return { ...(await readRows(terminal, file.name, found, input, writesAvro)), titleLines };
  };
  const adviceOnFile = async () => optionsAdvice((await read(await open(), false)).needs);
  const hasLog = await checkLog(stored, options.create === true || options.store !== undefined, adviceOnFile);
  const file = await open();
  const { rows, refusals, needs, titleLines } = await read(file, await isAvroTarget(stored));
  const { dryRun = false, skipRefused = false, json = false, onConflict } = options;
  const about = { table: name, rows: rows.length + refusals.length, needs, titleLines, dryRun };
  if (dryRun) {
    const plan = planImport(await copyInMemory(program, stored, hasLog), table, rows, onConflict);
    return printReport(terminal, { ...about, counts: plan.counts, refusals: [...refusals, ...plan.refusals] }, json);
  }
  const target = await openTarget({ program, stored, table, onConflict });
  try {
    const plan = planImport(target.checked ?? (await copyInMemory(program, stored, hasLog)), table, rows, onConflict);
    const refused = [...refusals, ...plan.refusals];
    const isRefused = refused.length > 0 && !skipRefused;
    if (!isRefused) {
      const meta = { actor: 'memoir import', file: basename(path) };
      const progress = (done: number): void =>
        terminal.progress(`importing ${file.name}: ${done} of ${plan.rows.length} rows`);
      await writeInBatches(plan.rows, (some) => target.write(some, meta), terminal.signal, progress);
    }
    const counts = isRefused ? undefined : plan.counts;
    await printReport(terminal, { ...about, counts, refusals: refused }, json);
  } finally {
    await target.close();
  }
}

function tableOf({ memoir }: Library, definitions: Definitions, name: string, module: string): TableSchema {
  const { tables } = parseSchema(memoir.describeSchema(definitions));
  const found = tables.find((table) => table.name === name);
  if (found !== undefined) return found;
  const names = tables.map((table) => table.name).join(', ');
  throw new Failure(EXIT.usage, `${module} defines no table ${name} to write to: it has ${names}`);
}

/** Returns false if there is no log yet. @param adviceOnFile says what the next attempt needs besides `--create` */
async function checkLog(stored: StoredLog, mayCreate: boolean, adviceOnFile: () => Promise<string>): Promise<boolean> {
  const isEmpty = await stored.isMissing();
  if (isEmpty && mayCreate) return false;
  try {
    return (await stored.inspect()).schemas.length > 0;
  } catch (error) {
    if (!isEmpty || !(error instanceof Failure)) throw error;
    const what = stored instanceof Folder ? 'data folder' : 'log';
    const advice = await adviceOnFile().catch((other: unknown) => `. Also, ${(other as Error).message}`);
    throw new Failure(error.exitCode, `${error.message}. --create makes a new ${what}${advice}`);
  }
}

/** Reads the whole file, since all rows are held in memory anyway. */
async function readRows(
  terminal: Terminal,
  name: string,
  inputRows: AsyncIterable<InputRow>,
  { table, complete }: TableInput,
  writesAvro: boolean,
): Promise<{
  readonly rows: readonly GivenRow[];
  readonly refusals: readonly Refusal[];
  readonly needs: ReadonlySet<string>;
}> {
  const rows: GivenRow[] = [];
  const refusals: Refusal[] = [];
  const needs = new Set<string>();
  const names = namedShapes(table.row);
  // The dry run of a transaction does not encode its rows.
  const add = (given: GivenRow): void => {
    const field = writesAvro ? pathOfOverflow(table.row, given.row, names)?.join('.') : undefined;
    if (field === undefined) rows.push(given);
    else refusals.push({ line: given.line, reason: `${field} exceeds the 64 bits that a log in Avro can store` });
  };
  for await (const found of inputRows) {
    if (found.problem === undefined) add({ line: found.line, row: complete(found.row) });
    else {
      refusals.push({ line: found.line, reason: found.problem });
      for (const option of found.needs ?? []) needs.add(option);
    }
    if (found.line % 10_000 === 0) terminal.progress(`reading ${name}: line ${found.line}`);
  }
  return { rows, refusals, needs };
}

/** A copy of the store, so that a dry run needs no lock and can write nothing. */
async function copyInMemory(program: Program, stored: StoredLog, hasLog: boolean): Promise<AnyStore<Tables, Events>> {
  const { library, toWrite } = program;
  const { memoir } = library;
  if (!hasLog) return memoir.createStore(toWrite);
  const log = await stored.toRead(library);
  const reader = await memoir.openStore({
    ...definitionsToRead(program, stored),
    log,
    readOnly: true,
    keep: { batches: 1 },
  });
  try {
    const { codec } = log;
    const snapshot = await memoir.readSnapshot(await reader.snapshot().toBytes(), { codec });
    return memoir.createStore({ ...toWrite, snapshot, codec });
  } finally {
    await reader.close();
  }
}
