// Stored rows know a step only by its number. If a deployed step moves to a higher number, as in a Git merge, it runs
// again on the rows that it has converted. So a writer records a digest of each step's text, which the next release is
// compared with. This file refuses only the same text under a higher number. `checkEditedSteps` handles another text.

import { MemoirError } from '../../platform/errors.js';
import { digestOf } from '../schema-history/digests.js';
import type { Releases } from '../schema-history/releases.js';
import { rootIdentityOf } from '../schema-history/resolved-definition.js';
import type { StoreSchema } from '../schema/store-schema.js';
import type { RecordedSteps } from '../schema/writer-note.js';
import type { CurrentSchema } from './current-schema.js';

/** The steps of a release, for its writer note. Undefined if it has none. */
export function recordedSteps(current: CurrentSchema): readonly RecordedSteps[] | undefined {
  const all = (['tables', 'events'] as const).flatMap((kind) =>
    (current[kind] ?? [])
      .filter(({ upcasts }) => upcasts.length > 0)
      .map(({ name, upcasts }) => ({ kind, root: name, digests: upcasts.map((step) => digestOf(String(step))) })),
  );
  return all.length === 0 ? undefined : all;
}

/** @param written the schema of the previous release @throws `SchemaIncompatible` */
export function refuseRenumberedSteps(written: StoreSchema, releases: Releases): void {
  for (const old of written.writer?.steps ?? []) {
    for (const { kind, root, digests } of releases.own.writer?.steps ?? []) {
      const move = kind === old.kind ? findMove(old.digests, digests) : undefined;
      if (move === undefined) continue;
      const own = releases.of();
      const ofWriter = { ...own, ids: written.record?.ids ?? {} };
      if (rootIdentityOf(old.root, kind, ofWriter) === rootIdentityOf(root, kind, own))
        throw renumberedError(kind, root, move);
    }
  }
}

/** The numbers of a step. */
interface Move {
  readonly from: number;
  readonly to: number;
}

function findMove(before: readonly string[], now: readonly string[]): Move | undefined {
  for (const [from, digest] of before.entries()) {
    if (now[from] === digest) continue;
    const to = now.findIndex((one, i) => i > from && one === digest && before[i] !== digest);
    if (to >= 0) return { from: from + 2, to: to + 2 };
  }
  return undefined;
}

function renumberedError(kind: RecordedSteps['kind'], name: string, { from, to }: Move): MemoirError {
  const isTable = kind === 'tables';
  const reason =
    `${isTable ? '' : 'event '}${name}: the \`migrate\` step that was deployed as ${from} is now step ${to}, ` +
    'so it would run twice';
  const advice =
    `Give it the number ${from} again, and add new steps after the deployed ones. If step ${from} was corrected, ` +
    `and step ${to} is meant to have its former code, wrap that in another function`;
  const fields = isTable ? { table: name } : { event: name };
  return new MemoirError('SchemaIncompatible', `${reason}. ${advice}`, { ...fields, reasons: [reason] });
}
