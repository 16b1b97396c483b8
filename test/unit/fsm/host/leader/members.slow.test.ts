import { expect, it } from 'vitest';

import type { Report } from '../../../../../src/fsm/host/leader/members.js';
import { fromJson, toJson } from '../../../../../src/fsm/host/envelope.js';
import { until } from '../../../../support/state-machines/diverging-nodes.js';
import { onRequest } from '../../../../support/state-machines/erasing-nodes.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

it('refuses the report of a member without `evidence.canOmitTexts`, or without evidence', async () => {
  const [, follower] = await testCluster().openThree();
  let report!: Report;
  onRequest(follower, (request) => request['kind'] === 'report' && (report = request as unknown as Report));
  await until(() => expect(report).toBeDefined());
  const answerTo = async (evidence: unknown) =>
    fromJson(await follower.consensus.requestLeader(toJson({ ...report, evidence })));

  const { canOmitTexts: _, ...outdated } = report.evidence;
  const error = { code: 'LogRefused', message: expect.stringContaining('n2 must run memoir 0.12 or later') };
  expect(await answerTo(report.evidence)).toHaveProperty('result');
  for (const evidence of [outdated, undefined]) expect(await answerTo(evidence)).toMatchObject({ error });
});
