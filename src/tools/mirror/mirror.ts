import type { EventSchemas, Tables } from '../../core/facade.js';
import type { ReadableStore } from '../../store/facade.js';
import type { Mirror, MirrorOptions } from './mirror-types.js';
import { RunningMirror } from './running-mirror.js';
import { mirrorSettings } from './settings.js';

/**
 * Keeps a copy of tables and events in ordinary tables of PostgreSQL or SQLite. It runs in the background until it or
 * the store is closed, and continues after a restart from the position that the database has.
 *
 * If processes disagree, the one that started last takes the mirror over. A displaced process with other definitions or
 * options takes it back once the mirror has lagged for `timeoutMs`. A displaced process with another log takes it back
 * only if its own store has new batches.
 * A new process reports `MirrorFailed` and writes nothing if its store is an older copy while the original's mirror
 * runs, if its stored log is neither the mirrored one nor restored, if it has none of the mirror's tables, or if its
 * `environment` is not that of the log or of the tables. To hand the tables over all the same, stop the other process
 * and delete the mirror's row in `memoir_mirrors`. Delete it also after taking a replica or a state machine back to an
 * older state of the same lineage, which looks like lag.
 *
 * In SQLite, a mirror that memoir 0.4 has made writes no sort keys before Dates outside the years 0 to 9999, until you
 * delete its row in `memoir_mirrors`.
 *
 * A mirror changes only tables that it has made, which have a constraint named `memoir_mirror_…`. If a name is taken,
 * it writes nothing, and reports `SchemaIncompatible`. It recreates a dropped table. If the database is restored, the
 * mirror continues from the restored position within 30 seconds. An obsolete column that a view uses is renamed if its
 * name is needed. PostgreSQL drops an index together with its column, and `onError` names the index.
 *
 * A name is replaced, in the same way on every machine, if it is empty, is longer than 63 bytes, contains a control
 * character, or is that of a system column. So is a table's name that begins with `memoir_` or `sqlite_`. Of names that
 * differ only in case, the one in lower case stays.
 *
 * You can add indexes, views and grants. They stay, because the mirror alters its tables in place. It updates a row by
 * deleting and inserting it, so do not point foreign keys at its tables. Keep the tables out of your ORM's migrations.
 *
 * When batches cannot bring the tables up to date, the mirror compares all rows and events with the store, and writes
 * the differences in one transaction. That happens after a schema change, an erasure or a restore, and when it has
 * missed deleted batches. A comparison needs room for a second copy in the database. With `events`, it reads the whole
 * log.
 *
 * - After a new field, default or `migrate` step, rows get the columns and values that the store now shows.
 * - If a field, table or event type is renamed, with `aliases`, it is renamed in the database.
 * - If a field's type changes, the column gets that type, or is replaced.
 * - If a field is removed, the column is dropped or emptied.
 * - If a table or event type is no longer mirrored, its table is emptied, and you can drop it.
 *
 * Every process of a shared log can run the same mirror. A database lock serializes their writes.
 *
 * To remove a mirror, close it, drop its tables, and delete its row in the table `memoir_mirrors`. If you delete only
 * the row, the mirror copies the store again.
 *
 * @throws `OptionInvalid`, `StoreClosed`
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { mirror } from 'memoir/mirror';
 * import pg from 'pg';
 *
 * const users = table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { users } });
 * const copy = mirror(store, { postgres: new pg.Pool(), tables: ['users'] });
 * await copy.sync();
 * ```
 */
export function mirror<S extends Tables, E extends EventSchemas>(
  store: ReadableStore<S, E>,
  options: NoInfer<MirrorOptions<S, E>>,
): Mirror {
  return new RunningMirror(mirrorSettings(store, options));
}
