import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { dereference } from '../../codecs/shapes/named-shapes.js';

interface BranchField {
  readonly node: FieldNode;
  readonly optional: boolean;
  /** The field's only possible value, which distinguishes the branch from others. */
  readonly tag: string | undefined;
}

/** The fields that a branch of a union has required, and that the same branch now lacks or has as optional. */
export function lostInBranches(
  writer: ResolvedDefinition,
  before: FieldNode,
  reader: ResolvedDefinition,
  after: FieldNode,
): ReadonlySet<FieldNode> {
  const olds = branchesOf(before);
  const lost = branchesOf(after).flatMap((branch) => {
    const successorOf = (old: BranchField): BranchField | undefined =>
      branch.find(({ node }) => reader.idsAt(node).includes(writer.idAt(old.node)));
    const hasSameTag = (old: BranchField): boolean =>
      old.tag === undefined || (successorOf(old)?.tag ?? old.tag) === old.tag;
    const lacking = olds
      .filter((fields) => fields.every(hasSameTag))
      .map((fields) => fields.filter((old) => !old.optional && successorOf(old)?.optional !== false));
    // Without a discriminator, any older branch may match, so use the one that loses the fewest fields.
    return lacking.sort((a, b) => a.length - b.length)[0] ?? [];
  });
  const isUnion = olds.length > 1 || after.namesByObject.length > 1;
  return new Set(isUnion ? lost.map(({ node }) => node) : []);
}

function branchesOf({ namesByObject, fields }: FieldNode): readonly (readonly BranchField[])[] {
  return namesByObject.map((names, i) =>
    names.map((name) => {
      const node = fields.get(name)!;
      const earlier = namesByObject.slice(0, i).filter((others) => others.includes(name));
      const { shape, optional } = node.definitions[earlier.length]!;
      const type = dereference(shape, node.names);
      const tag = type.kind === 'enum' && type.values.length === 1 ? JSON.stringify(type.values) : undefined;
      return { node, optional, tag };
    }),
  );
}
