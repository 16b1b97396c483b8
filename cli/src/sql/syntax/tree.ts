// Reads PostgreSQL's syntax tree. A node is an object with one member, whose name is the kind of the node. A location
// is a number of bytes in UTF-8, or -1 if it is unknown. The tree leaves out members that are 0, false or empty.
import type { Node, SQLValueFunction } from 'libpg-query';

export function kindOf(node: Node): string {
  return Object.keys(node)[0]!;
}

/** The node's own location. An operator's location is between its operands. */
export function locationOf(node: Node): number | undefined {
  const { location = -1 } = Object.values(node)[0] as { readonly location?: number };
  return location < 0 ? undefined : location;
}

/** The first location within a part of the tree. */
export function startOf(tree: object): number | undefined {
  let start = Infinity;
  // The tree may be too deep for recursion.
  const pending = [tree];
  while (pending.length > 0) {
    for (const [name, value] of Object.entries(pending.pop()!) as [string, unknown][]) {
      if (typeof value === 'object' && value !== null) pending.push(value);
      else if (name === 'location' && typeof value === 'number' && value >= 0) start = Math.min(start, value);
    }
  }
  return start === Infinity ? undefined : start;
}

/** The names in a list, such as the parts of `a.b.c`. It leaves out a star. */
export function namesIn(nodes: readonly Node[] = []): readonly string[] {
  return nodes.filter((node) => 'String' in node).map((node) => node.String.sval!);
}

/** True for the parts of `*` and of `table.*`. */
export function hasStar(nodes: readonly Node[] = []): boolean {
  return nodes.some((node) => 'A_Star' in node);
}

/** PostgreSQL reads the word `user` as the call of a function, but it is a common name for a table or a field. */
export function isWordUser(node: Node): node is { SQLValueFunction: SQLValueFunction } {
  return 'SQLValueFunction' in node && node.SQLValueFunction.op === 'SVFOP_USER';
}
