import { events, projectionsOf, tables } from '../../../test/support/projections/ledger.js';

export default { tables, events, projections: projectionsOf(2) };
