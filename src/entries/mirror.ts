// A copy of tables and events in ordinary tables of PostgreSQL or SQLite.
export type { SqliteDatabase } from '../mirror/databases/sqlite.js';
export { mirror } from '../mirror/mirror.js';
export type { Mirror, MirrorOptions } from '../mirror/mirror-types.js';
