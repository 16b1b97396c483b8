import * as t from 'io-ts';

import { dataFields, invalidDefinition, isCodec, show, tagged, type Codec } from '../../core/facade.js';

const SPLIT_TAG = 'If a tag has several values, as with t.keyof, write one member with a t.literal for each';

/** The result of `eventsOf`: the members of the union `C`, by the value of their field `K`. */
export type EventsOf<C extends t.Mixed, K extends keyof t.TypeOf<C>> = {
  readonly [N in t.TypeOf<C>[K] & string]: t.Type<
    Extract<t.TypeOf<C>, Readonly<Record<K, N>>>,
    Extract<t.OutputOf<C>, Readonly<Record<K, N>>>
  >;
};

/** The fields that have a different string literal in each member of `A`. */
type TagOf<A> = { [K in keyof A & string]: false extends Identifies<A, K> ? never : K }[keyof A & string];

type Identifies<A, K extends keyof A, Member extends A = A> = Member extends unknown
  ? IsLiteral<Member[K]> extends true
    ? [Extract<A, Readonly<Record<K, Member[K]>>>] extends [Member]
      ? true
      : false
    : false
  : never;

/** True if `V` is a single string literal. Only a literal key gives `Record<V, true>` a required property. */
type IsLiteral<V, All = V> = V extends string
  ? Record<never, never> extends Record<V, true>
    ? false
    : [All] extends [V]
      ? true
      : false
  : false;

/**
 * Turns a tagged union of io-ts into the `events` of a store. Each value of the tag names an event type. The event's
 * `data` is the whole member, including the tag, so functions and decoders of the union work on it.
 *
 * A store with events needs no tables; commands and state machines take `{}` as their tables.
 *
 * @param union a `t.union` of objects, which may be nested, or intersected with common fields
 * @param tag the field that names the events. Default: the only one with a different string literal in each member
 * @returns the codecs by event type. To give one of them options, replace it with `event(events.Paid, options)`
 * @throws `DefinitionInvalid` if the tag is missing or ambiguous
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore } from 'memoir';
 * import { eventsOf } from 'memoir/fp';
 *
 * const Payment = t.union([
 *   t.type({ _tag: t.literal('Paid'), sum: t.number }),
 *   t.type({ _tag: t.literal('Declined'), reason: t.string }),
 * ]);
 * const store = createStore({ events: eventsOf(Payment) });
 * const record = (payment: t.TypeOf<typeof Payment>) => store.transact((tx) => tx.emit(payment._tag, payment));
 * console.log(record({ _tag: 'Paid', sum: 5 }).events[0]?.data); // { _tag: 'Paid', sum: 5 }
 * ```
 */
export function eventsOf<C extends t.Mixed, K extends keyof t.TypeOf<C> & string = TagOf<t.TypeOf<C>>>(
  union: C,
  tag?: K,
): EventsOf<C, NoInfer<K>> {
  if (!isCodec(union)) throw invalidDefinition('union', `must be a union of io-ts, got ${show(union)}`);
  const members = membersOf(union);
  const field = tag ?? findTag(members);
  const byType = Map.groupBy(members, (member) => {
    const type = literalsOf(member).get(field);
    if (type !== undefined) return type;
    throw invalidDefinition('tag', `${show(field)} must be a required string literal in ${member.name}. ${SPLIT_TAG}`);
  });
  const unite = (codecs: readonly Codec[]) => (codecs.length === 1 ? codecs[0] : t.union(codecs as [t.Mixed, t.Mixed]));
  return Object.fromEntries(Array.from(byType, ([type, codecs]) => [type, unite(codecs)])) as never;
}

/** Flattens a union into its members. A refined union stays whole, because its members would lose the predicate. */
function membersOf(codec: Codec): readonly Codec[] {
  const node = tagged(codec);
  if (node?._tag === 'UnionType') return node.types.flatMap(membersOf);
  if (node?._tag === 'IntersectionType') {
    let choices: Codec[][] = [[]];
    for (const part of node.types)
      choices = choices.flatMap((parts) => membersOf(part).map((one) => parts.concat(one)));
    if (choices.length > 1) return choices.map((parts) => t.intersection(parts as [t.Mixed, t.Mixed]));
  }
  const inner = node?._tag === 'ReadonlyType' || node?._tag === 'RecursiveType' ? membersOf(node.type) : [];
  return inner.length > 1 ? inner : [codec];
}

/** The fields that have the same string in every value of a codec, with that string. */
function literalsOf(member: Codec): ReadonlyMap<string, string> {
  const node = tagged(member);
  // Check each part of an intersection separately: a common part may also declare the tag, with a wider type.
  if (node?._tag === 'IntersectionType') return new Map(node.types.flatMap((part) => Array.from(literalsOf(part))));
  const { byName, branches } = dataFields(member, 't.strict, t.type or an intersection of objects');
  const literals = new Map<string, string>();
  for (const [name, [field]] of branches === 1 ? byName : []) {
    const literal = field!.optional ? undefined : literalOf(field!.codec);
    if (literal !== undefined) literals.set(name, literal);
  }
  return literals;
}

function literalOf(codec: Codec): string | undefined {
  const node = tagged(codec);
  if (node?._tag === 'LiteralType' && typeof node.value === 'string') return node.value;
  const keys = node?._tag === 'KeyofType' ? Object.keys(node.keys) : [];
  return keys.length === 1 ? keys[0] : undefined;
}

function findTag(members: readonly Codec[]): string {
  const literals = members.map(literalsOf);
  const tags = [...literals[0]!.keys()].filter(
    (name) => new Set(literals.flatMap((fields) => fields.get(name) ?? [])).size === members.length,
  );
  if (tags.length === 1) return tags[0]!;
  const advice = 'pass the name of the tag as the second argument of eventsOf';
  if (tags.length > 1) throw invalidDefinition('tag', `it could be ${tags.join(' or ')}: ${advice}`);
  const problem = 'no field has a different string literal in each member';
  throw invalidDefinition('tag', `${problem}. ${SPLIT_TAG}. If members share a literal, ${advice}`);
}
