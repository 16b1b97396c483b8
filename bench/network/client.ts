import { connect } from 'memoir/client';
import { first, firstValueFrom } from 'rxjs';

import type { Measured } from '../harness/measure.js';
import { modeOf } from '../harness/mode.js';
import { cpuMs, type Remote } from './remote.js';
import { allTickets, authorizationOf, commands, tables, type NetworkOrder } from './workload.js';

/** The ms until a new client shows all rows, and until it has caught up after a pause; and the processor times. */
export async function measureClient(server: Remote, order: NetworkOrder): Promise<Measured> {
  const { rows, batches, repeats } = order;
  const series: Record<string, number[]> = {};
  async function time(name: string, action: () => Promise<unknown>): Promise<void> {
    const [serverCpu, ownCpu, begin] = [await server.ask('cpu'), cpuMs(), performance.now()];
    await action();
    (series[name] ??= []).push(performance.now() - begin);
    (series[`${name}.client`] ??= []).push(cpuMs() - ownCpu);
    (series[`${name}.cpu`] ??= []).push((await server.ask('cpu')) - serverCpu);
  }

  // Node loads `fetch` on its first use. A browser has it at hand.
  await (await fetch(server.url)).text();
  const headers = { authorization: authorizationOf(0) };
  const changed = Array.from({ length: batches }, (_, i) => Math.floor((i * rows) / batches));
  for (let round = 0; round <= repeats; round++) {
    const client = connect({ url: server.url, tables, commands, user: { id: 0 }, headers, mode: modeOf(order) });
    const results = client.live(allTickets);
    const shows = (revision: number) =>
      firstValueFrom(
        results.pipe(
          first(({ value }) => value.length === rows && changed.every((id) => value[id]!.revision === revision)),
        ),
      );
    const when = round === 0 ? 'cold' : 'warm';
    await time(`load.${when}`, () => shows(round));
    results.subscribe();
    client.disconnect();
    await server.ask('revise', changed);
    await time(`resume.${when}`, () => (client.reconnect(), shows(round + 1)));
    await client.close();
  }
  return { figures: {}, series };
}
