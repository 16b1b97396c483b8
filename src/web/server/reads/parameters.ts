import type { Position } from '../../../core/facade.js';
import { fromWire } from '../../protocol/wire-values.js';
import { badRequest } from '../http/problems.js';
import type { JsonObject } from '../route.js';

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
