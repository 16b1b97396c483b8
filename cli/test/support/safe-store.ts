// The mailing store with the edition. Like most definitions, it exports neither `environment` nor `retain`.
export { effects, events, projections, tables } from './mailing-store.js';
export const edition = 2027;
