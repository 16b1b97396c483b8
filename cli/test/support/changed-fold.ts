// A release whose fold differs from that of `copiesIn(1, copies)`, under the same version.
import { copiesIn, copyTables } from '../../../test/support/projections/copies.js';

export const copies = { a: { of: 'orders' } };
export const tables = copyTables;
export const projections = copiesIn(2, copies);
