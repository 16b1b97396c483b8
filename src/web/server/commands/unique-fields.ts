import { violationPrefix } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import type { Refusal } from '../../../features/sessions/outcomes.js';
import { readerOf } from '../../../query/facade.js';
import type { UniqueViolationData } from '../../protocol/commands.js';
import type { Policy } from '../access/policy.js';
import type { ServedStore } from '../resources/store-states.js';

/** @param message of the error that has caused the refusal */
export type NameFields = (refusal: Refusal, message: string, user: User) => Refusal;

/** Adds the table and the fields to a `UniqueViolation`, if the user may know them all. */
export function uniqueFieldNamer(store: ServedStore, policy: Policy): NameFields {
  return (refusal, message, user) => {
    if (refusal.code !== 'UniqueViolation' || refusal.data !== undefined) return refusal;
    try {
      const data = store.read((view) => violatedKey(view, policy, message));
      if (data === undefined) return refusal;
      const { hidden } = policy.grant(data.table, user);
      return data.fields.some((field) => hidden.includes(field)) ? refusal : { ...refusal, data };
    } catch {
      // A rule that fails is reported when its table is read. It must not cost a command its answer.
      return refusal;
    }
  };
}

/** Undefined for a table without a rule, and for a key that a function computes. */
function violatedKey(view: object, policy: Policy, message: string): UniqueViolationData | undefined {
  for (const table of policy.tables.keys()) {
    if (!message.startsWith(`${table} `)) continue;
    // The definition of the table lacks the indexes that were added later.
    const { indexes } = readerOf(view, table).statistics;
    const fields = indexes.find(({ plan }) => message.startsWith(violationPrefix(table, plan.name)))?.plan.named ?? [];
    if (fields.length > 0) return { table, fields: [...fields] };
  }
  return undefined;
}
