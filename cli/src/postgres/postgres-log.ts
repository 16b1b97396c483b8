import { askProgram, type ControlAnswer, type ControlRequest } from 'memoir/control';
import type { BlocksSummary, FoundLogs, LogMaintenance, SharedLogWriter } from 'memoir/internal/postgres';
import type { RestoreBackupOptions } from 'memoir/log/file';
import type { SharedLogOptions, SharedLogPlan } from 'memoir/log/postgres';

import { OWN_LIBRARY, type Library, type Program } from '../data/definitions.js';
import type { SetPart, StoredLog, WritingStore } from '../data/stored-log.js';
import { EXIT, Failure, ManyStores } from '../failure.js';
import { printable } from '../output/terminal.js';
import { publicUrl } from './connection-url.js';

export interface PostgresLogOptions {
  readonly log?: string;
  readonly schema?: string;
  readonly control?: string;
}

/** An error names at most this many logs. */
const LOGS_SHOWN = 50;

/** The end of the name of a log that `postgresLogs` has created. */
const STORE_ID = /\/[\da-f]{32}$/;

/** So long that a command never takes a log from a program, and a program that starts takes it from the command. */
const TAKEOVER_MS = 2 ** 30;

/** A log in PostgreSQL. */
export class PostgresLog implements StoredLog {
  readonly label: string;
  /** Where the log is, without the password. */
  readonly place: { readonly database: string; readonly schema: string; readonly log: string };
  readonly ofSet: SetPart;
  readonly #maintenance: LogMaintenance;
  readonly #found: FoundLogs;
  readonly #controlDir: string | undefined;
  readonly #isOneOfMany: boolean;
  #exists: boolean;
  #socketCheck: Promise<void> | undefined;

  /** @param store its name, if it is one of many stores */
  constructor(
    maintenance: LogMaintenance,
    found: FoundLogs,
    controlDir: string | undefined,
    { store, ofSet = {} }: { readonly store?: string; readonly ofSet?: SetPart } = {},
  ) {
    const { connectionString, schema, name } = maintenance.address;
    this.place = { database: publicUrl(connectionString), schema, log: name };
    this.label = printable(`${store === undefined ? 'log' : 'store'} ${store ?? name} in ${this.place.database}`);
    this.ofSet = ofSet;
    this.#isOneOfMany = store !== undefined;
    this.#controlDir = controlDir;
    this.#maintenance = maintenance;
    this.#found = found;
    this.#exists = found.logs.some((log) => log.schema === schema && log.name === name);
  }

  static async find(url: string, options: PostgresLogOptions): Promise<PostgresLog> {
    const database = publicUrl(url);
    const { findLogs, LogMaintenance } = await needingPg(import('memoir/internal/postgres'));
    const found = await findLogs(url);
    const { log: name, schema = found.defaultSchema, control } = options;
    const fleets = await fleetsIn(url, found, schema);
    const isOfStores = (log: string): boolean => fleets.includes(log.replace(STORE_ID, ''));
    const plainLogs = found.logs.filter((log) => !STORE_ID.test(log.name) || !isOfStores(log.name));
    if (name === undefined ? fleets.length > 0 : isOfStores(name) && !plainLogs.some((log) => log.name === name)) {
      const others =
        plainLogs.length === 0 ? '' : `. Or pass --log. ${logsText({ ...found, logs: plainLogs }, schema)}`;
      const message = `${database} has many stores: --store must say which. "memoir stores" lists them${others}`;
      throw new ManyStores(printable(message));
    }
    if (name === undefined || schema === undefined) {
      const missing = name === undefined ? '--log' : '--schema';
      throw new Failure(
        EXIT.usage,
        printable(`${missing} must say which log of ${database}. ${logsText(found, schema)}`),
      );
    }
    return new PostgresLog(new LogMaintenance({ connectionString: url, schema, name }), found, control);
  }

  /** Fails with the names of the other logs if this one does not exist. */
  get existing(): LogMaintenance {
    if (this.#exists) return this.#maintenance;
    if (this.#isOneOfMany) throw new Failure(EXIT.unreadable, `${this.label} has no batches yet`);
    const message = `found no ${this.label}, schema ${this.place.schema}. ${logsText(this.#found, this.place.schema)}`;
    throw new Failure(EXIT.unreadable, printable(message));
  }

  async inspect(): Promise<BlocksSummary> {
    return this.existing.inspect();
  }

  isMissing(): Promise<boolean> {
    return Promise.resolve(!this.#exists);
  }

  /** Creates the log from a folder. Returns the projections that have to be rebuilt. */
  async restore(
    dir: string,
    onRead: (bytes: number) => void,
    moment: RestoreBackupOptions,
  ): Promise<readonly string[]> {
    const staleProjections = await this.#maintenance.restore(dir, onRead, moment);
    this.#exists = true;
    return staleProjections;
  }

  /** A store with the codec `avro` reads JSON, too. */
  toRead(library: Library): Promise<SharedLogPlan> {
    return this.#plan(library, { codec: library.avro });
  }

  /** Opens the log for changes, without a store, and without becoming its writer. */
  async join(): ReturnType<SharedLogPlan['join']> {
    await this.#checkTimeline();
    return (await this.toRead(OWN_LIBRARY)).join();
  }

  async askProgram(request: ControlRequest): Promise<ControlAnswer | undefined> {
    if (this.#controlDir === undefined) return undefined;
    await (this.#socketCheck ??= this.#checkSocket(this.#controlDir));
    return askSocket(this.#controlDir, request);
  }

  async writesAvro(): Promise<boolean> {
    return this.#exists && needsAvro(await this.inspect());
  }

  async openToWrite(program: Program): Promise<WritingStore> {
    const { library, toWrite, toPlan } = program;
    if (this.#exists) await this.#checkTimeline();
    const writer = this.#exists ? await this.existing.writer() : undefined;
    if (writer?.writers === 'one') throw this.#lockedError(writerText(writer));
    const writers = this.#isOneOfMany ? 'many' : (writer?.writers ?? 'one');
    if (writers === 'many' && this.#exists) await this.#checkSameRelease(program);
    const plan = await this.#plan(library, {
      writers,
      takeoverMs: TAKEOVER_MS,
      snapshotEvery: { batches: Number.MAX_SAFE_INTEGER },
      // A program without that codec could not read the new batches.
      ...((await this.writesAvro()) && { codec: library.avro }),
    });
    const log = { ...plan, runsEffects: false, recordsRetention: false };
    const definitions = plan.writers === 'many' ? { ...toPlan, ...toWrite } : toWrite;
    const store = await library.memoir.openStore({ ...definitions, log, expiry: 'transactions' });
    if (store.role === 'writer') return store;
    await store.close();
    throw this.#lockedError('a process that has just started');
  }

  /** The socket could be that of any store, such as production's beside the URL of staging. */
  async #checkSocket(dir: string): Promise<void> {
    // A copy has the lineage of its original until a program opens it.
    await this.#checkTimeline();
    const { lineage } = await askSocket(dir, { kind: 'ping' });
    const stored = await this.inspect();
    if (lineage === stored.lineage) return;
    const difference = `its lineage is ${lineage}, and that of the log is ${stored.lineage}`;
    const message = `the store of the control socket in ${dir} does not match ${this.label}: ${difference}`;
    throw new Failure(EXIT.usage, printable(message));
  }

  /** The first process that writes decides whether the database is a copy, and only the program has `isCopy`. */
  async #checkTimeline(): Promise<void> {
    if (!(await this.existing.hasNewTimeline())) return;
    const cause = `no program has opened ${this.label} since its database was copied, restored, upgraded or promoted`;
    throw new Failure(EXIT.usage, `${cause}: start it once, so that it decides whether this is a copy`);
  }

  /** Opening a store records its release and runs its upgrades, which the running processes would have to follow. */
  async #checkSameRelease({ library, toPlan }: Program): Promise<void> {
    const log = await this.toRead(library);
    const { changes, problems } = await library.memoir.planRelease({ ...toPlan, log });
    if (changes.length + problems.length === 0) return;
    const differences = [...changes.map(({ description }) => description), ...problems].join('; ');
    const message = `other processes may write to ${this.label}, so --definitions must be those of their release`;
    const advice = this.#isOneOfMany ? '. If the store is behind, let the program open it first' : '';
    throw new Failure(EXIT.usage, printable(`${message}. This module differs: ${differences}${advice}`));
  }

  #lockedError(writer: string): Failure {
    return new Failure(
      EXIT.locked,
      `the only writer of ${this.label} is ${writer}: stop that program, or let it call openControlSocket from ` +
        'memoir/control, and pass --control to import or undo. If it has crashed, run "memoir lock" with --take-over',
    );
  }

  async #plan(library: Library, options: Omit<SharedLogOptions, 'name'>): Promise<SharedLogPlan> {
    const { postgresLog } = await needingPg(library.loadPostgres());
    return { ...postgresLog({ ...this.#maintenance.address, ...options }), ...this.ofSet };
  }
}

export function needsAvro({ schemas }: BlocksSummary): boolean {
  return schemas.some(({ codec }) => codec === OWN_LIBRARY.avro.name);
}

export function writerText(writer: SharedLogWriter | undefined): string {
  if (writer === undefined) return 'none; the log was closed';
  if (writer.writers === 'many') return "every process that opens it (writers: 'many')";
  return printable(`process ${writer.process}${writer.address === undefined ? '' : ` at ${writer.address}`}`);
}

/** The names of `postgresLogs` in a schema. A role for plain logs may not be able to read them. */
async function fleetsIn(url: string, { logs }: FoundLogs, schema: string | undefined): Promise<readonly string[]> {
  if (!logs.some(({ name }) => STORE_ID.test(name))) return [];
  const { readCatalog } = await import('memoir/internal/postgres');
  return (await readCatalog(url, schema))?.fleets().catch(() => []) ?? [];
}

async function askSocket(dir: string, request: ControlRequest): Promise<ControlAnswer> {
  const answer = await askProgram(dir, request);
  if (answer !== undefined) return answer;
  throw new Failure(EXIT.failed, `no program has a control socket in ${dir}`);
}

function logsText({ logs, forbidden }: FoundLogs, chosenSchema: string | undefined): string {
  const names = logs
    .slice(0, LOGS_SHOWN)
    .map(({ schema, name }) => (schema === chosenSchema ? name : `${name} (--schema ${schema})`));
  if (logs.length > LOGS_SHOWN) names.push(`and ${logs.length - LOGS_SHOWN} more`);
  const readable = names.length === 0 ? 'It has no logs that this role can read' : `Its logs: ${names.join(', ')}`;
  if (forbidden.length === 0) return readable;
  const grants = 'USAGE on the schema, and SELECT on memoir_blocks and memoir_values';
  return `${readable}. For those in ${forbidden.join(', ')}, the role needs ${grants}`;
}

/** `pg` is an optional peer of memoir. */
export async function needingPg<A>(loading: Promise<A>): Promise<A> {
  try {
    return await loading;
  } catch (error) {
    if (!(error instanceof Error) || !/Cannot find (?:package|module) 'pg'/.test(error.message)) throw error;
    throw new Failure(
      EXIT.failed,
      'a PostgreSQL URL needs the package pg: run "npm install pg" where memoir is installed',
    );
  }
}
