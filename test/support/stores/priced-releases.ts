import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import * as z from 'zod';

const Price = z.object({ id: z.string(), amount: z.int(), note: z.string().optional() });
export type Price = z.infer<typeof Price>;

const tablesOf = (version: number) => ({ prices: table(Price, { primaryKey: 'id', version }) });
const migrate = { prices: { 2: (row: Price) => ({ ...row, amount: row.amount * 100 }) } };

/** Release 1 has amounts in euros, and release 2 migrates them to cents. */
export const openPrices = (dir: string, release: number) =>
  openStore({ tables: tablesOf(release), log: fileLog({ dir }), ...(release === 2 && { migrate }) });
