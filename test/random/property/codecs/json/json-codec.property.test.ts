/**
 * Encodes rows of random codecs as JSON, with difficult names and with values at the limits of their types.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { ByteReader } from '../../../../../src/codecs/bytes/byte-reader.js';
import { json } from '../../../../../src/codecs/json/json-codec.js';
import { checkSchemaResolution } from '../../../../support/codecs/schema-resolution-properties.js';
import {
  checkRoundTrip,
  shapedRows,
  checkDamagedBytes,
  checkBothEncodings,
  checkBothEncodingsOfTexts,
  checkCanonicalBytes,
  encodeRow,
} from '../../../../support/codecs/row-codec-properties.js';
import { runs } from '../../../../support/setup/runs.js';

describe('rows encoded as JSON', () => {
  it('decode to equal rows', () => checkRoundTrip(json));

  it('have equal bytes if the rows are equal', () => checkCanonicalBytes(json));

  it('can be decoded after the codec has changed', () => checkSchemaResolution(json));

  it('decode to a row or throw Damaged if their bytes are changed or truncated', () => checkDamagedBytes(json));

  it('have the same bytes if they are written together with their canonical encoding', () => checkBothEncodings(json));

  it('are unaffected by also writing canonical bytes, for any string length', () => checkBothEncodingsOfTexts(json));

  it('can be parsed with JSON.parse', async () => {
    await fc.assert(
      fc.property(shapedRows, ({ shape, rows }) => {
        for (const row of rows) {
          const text = new ByteReader(encodeRow(json, shape, row)).string();
          expect(JSON.parse(text)).toBeTypeOf('object');
        }
      }),
      { numRuns: runs(100) },
    );
  });
});
