// Two releases, of which the newer one moves the streets of customers to a table of their own.
import { upgrade } from '../../../src/entries/index.js';
import { rowsWith, text } from './releases.js';

const notes = rowsWith();

export const older = { tables: { customers: rowsWith({ street: text }), notes } };

const tables = { customers: rowsWith(), addresses: rowsWith({ street: text }), notes };

export const split = (name = 'split') =>
  upgrade({
    name,
    from: { customers: older.tables.customers },
    to: { addresses: tables.addresses },
    run(old, tx) {
      for (const row of old.customers.scan()) tx.addresses.put(row);
    },
  });

export const newer = { tables, upgrades: [split()] };

/** The same, if the newer release no longer has the table of customers. */
export const withoutCustomers = { ...newer, tables: { addresses: tables.addresses, notes } };
