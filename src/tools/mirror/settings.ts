import {
  checkOptions,
  MemoirError,
  show,
  type AnyBatch,
  type EventSchemas,
  type NameTrace,
  type Tables,
} from '../../core/facade.js';
import { internalsOf, SETUP, type ReadableStore, type StoreSetup } from '../../store/facade.js';
import { digestOfText } from '../../web/protocol/definitions.js';
import type { Database } from './databases/database.js';
import type { Pool } from './databases/mirror-pool.js';
import { Postgres } from './databases/postgres.js';
import { Sqlite } from './databases/sqlite.js';
import { layoutOf, type Layout, type Target } from './layout/layout.js';
import { isValidName } from './layout/names.js';
import type { MirrorOptions } from './mirror-types.js';

/** A store without the types of its tables. Only one with a shared log has `sync`. */
export type Source = ReadableStore<Tables, EventSchemas> & { sync?(): Promise<void> };

export interface MirrorSettings extends Pick<StoreSetup, 'onError' | 'whenErased' | 'findFloor' | 'environment'> {
  readonly isStored: boolean;
  readonly whenJoined: StoreSetup['whenJoined'];
  readonly addMirror: StoreSetup['addMirror'];
  readonly environmentMismatch: () => string | undefined;
  /** A digest of the versions of the mirrored tables, which determine how the store reads their rows. */
  readonly versions: () => string;
  /** True if a batch changes mirrored rows in ways that its changes do not show. */
  readonly isOutdatedBy: (batch: AnyBatch) => boolean;
  readonly store: Source;
  readonly database: Database;
  readonly layout: Layout;
  readonly name: string;
  readonly prefix: string;
  /** The name of the constraint by which the mirror recognises its tables. */
  readonly mark: string;
  readonly timeoutMs: number;
  readonly expireEvents: boolean;
  /** Looks up a table or field in the store's schema history. Undefined if the store has none. */
  readonly trace: (target: Target, field?: string) => NameTrace | undefined;
}

type AnyOptions = Readonly<MirrorOptions<Tables, EventSchemas>>;

const OPTIONS = [
  'postgres',
  'sqlite',
  'tables',
  'events',
  'expireEvents',
  'name',
  'prefix',
  'schema',
  'timeoutMs',
  'onError',
];
const TIMEOUT_MS_MAX = 3_600_000;

/** @throws `OptionInvalid` */
export function mirrorSettings(store: unknown, options: AnyOptions): MirrorSettings {
  const setup = internalsOf(store)[SETUP]?.();
  if (setup === undefined) throw invalid('the first argument must be a store of the entry `memoir`');
  checkOptions('mirror', options, OPTIONS);
  setup.checkEnvironment();
  const { name = 'default', prefix = '', expireEvents = false, timeoutMs = 30_000, onError = setup.onError } = options;
  checkName('name', name);
  if (prefix !== '') checkName('prefix', prefix);
  if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > TIMEOUT_MS_MAX)
    throw invalid(`timeoutMs must be a whole number from 1 to ${TIMEOUT_MS_MAX}, got ${show(timeoutMs)}`);
  if (typeof onError !== 'function') throw invalid(`onError must be a function, got ${show(onError)}`);

  const source = store as Source;
  const visible = source.read((db) => setup.schema.tables.filter((table) => table.name in db));
  const tables = chosen('tables', visible, options.tables);
  const events = chosen('events', setup.schema.events ?? [], options.events);
  if (tables.length + events.length === 0) throw invalid('give the names of `tables`, of `events`, or of both');
  checkExpiry(expireEvents, events.length > 0 && !setup.retainsAll);
  const layout = layoutOf(tables, events, prefix);
  const mark = `memoir_mirror_${digestOfText(name)}`;
  const database = databaseOf(options, timeoutMs);
  const { whenErased, findFloor, environment, environmentMismatch, isStored, whenJoined, addMirror } = setup;
  const trace: MirrorSettings['trace'] = (target, field) =>
    setup.trace(target.isEvent ? 'events' : 'tables', target.source, field);
  const versions = (): string => {
    const all = setup.tableVersions();
    return digestOfText(tables.map((table) => all.get(table.name)?.definition).join());
  };
  const isOutdatedBy = (batch: AnyBatch): boolean =>
    setup.tablesOutdatedBy(batch).some((table) => layout.tables.has(table));
  const ofStore = {
    store: source,
    isStored,
    whenJoined,
    addMirror,
    versions,
    isOutdatedBy,
    whenErased,
    findFloor,
    environment,
    environmentMismatch,
    trace,
  };
  return { ...ofStore, database, layout, name, mark, timeoutMs, expireEvents, onError, prefix };
}

function checkExpiry(expireEvents: boolean, losesEvents: boolean): void {
  if (typeof expireEvents !== 'boolean') throw invalid(`expireEvents must be true or false, got ${show(expireEvents)}`);
  if (expireEvents || !losesEvents) return;
  throw invalid(
    'this store limits its history, so its log can drop events before the mirror has them. To mirror only ' +
      "those that the log has, pass `expireEvents: true`. For an archive, give the store `retain: 'all'` (in " +
      'memory, no `keep`), or write a named consumer',
  );
}

function chosen<A extends { readonly name: string }>(option: string, all: readonly A[], names: unknown = []): A[] {
  if (!Array.isArray(names)) throw invalid(`${option} must be an array of names, got ${show(names)}`);
  const known = all.map(({ name }) => name);
  for (const name of names as string[]) {
    if (!known.includes(name))
      throw invalid(`${show(name)} is not among the ${option} of the store: ${known.map(show).join(', ') || 'none'}`);
  }
  return all.filter(({ name }) => names.includes(name));
}

/** Creates the database adapter. Its errors omit the option's value, which may be a URL with a password. */
function databaseOf({ postgres, sqlite, schema }: AnyOptions, timeoutMs: number): Database {
  if ((postgres === undefined) === (sqlite === undefined)) throw invalid('give either `postgres` or `sqlite`');
  if (postgres !== undefined) {
    if (typeof (postgres as Partial<Pool> | null)?.totalCount !== 'number')
      throw invalid('postgres must be a Pool of the package pg, such as `new pg.Pool({ connectionString })`');
    if (schema !== undefined) checkName('schema', schema);
    return new Postgres(postgres as unknown as Pool, schema ?? 'public', timeoutMs);
  }
  if (typeof sqlite?.prepare !== 'function')
    throw invalid('sqlite must be an open database of better-sqlite3 or node:sqlite');
  if (schema !== undefined) throw invalid('SQLite has no schemas: use `prefix`');
  return new Sqlite(sqlite);
}

function checkName(option: string, name: unknown): void {
  if (typeof name !== 'string' || !isValidName(name))
    throw invalid(`${option} must be a string of 1 to 63 bytes without control characters, got ${show(name)}`);
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', `mirror: ${message}`);
}
