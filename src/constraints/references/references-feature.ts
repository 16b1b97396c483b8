import type { StoreParts } from '../../core/store-parts.js';
import { checkWrittenRow, deferredError } from './check-references.js';
import { deleteReferrers } from './delete-referrers.js';
import type { TableLinker } from './link-table.js';
import type { References } from './references.js';

export interface ReferenceSettings {
  readonly linker: TableLinker;
  /** The references that `linker` has collected. Their indexes are among the definitions. */
  readonly references: References;
}

export type ReferenceParts = StoreParts & { readonly settings: ReferenceSettings };

export function addReferences(parts: ReferenceParts): void {
  parts.whenWritable.push(() => enforceReferences(parts));
}

/** Makes transactions enforce the references, if there are any. Call it again after adding references. */
export function enforceReferences({ transactions: { hooks }, settings: { references } }: ReferenceParts): void {
  if (references.isEmpty) return;
  hooks.set('rows', 'references', {
    afterWrite(tx, table, before, row) {
      if (table.definition.references.length > 0 && tx.constraintChecks === 'statements')
        checkWrittenRow(tx, references, table, before, row);
    },
    afterDelete(tx, table, keys) {
      if (references.hasTarget(table.name) && tx.constraintChecks !== 'none')
        deleteReferrers(tx, references, table, keys);
    },
  });
  hooks.set('checkChanges', 'references', (tx, changes) => deferredError(tx, references, changes));
}
