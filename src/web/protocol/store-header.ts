/** The header in which a client names its store, percent-encoded. */
export const STORE_HEADER = 'memoir-store';
