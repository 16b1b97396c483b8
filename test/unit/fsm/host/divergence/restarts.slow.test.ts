import { describe, expect, it } from 'vitest';

import { divergingCluster, until, untilListed } from '../../../../support/state-machines/diverging-nodes.js';

describe('a dispute whose parties restart', () => {
  it.each([
    ['events', 'announce', null],
    ['a row that is overwritten later', 'name', 'a'],
  ])('is decided by the voter that returns, for %s', async (_, command, input) => {
    const { nodes, start } = await divergingCluster(['wrong', 'right', 'right'], { onDivergence: 'stop' });
    const [n1] = nodes;
    for (const node of nodes.slice(1)) {
      await node.read(() => undefined);
      await node.close();
    }
    // The samples of n2 now begin where n3 has stopped, whenever the last check was.
    const n2 = await start('n2');
    await n2.run(command, input);
    await until(() => expect(n2.status().agreement).toBe('disputed'));

    await n1.close();
    const wrong = await start('n1');
    await n2.run('name', 'a');
    await n2.close();
    const right = await start('n2');

    await untilListed([wrong, right, await start('n3')], 'diverged', 'agrees', 'agrees');
    expect(right.status().dispute).toBeUndefined();
  });
});
