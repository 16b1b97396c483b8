import { createHash } from 'node:crypto';

import { events, letters, tables } from './letters.js';

export { events, tables };

/** The size of the rebuild. The default is just above the limit of a transaction on PostgreSQL. */
export const MIB = Number(process.env['MEMOIR_MIB'] ?? 9);

/** A row takes about 4 KiB in JSON. */
export const USERS = MIB * 256;

/** PostgreSQL cannot compress it. */
export function textOf(user: number): string {
  return createHash('shake256', { outputLength: 3000 }).update(String(user)).digest('base64');
}

export const projections = [letters('offers', 1, textOf)] as const;

export const rebuildBytesMax = MIB > 64 ? MIB * 2 ** 20 : undefined;
