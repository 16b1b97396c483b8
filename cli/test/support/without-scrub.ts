export { projections, tables } from './changed-fold.js';
export const scrub = false;
