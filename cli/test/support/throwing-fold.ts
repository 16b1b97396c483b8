import { copiesIn } from '../../../test/support/projections/copies.js';

export { tables } from './changed-fold.js';
export const projections = copiesIn(1, { a: { of: 'orders', refusesInserts: true } });
