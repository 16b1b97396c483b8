import type { Definition, Definitions } from './release-recorder.js';
import { releaseDigests } from './add-release.js';
import type { Releases } from './releases.js';
import type { Release, SchemaHistory } from './schema-history.js';
import type { TableSchema } from '../schema/store-schema.js';
import { systemTable } from '../schema/table-roles.js';
import { plainFromJson, plainToJson } from '../values/plain-json.js';
import { MemoirError } from '../../platform/errors.js';

/** Everything that a log records about a release, as plain data. Functions are represented by their names. */
export interface DescribedRelease extends Definitions {
  readonly upgrades: readonly string[];
  /** For each upgrade, the tables and fields that it reads. */
  readonly reads: readonly (readonly string[])[];
  readonly repeats: readonly string[];
  /** The fields by which rows expire, such as `sessions.until`. */
  readonly expires: readonly string[];
}

/** An entry in the release list that a set of stores (tenants) shares. */
export interface ListedRelease extends DescribedRelease {
  /** Releases are numbered from 1, in the order in which they first started. */
  readonly number: number;
  /** False if the release's process did not wake stores for background work. */
  readonly wakes: boolean;
  /** True for the most recently started release. */
  readonly isCurrent?: boolean;
  /** True if this release was rolled back, and a new release was deployed afterwards. */
  readonly isAbandoned?: boolean;
  /** True if a store refused this release. Some other store accepted it, or it would not be listed. */
  readonly wasRefused?: boolean;
}

export interface ReleaseSettings {
  readonly releases: Releases | undefined;
  readonly upgrades: readonly { readonly name: string; readonly reads: readonly string[] }[];
  readonly definitions: ReadonlyMap<string, { readonly expires: string | undefined }>;
}

export function describeRelease({ releases, upgrades, definitions }: ReleaseSettings): DescribedRelease {
  return {
    ...releases!.own,
    upgrades: upgrades.map(({ name }) => name),
    reads: upgrades.map(({ reads }) => reads),
    repeats: releases!.own.repeats ?? [],
    expires: [...definitions]
      .flatMap(([name, { expires }]) => (expires === undefined ? [] : `${name}.${expires}`))
      .sort(),
  };
}

const digests = new WeakMap<Definitions, readonly [string, string]>();

/** The digests that identify a release in a log's schema history. */
export function digestsOf(release: Definitions): readonly [withDrop: string, withoutDrop: string] {
  const textOf = (definitions: Definitions): string => digestText(releaseDigests(definitions));
  return digests.getOrInsertComputed(release, () => [textOf(release), textOf({ ...release, drop: [] })]);
}

export function digestText({ schema, options }: { readonly schema: string; readonly options?: string | undefined }) {
  return `${schema} ${options ?? ''}`;
}

/** Unlike a log's schema history, this distinguishes releases that differ only in their code or constraints. */
export function isSameRelease(a: DescribedRelease, b: DescribedRelease): boolean {
  // The text of a step differs between the builds of one release.
  const codeOf = ({ writer, repeats, expires }: DescribedRelease): string =>
    JSON.stringify([{ ...writer, steps: undefined }, repeats, expires]);
  return digestsOf(a)[0] === digestsOf(b)[0] && codeOf(a) === codeOf(b) && primaryKeysOf(a) === primaryKeysOf(b);
}

/** Returns a release's primary keys as text. They are compared separately, because the digests omit them. */
const primaryKeysOf = ({ tables }: DescribedRelease): string =>
  JSON.stringify(tables.filter((table) => systemTable(table) === undefined).map(({ primaryKey }) => primaryKey));

/**
 * True if `part` has the same tables and event types as `release`, no `drop` option, and a subset of its effect
 * handlers. Scripts often open a store with such definitions.
 */
export function isPartOf(release: DescribedRelease, part: DescribedRelease): boolean {
  const handlers = new Set(release.handlers?.map(String));
  const lacksOnly = (part.drop ?? []).length === 0 && (part.handlers ?? []).every((one) => handlers.has(String(one)));
  return lacksOnly && dataDigest(release) === dataDigest(part);
}

const dataDigests = new WeakMap<Definitions, string>();

/** A digest of the program's tables and event types, including their aliases and defaults. */
function dataDigest(release: Definitions): string {
  return dataDigests.getOrInsertComputed(release, () => {
    const tables = release.tables.filter((table) => systemTable(table) === undefined);
    return digestText(releaseDigests({ tables, events: release.events }));
  });
}

/** The members of a table or an event type that are plain data. */
const MEMBERS = ['name', 'version', 'aliases', 'primaryKey', 'bare', 'isDerived', 'row'];

/** See "Many stores" in src/log/format/format.md. */
export function releaseToJson(release: ListedRelease): string {
  const { number, wakes, drop, retired, handlers, writer, reads, repeats, expires } = release;
  const plain = (one: Definition | TableSchema): object =>
    Object.fromEntries(Object.entries(one).filter(([name]) => MEMBERS.includes(name)));
  const schema = { tables: release.tables.map(plain), events: release.events?.map(plain) };
  const data = { number, wakes, drop, retired, handlers, writer, reads, repeats, expires, ...schema };
  // Defaults need their own encoding, because they can contain Dates, bytes and bigints.
  return JSON.stringify(data, function (this: Readonly<Record<string, unknown>>, name, value: unknown) {
    return name === 'fallback' && value !== undefined ? plainToJson(this[name]) : value;
  });
}

/** @throws `Damaged` */
export function releaseFromJson(position: number, text: string): ListedRelease {
  try {
    const data = JSON.parse(text) as ListedRelease;
    readDefaults(data);
    const { upgrades } = data.writer!;
    const release = { ...data, upgrades, hasUpgrades: upgrades.length > 0 };
    digestsOf(release);
    return release;
  } catch (cause) {
    const message = `record ${position} of the releases of the stores is damaged: restore it, or remove it`;
    throw new MemoirError('Damaged', message, { cause });
  }
}

/** Decodes in place the defaults that `releaseToJson` has encoded. */
function readDefaults(json: unknown): void {
  if (typeof json !== 'object' || json === null) return;
  for (const [name, value] of Object.entries(json)) {
    if (name === 'fallback') Object.assign(json, { fallback: plainFromJson(JSON.parse(value as string)) });
    else readDefaults(value);
  }
}

/** True if a release lets rows expire that the current one keeps. A table that no release has had has no rows. */
export function addsExpiry(release: DescribedRelease, listed: readonly ListedRelease[]): boolean {
  const current = currentIn(listed);
  // Stores that were written before releases were listed can have any table.
  if (current === undefined) return release.expires.length > 0;
  const added = release.expires.filter((field) => !current.expires.includes(field));
  const tables = release.tables.filter(({ name }) => added.some((field) => field.startsWith(`${name}.`)));
  const names = tables.flatMap(({ name, aliases = [] }) => [name, ...aliases]);
  return listed.some((one) => one.tables.some(({ name }) => names.includes(name)));
}

/** The most recently started release. */
export function currentIn(listed: readonly ListedRelease[]): ListedRelease | undefined {
  return listed.findLast(({ isCurrent }) => isCurrent) ?? listed.at(-1);
}

/** The newest listed release that a history records, if any. */
export function newestIn(listed: readonly ListedRelease[], { releases }: SchemaHistory): ListedRelease | undefined {
  const firsts = new Set(releases.map((one) => listed.find((it) => isRecordOf(it, one))));
  return listed.findLast((one) => firsts.has(one));
}

export function isRecordOf(listed: ListedRelease, recorded: Release): boolean {
  return digestsOf(listed).includes(digestText(recorded));
}
