import avsc from 'avsc';

/** The parts of avsc that the bundle has: see `scripts/bundle.mjs`. No other file may import values from avsc. */
export const avscLibrary: Pick<typeof avsc, 'Type' | 'types'> = avsc;
