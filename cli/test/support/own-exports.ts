// Definitions that set one option, and export something else under the names of others.
export { effects, events, projections, tables } from './mailing-store.js';
export const projectionPast = 'recorded';
export const erasures = ['not an option'];
