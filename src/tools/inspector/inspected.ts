import type { IncomingMessage } from 'node:http';

import type { MemoirError } from '../../core/facade.js';
import { internalsOf, SETUP } from '../../store/facade.js';
import type { Allow } from './admission.js';
import type { Answers, Bounds } from './answers.js';
import { RequestProblem, type RequestParameters } from './request-parameters.js';
import { type Moment, type Source } from './source.js';
import type { SqlRunner } from './sql-runner.js';
import type { StoreAccess } from './store-access.js';

/** What one inspector shows. */
export interface Inspected {
  readonly source: Source;
  readonly title: string;
  readonly canUndo: boolean;
  /** Who uses the page, as far as the program knows. */
  readonly actor: ((request: IncomingMessage) => string | undefined) | undefined;
  readonly queries: ReadonlyMap<string, (moment: Moment) => unknown>;
  readonly projections: ReadonlyMap<string, InspectedProjection>;
  readonly sql: SqlRunner | undefined;
}

/** An `Inspected` as it is known before a request, which may choose the store. */
export interface Inspection extends Omit<Inspected, 'source' | 'title'> {
  readonly allow: Allow | undefined;
  readonly access: StoreAccess;
  readonly title: string | undefined;
}

/** A projection that follows the store. */
export interface InspectedProjection {
  readonly head: number;
  readonly lag: number;
  readonly failure: MemoirError | undefined;
  readonly parked: readonly { readonly offset: number; readonly error: unknown }[];
}

export interface RequestContext {
  /** Aborted when the browser no longer waits for the answer, or the store is about to close. */
  readonly signal: AbortSignal;
  readonly request: IncomingMessage;
}

/** Answers one kind of request. */
export type Answer<N extends keyof Answers> = (
  inspected: Inspected,
  parameters: RequestParameters,
  context: RequestContext,
) => Answers[N] | Promise<Answers[N]>;

export function boundsOf(source: Source): Bounds {
  return { lineage: source.lineage, head: source.head, floor: source.retainedFrom, lastErasure: source.lastErasure };
}

/** The name of a table that the request is about. */
export function tableName({ source }: Inspected, parameters: RequestParameters): string {
  const name = parameters.required('table');
  if (!Object.hasOwn(source.stats().tables, name)) throw new RequestProblem(404, `there is no table ${name}`);
  return name;
}

/** The event type that a request filters by. A store skips the stored events of the types that it does not define. */
export function eventTypeAsked({ source }: Inspected, parameters: RequestParameters): string | undefined {
  const type = parameters.text('event');
  if (type === undefined) return undefined;
  const schema = internalsOf(source)[SETUP]?.().schema;
  const known = schema?.events?.map(({ name }) => name) ?? [];
  // A user's wrapper of a store has no schema.
  if (schema === undefined || known.includes(type)) return type;
  throw new RequestProblem(400, `there is no event type ${type}; the store defines ${known.join(', ') || 'none'}`);
}

/** The offset whose state the request is about; by default, the newest. */
export function offsetAsked({ source }: Inspected, parameters: RequestParameters): number {
  return parameters.count('at', source.head);
}
