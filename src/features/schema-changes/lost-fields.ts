// A migration step gets rows in the form of the last recorded definition. After a rollback, that is the newer release's
// definition, so a step written for the older one gets fields that it does not know, and loses them.

import type { CurrentRowSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { allFieldNodes, type FieldNode } from '../../codecs/schema-history/field-node.js';
import { fieldsOf, type ReleaseWarning } from './name-warnings.js';

/** Warns of each field that a new migration step loses, and that the previous release preserved for another release. */
export function lostFieldWarnings(mapping: SchemaMapping): ReleaseWarning[] {
  return (['tables', 'events'] as const).flatMap((kind) =>
    (mapping.current[kind] ?? []).flatMap((now) =>
      lostFields(mapping, now).map(({ path: field }): ReleaseWarning => {
        const path = now.name + field;
        const message =
          `the \`migrate\` step of ${now.name} loses the values of ${path}, which were kept for another release. To ` +
          `keep them, define the field, and return it from the step. If they are not needed, name ${path} in \`drop\``;
        return { reason: 'StepLosesField', level: 'warning', path, fields: fieldsOf(kind, now.name, field), message };
      }),
    ),
  );
}

function lostFields(mapping: SchemaMapping, now: CurrentRowSchema): readonly FieldNode[] {
  const old = mapping.storedAs(now);
  if (old === undefined || old.version >= now.version) return [];
  const sides = [mapping.asWritten(old), mapping.asDefined(now)];
  const { identity } = sides[0]!;
  const last = identity?.versions.find(({ version }) => version === old.version);
  if (last === undefined) return [];
  const input = new ResolvedDefinition({ ...last, identity, release: Infinity });
  const defined = new Set(sides.flatMap((side) => allFieldNodes(side.root).map((one) => side.identityAt(one))));
  return allFieldNodes(input.root).filter((node) => {
    const field = input.identityAt(node);
    return !defined.has(field) && field?.dropped === undefined && defined.has(input.identityAt(node.parent!));
  });
}
