// Tests a row against a rule with the related rows of an earlier state. That state is not loaded: its rows are the
// current ones that have not changed since, and the versions that later batches have replaced.

import { compileSteps, type Condition, type Link } from '../../../query/facade.js';
import type { LaterChanges } from './later-changes.js';
import { linkKeys } from './link-keys.js';
import type { Policy, Row } from './policy.js';
import { compileRule, linkCache, ownParts, someRow, type RowTest, type TestContext } from './rule-tests.js';
import { linkValues } from './table-timeline.js';

export type EarlierTest = RowTest<TestContext>;

/** Call after `PastRuleCompiler` has compiled the same rule, which registers the fields that it reads. */
export function compileEarlierRule(policy: Policy, later: LaterChanges, table: string, where: Condition): EarlierTest {
  return compileRule(where, (link) => compileLink(policy, later, table, link));
}

function compileLink(policy: Policy, later: LaterChanges, source: string, link: Link): EarlierTest {
  const { target } = linkKeys(policy, source, link);
  const { primaryKey } = policy.allTables.get(link.table)!;
  later.needsOf(link.table).versionLookups.set(JSON.stringify(link.key), link.key);
  const read = compileSteps({ ...link, where: { kind: 'and', of: ownParts(link.where) }, limit: Infinity });
  const test = compileEarlierRule(policy, later, link.table, link.where);
  const cached = linkCache();
  return function* (row, context) {
    const values = linkValues(row, link.from);
    if (values === undefined) return false;
    return yield* cached(context, values, function* () {
      const { run, offset } = context;
      const { oldVersions } = yield* later.ofLink(link.table, target, values, offset);
      const isUnchanged = (one: Row): boolean => {
        const key = primaryKey.map((field) => one[field]);
        return !oldVersions.hasChangedAfter(key, offset);
      };
      const current: readonly Row[] = yield* read(run, values as never);
      const replaced = oldVersions.at(offset, link.key, values).map((version) => version.row);
      return yield* someRow([...current.filter(isUnchanged), ...replaced], test, context);
    });
  };
}
