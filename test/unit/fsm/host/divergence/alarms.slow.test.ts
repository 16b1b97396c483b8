import { expect, it } from 'vitest';

import { divergingCluster, until, untilListed } from '../../../../support/state-machines/diverging-nodes.js';
import { onRequest } from '../../../../support/state-machines/erasing-nodes.js';

const own = process.versions.node;

it('names the command and the versions of Node in a verdict, also after a restart', async () => {
  const { nodes, errors, start } = await divergingCluster(['right', 'right', 'wrong']);
  const [n1, n2, n3] = nodes;
  onRequest(n2, (request) => delete request['nodeVersion']);
  onRequest(n3, (request) => (request['nodeVersion'] = '99.0.0'));
  const versions = () => n2.status().members.map(({ nodeVersion }) => nodeVersion);
  await until(() => expect(versions()).toEqual([own, undefined, '99.0.0']));
  expect(n2.status().nodeVersion).toBe(own);
  const { index } = await n1.run('name', 'b');
  await n1.run('count', null);
  await untilListed(nodes, 'agrees', 'agrees', 'diverged');
  const facts = `at entry ${index}. The command of that entry is name. Versions of Node:`;
  const message = expect.stringContaining(`${facts} n1 ${own}, n2 unknown, n3 99.0.0.`);
  await until(() => expect(errors).toMatchObject([{ message }, { message }]));

  await n3.close();
  await start('n3');
  expect(errors[2]!.message).toContain(`${facts} this node ${own}.`);
});

it('names the versions of all members in the alarm of a new leader', async () => {
  const { cluster, nodes, errors } = await divergingCluster(['right', 'right', 'wrong']);
  await nodes[0].run('name', 'b');
  await untilListed(nodes, 'agrees', 'agrees', 'diverged');
  await until(() => expect(errors).toHaveLength(2));
  cluster.elect('n2');
  await until(() => expect(errors).toHaveLength(3));
  expect(errors[2]!.message).toContain(`Versions of Node: n1 ${own}, n2 ${own}, n3 ${own}.`);
});

it('names the command and the repair in a dispute', async () => {
  const { nodes, errors } = await divergingCluster(['one', 'two']);
  await nodes[0].run('announce', null);
  const message = expect.stringMatching(/is announce\. Versions of Node: n1 \d.*, n2 \d.*memoir cluster DIR repair/);
  await until(() => expect(errors).toMatchObject([{ message }, { message }]));
});
