import { events, projectionsOf, tables } from '../../../test/support/projections/ledger.js';

export default { edition: 2027.1, tables, events, projections: projectionsOf(2) };
