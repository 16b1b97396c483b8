import { expect, it } from 'vitest';

import { equalBytes } from '../../../../../src/codecs/bytes/byte-arrays.js';
import { copySegment } from '../../../../../src/storage/file/segments/copy-segment.js';
import { parseSegmentHeader } from '../../../../../src/storage/file/segments/segment-header.js';
import { Segment } from '../../../../../src/storage/file/segments/segment.js';
import { bodiesAfter, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { PATH } from '../../../../support/logs/open-segment.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';

it('copies each block once if a segment takes several writes', async () => {
  const disk = new SimulatedDisk();
  const log = await new SimulatedHost().plan(disk, { segmentBytes: 1e7 }).open();
  while (log.head < 7) await log.append(bodiesAfter(log.head, 1, 'x'.repeat(400_000)), schemaOf('a'));
  await log.close();
  const bytes = disk.bytesOf(PATH);
  const segment = new Segment(parseSegmentHeader(bytes));
  segment.extend(bytes.length, { ...segment.last, offset: log.head });

  const copy = await copySegment({ disk, digest: () => new Uint8Array(16) }, 'log', segment, segment.header, 'copy');
  expect([copy.last.offset, copy.size]).toEqual([7, bytes.length]);
  expect(equalBytes(disk.bytesOf('log/copy'), bytes)).toBe(true);
});
