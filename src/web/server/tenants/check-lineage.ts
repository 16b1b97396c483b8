import { STORE_HEADER } from '../../protocol/store-header.js';
import type { RequestContext } from '../request-context.js';
import { otherStoreError } from './store-problems.js';

/** Refuses commands made in another store, by lineage. A store name, which survives restores, takes precedence. */
export function checkLineage(
  lineage: string | undefined,
  store: { readonly lineage: string },
  { storeName, incoming }: RequestContext,
): void {
  if (lineage === undefined || storeName === undefined || incoming.header(STORE_HEADER) !== undefined) return;
  if (lineage !== store.lineage) throw otherStoreError();
}
