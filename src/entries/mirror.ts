// A copy of tables and events in ordinary tables of PostgreSQL or SQLite.
export type { SqliteDatabase } from '../tools/mirror/databases/sqlite.js';
export { mirror } from '../tools/mirror/mirror.js';
export type { Mirror, MirrorOptions } from '../tools/mirror/mirror-types.js';
