import { detached } from '../../../core/facade.js';
import type { ViolatedIndex } from '../../../commands/rejection.js';
import type { User } from '../../../commands/sessions/caller.js';
import type { Refusal } from '../../../commands/sessions/outcomes.js';
import { readerOf } from '../../../query/facade.js';
import type { UniqueViolationData } from '../../protocol/commands.js';
import type { Policy } from '../access/policy.js';
import type { ServedStore } from '../resources/store-states.js';

export type NameFields = (refusal: Refusal, violated: ViolatedIndex | undefined, user: User) => Refusal;

/** Adds the table and the fields to a `UniqueViolation`, if the user may know them all. */
export function uniqueFieldNamer(store: ServedStore, policy: Policy): NameFields {
  return (refusal, violated, user) => {
    if (violated === undefined || refusal.code !== 'UniqueViolation' || refusal.data !== undefined) return refusal;
    try {
      const data = detached(() => store.read((view) => violatedKey(view, policy, violated)));
      if (data === undefined) return refusal;
      const { hidden } = policy.grant(data.table, user);
      return data.fields.some((field) => hidden.fields.includes(field)) ? refusal : { ...refusal, data };
    } catch {
      // Ignore a failing rule, so that the command still gets its answer. Reading the table reports the error.
      return refusal;
    }
  };
}

/** The table and fields of a violated index. Undefined for a table without an access rule, or a computed key. */
function violatedKey(view: object, policy: Policy, { table, index }: ViolatedIndex): UniqueViolationData | undefined {
  if (!policy.tables.has(table)) return undefined;
  // The definition of the table lacks the indexes that were added later.
  const { indexes } = readerOf(view, table).statistics;
  const fields = indexes.find(({ plan }) => plan.name === index)?.plan.named ?? [];
  return fields.length > 0 ? { table, fields: [...fields] } : undefined;
}
