import type { Position } from '../../../core/facade.js';
import { fromWire } from '../../protocol/wire-values.js';
import { badRequest } from '../http/problems.js';
import type { JsonObject } from '../route.js';

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** A position in a URL or as the id of a server-sent event. */
export function positionToText({ lineage, offset }: Position): string {
  return `${lineage}:${offset}`;
}

/** Reads `17` or `<lineage>:17`. */
export function readPosition(text: string | null | undefined, path: string): number | Position | undefined {
  if (text === null || text === undefined) return undefined;
  const [, lineage, digits] = /^(?:(.+):)?(\d{1,15})$/.exec(text) ?? [];
  if (digits === undefined) throw badRequest(path, 'must be an offset, or a lineage and an offset with a colon');
  return lineage === undefined ? Number(digits) : { lineage, offset: Number(digits) };
}

/** Reads the `at` of a query. */
export function readPoint(json: unknown): number | Date | Position {
  const point = typeof json === 'string' && TIME.test(json) ? new Date(json) : readValue(json, 'at');
  if (point instanceof Date && !Number.isNaN(point.getTime())) return point;
  const { lineage, offset = point } = (point ?? {}) as Partial<Position>;
  const isOffset = Number.isSafeInteger(offset) && (offset as number) >= 0;
  if (isOffset && (offset === point || typeof lineage === 'string')) return point as number | Position;
  throw badRequest(
    'at',
    'must be an offset, { lineage, offset }, or a time with its zone such as 2030-01-31T12:00:00Z',
  );
}

export function readValue(json: unknown, path: string): unknown {
  try {
    return fromWire(json);
  } catch {
    throw badRequest(path, 'has an invalid $date, $bigint, $bytes or $number');
  }
}

/** The Parameter Object for a position. */
export function positionParameter(name: string, description: string): JsonObject {
  const schema = { type: 'string', pattern: '^(.+:)?[0-9]+$' };
  return { name, in: 'query', description: `${description} An offset, or <lineage>:<offset>.`, schema };
}
