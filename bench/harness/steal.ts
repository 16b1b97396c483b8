import { existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/stat';

/** The times in its first line: user, nice, system, idle, iowait, irq, softirq and steal. See proc_stat(5). */
function ticks(): { readonly busy: number; readonly steal: number } {
  const line = existsSync(STAT) ? readFileSync(STAT, 'utf8').split('\n', 1)[0]! : '';
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = line.split(/ +/).slice(1).map(Number);
  return { busy: user + nice + system + irq + softirq + steal, steal };
}

/**
 * Returns a function for the share of the processor time wanted since now that the host of a virtual machine has given
 * to others. It is 0 where the system does not tell.
 */
export function watchSteal(): () => number {
  const start = ticks();
  return () => {
    const { busy, steal } = ticks();
    return (steal - start.steal) / Math.max(1, busy - start.busy);
  };
}
