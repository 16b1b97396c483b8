// Definitions that set rules of the edition themselves, and export something else under the name of a rule.
export { effects, events, projections, tables } from './mailing-store.js';
export const edition = 2027.1;
export const projectionPast = 'recorded';
export const evenEmpty = false;
export const requirePersonal = false;
export const requireEnvironment = true;
export const erasures = ['not an option'];
export const scrub = (text: string) => text.trim();
