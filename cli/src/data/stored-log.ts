import type { DurableStore, Events, LogPlan, Tables } from 'memoir';
import type { ControlAnswer, ControlRequest } from 'memoir/control';
import type { ListedRelease } from 'memoir/internal';
import type { FollowedLog } from 'memoir/log';

import type { Definitions, Library, Program } from './definitions.js';

/** A schema that data of a log were written with, as `storedDefinitions` takes it. */
export interface StoredSchemaText {
  readonly schema?: string;
  readonly history?: string;
}

export interface Contents {
  readonly lineage: string;
  readonly floor: number;
  readonly head: number;
  /** Oldest first; none if nothing was written yet. */
  readonly schemas: readonly StoredSchemaText[];
  /** The size of the log, if that is quick to find. */
  readonly bytes?: number;
}

export interface ReadablePlan extends LogPlan {
  follow(): Promise<FollowedLog>;
}

/** What each plan of a log gets from its set of stores, so that a store catches up with the releases it has missed. */
export interface SetPart {
  readonly listedReleases?: readonly ListedRelease[];
}

/** The data that a command works on: a folder, or a log in PostgreSQL. */
export interface StoredLog {
  /** The log's name in messages, without any password. */
  readonly label: string;
  readonly ofSet: SetPart;
  /** Changes nothing. Fails with a sentence if there is no such log. */
  inspect(): Promise<Contents>;
  /** Whether there is nothing in its place yet. */
  isMissing(): Promise<boolean>;
  /** The plan for a read-only store. Call `inspect` first. @param onRead gets the size of each read, if known */
  toRead(library: Library, onRead?: (bytes: number) => void): Promise<ReadablePlan>;
  /** Opens a store that deletes no history. Fails if a program has the log for itself. */
  openToWrite(program: Program): Promise<WritingStore>;
  /** Whether the store of `openToWrite` encodes its rows as Avro. */
  writesAvro(): Promise<boolean>;
  /** Sends a request to the control socket of the running program; undefined if there is none. */
  askProgram(request: ControlRequest): Promise<ControlAnswer | undefined>;
}

export type WritingStore = DurableStore<Tables, Events>;

/**
 * For a read-only store. One of many stores is refused if it has not run an upgrade of a listed release, as in its
 * program. Other upgrades are left out, since `replay` tries a release that is not deployed yet.
 */
export function definitionsToRead({ definitions, toWrite }: Program, { ofSet }: StoredLog): Definitions {
  const listed = new Set(ofSet.listedReleases?.flatMap(({ upgrades }) => upgrades));
  const upgrades = toWrite.upgrades?.filter(({ name }) => listed.has(name)) ?? [];
  return { ...definitions, ...(upgrades.length > 0 && { upgrades }) };
}
