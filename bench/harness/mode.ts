/** The option `mode` of a store. */
export type Mode = 'production' | 'development';

/** The mode of a peer that is memoir. */
export function modeOf(peer: string): Mode {
  return peer === 'memoir-default' ? 'development' : 'production';
}
