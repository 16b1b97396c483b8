import { invalidDefinition } from '../../platform/errors.js';
import { findIdentity, findNamed, hasName, type Identity, type Kind, type SchemaHistory } from './schema-history.js';

/** The option `drop`: paths of tables, event types and fields, or all tables and fields of tables. */
export type Drop = readonly string[] | 'all';

/** A name in `drop` for waiting work, such as `deliveries:emails` or `timers:TrialEnded`. */
const WORK_NAME = /^(?:deliveries|timers):/;

export function workNamesIn(drop: Drop | undefined): readonly string[] {
  return typeof drop === 'object' ? drop.filter((name) => WORK_NAME.test(name)) : [];
}

/** The tables, event types and fields that have or had one of these paths. A name can contain dots. */
export function identitiesNamed(
  { tables, events }: Pick<SchemaHistory, Kind>,
  paths: readonly string[],
): readonly Identity[] {
  const find = (siblings: readonly Identity[], path: string): readonly Identity[] => {
    const named = (name: string): Identity[] => siblings.filter((one) => one.version > 0 && hasName(one, name));
    const inner = [...path.matchAll(/\./g)].flatMap(({ index }) =>
      named(path.slice(0, index)).flatMap(({ fields = [] }) => find(fields, path.slice(index + 1))),
    );
    return [...named(path), ...inner];
  };
  return paths.flatMap((path) => find([...tables, ...events], path));
}

/**
 * True if `drop` no longer applies to a name, because an earlier release has dropped it. The name may only have been
 * left in the list, so the data that it has got since must be retired before they can be dropped.
 */
export function isSpent(history: SchemaHistory, path: string): boolean {
  const named = identitiesNamed(history, [path]);
  return named.some(isDropped) && !named.some((one) => !isDropped(one) && one.mayBeDropped === true);
}

/** Lets `drop` apply again to the spent names that a release retires. */
export function renewRetired({ history, retired }: DropParts): void {
  const spent = retired.filter((path) => isSpent(history, path));
  for (const identity of identitiesNamed(history, spent)) if (!isDropped(identity)) identity.mayBeDropped = true;
}

function isDropped({ dropped }: Identity): boolean {
  return dropped !== undefined;
}

export interface DropParts {
  /** The history to mutate. Its newest release is the one with the `drop` option. */
  readonly history: SchemaHistory;
  /** The identities that the dropping release still defines. They are never dropped. */
  readonly defined: ReadonlySet<Identity>;
  /** The names that `'all'` spares. */
  readonly retired: readonly string[];
  /** True if the log has files whose schemas the history may lack. */
  readonly isIncomplete: boolean;
}

/** Marks the identities that a release's `drop` option names as dropped. */
export function dropNames(drop: Drop, parts: DropParts): void {
  const { tables, events } = parts.history;
  if (drop === 'all') return dropUndefined(tables, parts, identitiesNamed(parts.history, parts.retired));
  for (const path of drop.filter((name) => !WORK_NAME.test(name))) {
    const isFound = [dropPath(path, tables, parts), dropPath(path, events, parts)].includes(true);
    if (!isFound && parts.isIncomplete) dropUnseen(path, parts);
  }
}

/** Fields inside plain data have no identities, so dropping one would delete nothing. @throws `DefinitionInvalid` */
export function refuseDropsInValues(paths: readonly string[], { history, defined }: DropParts): void {
  const roots = new Set<Identity>([...history.tables, ...history.events]);
  const isValue = (one: Identity): boolean => defined.has(one) && !roots.has(one) && (one.fields ?? []).length === 0;
  for (const path of paths) {
    if (identitiesNamed(history, [path]).length > 0) continue;
    const owners = Array.from(path.matchAll(/\./g), ({ index }) => path.slice(0, index));
    const owner = owners.find((one) => identitiesNamed(history, [one]).some(isValue));
    if (owner === undefined) continue;
    const advice = `memoir cannot see fields inside ${owner}. Remove the values with a \`migrate\` step instead`;
    throw invalidDefinition('drop', `cannot delete ${path}, because ${advice}`);
  }
}

function dropUndefined(siblings: readonly Identity[], parts: DropParts, spared: readonly Identity[]): void {
  for (const identity of siblings) {
    if (parts.defined.has(identity)) dropUndefined(identity.fields ?? [], parts, spared);
    else if (!spared.includes(identity)) end(identity, parts);
  }
}

/** Drops the identity at a dotted path, whose names may contain dots too. Returns false if there is none. */
function dropPath(path: string, siblings: readonly Identity[], parts: DropParts): boolean {
  // Prefer the name's previous holder, because the same release may give the name to another identity.
  const givenUp = siblings.find((one) => one.name === path && one.dropped === undefined && !parts.defined.has(one));
  const whole = givenUp ?? findNamed(siblings, path);
  if (whole !== undefined && !parts.defined.has(whole)) end(whole, parts);
  if (whole !== undefined) return true;
  return [...path.matchAll(/\./g)].some(({ index }) =>
    dropPath(path.slice(index + 1), findNamed(siblings, path.slice(0, index))?.fields ?? [], parts),
  );
}

/** Records an unknown table or field as dropped, since files whose schemas the history lacks may contain it. */
function dropUnseen(path: string, { history, defined }: DropParts): void {
  const dropped = history.releases.length - 1;
  const table = history.tables.find((one) => defined.has(one) && path.startsWith(`${one.name}.`));
  const name = table === undefined ? path : path.slice(table.name.length + 1);
  const identity = { name, ids: [name], version: 0, dropped };
  if (findIdentity(table === undefined ? history.tables : table.fields, name) !== undefined) return;
  if (table === undefined) history.tables.push({ ...identity, definitions: [], versions: [] });
  else {
    table.fields ??= [];
    table.fields.push(identity);
  }
}

function end(identity: Identity, { history }: DropParts): void {
  if (identity.dropped !== undefined) return;
  identity.dropped = history.releases.length - 1;
  history.needsIds = true;
}
